/* A job as one WiredTiger transaction, and the flush that makes jobs durable.
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/engine/engine_wt_int.h"
#include "storage/engine/packs.h"
#include "storage/engine/wt_private.h"

#define CONFLICT_US       60000000u
#define CONFLICTS_AT_ONCE 10u /* retries without a pause */
#define PAUSE_MAX_US      100000u
/* What a deleted key counts as: the size of its value is not known. */
#define DELETED_BYTES 64u
/* What network threads may read before another thread has waited for room. */
#define CREDIT_PAGES 32u
/* The width of a cursor's flags depends on the library's version. */
#define CLEAR_FLAG(c, flag) ((c)->flags ^= (c)->flags & (flag))

struct wt_cur {
	struct kv_cur cur;
	struct wt_kv *kv;
	enum kv_file file;
	WT_CURSOR *c;
	struct wt_cur *next;
};

static const struct kv_ops wt_ops;

/* True when the call did its work; a conflict makes the job run again, and
 * everything else is the end. */
static bool
fine(struct wt_kv *kv, const char *what, int r)
{
	if (r == 0)
		return true;
	if (r != WT_ROLLBACK)
		st_wt_die(kv->store, what, r);
	kv->kv.failed = true;
	return false;
}

static void
count_written(struct wt_kv *kv, size_t bytes)
{
	enum { REPORT_BYTES = 256 << 10 };
	uint64_t before = kv->churn.written;

	kv->churn.written += bytes;
	kv->churn.keys++;
	if (kv->churn.written / REPORT_BYTES != before / REPORT_BYTES)
		st_space_writing(kv->store->space);
}

static struct wt_kv *
wt_kv(struct kv *kv)
{
	return CONTAINER(kv, struct wt_kv, kv);
}

static struct wt_cur *
wt_cur(struct kv_cur *c)
{
	return CONTAINER(c, struct wt_cur, cur);
}

/* For the format "u", the cursor's set_key and set_value only store these
 * fields, but their bookkeeping takes a twentieth of an insert's time. */
static void
set_key(WT_CURSOR *c, struct str key)
{
	ASSERT(key.len > 0);
	c->key.data = key.p;
	c->key.size = key.len;
	CLEAR_FLAG(c, WT_CURSTD_KEY_INT);
	c->flags |= WT_CURSTD_KEY_EXT;
}

static void
set_value(WT_CURSOR *c, struct str val)
{
	c->value.data = val.p;
	c->value.size = val.len;
	CLEAR_FLAG(c, WT_CURSTD_VALUE_INT);
	c->flags |= WT_CURSTD_VALUE_EXT;
}

static void
get_value(WT_CURSOR *c, struct str *val)
{
	WT_ITEM item = {0};

	(void)c->get_value(c, &item);
	*val = str_of(item.data, item.size);
}

/* ---- inside a job ---- */

/* Whether one of the thread's last few lookups has missed the cache. */
static bool
expects_miss(void)
{
	enum { LOOKUPS = 16 };
	static _Thread_local unsigned left;

	if (st_wt_has_missed)
		left = LOOKUPS;
	else if (left)
		left--;
	st_wt_has_missed = false;
	return left > 0;
}

/* A nearly full cache evicts a page when its first user leaves it, and the
 * write would read it again. The page stays if it has had two users at once. */
static int
search_and_keep(struct wt_kv *kv, enum kv_file f, struct str key)
{
	WT_CURSOR *first = kv->writer[f], *second = kv->reader[f];
	int r, order;

	set_key(first, key);
	r = first->search_near(first, &order);
	if (r == 0 || r == WT_NOTFOUND)
		r = second->search(second);
	(void)fine(kv, "reset", first->reset(first));
	return r;
}

static bool
op_get(struct kv *base, enum kv_file f, struct str key, struct str *val)
{
	struct wt_kv *kv = wt_kv(base);
	WT_CURSOR *c = kv->reader[f];
	int r;

	if (base->failed)
		return false;
	kv->has_read[f] = true;
	set_key(c, key);
	r = base->precedes_write && expects_miss() ? search_and_keep(kv, f, key)
						   : c->search(c);
	if (r == WT_NOTFOUND || !fine(kv, "search", r))
		return false;
	get_value(c, val);
	return true;
}

/* The flag is the cursor's option "overwrite", which reconfigure would parse.
 */
static void
insert_new(struct wt_kv *kv, WT_CURSOR *c)
{
	int r;

	CLEAR_FLAG(c, WT_CURSTD_OVERWRITE);
	r = c->insert(c);
	c->flags |= WT_CURSTD_OVERWRITE;
	if (r == WT_DUPLICATE_KEY)
		kv->kv.only_new = false;
	else
		fine(kv, "insert", r);
}

static void
op_put(struct kv *base, enum kv_file f, struct str key, struct str val)
{
	struct wt_kv *kv = wt_kv(base);
	WT_CURSOR *c = kv->writer[f];

	if (base->failed)
		return;
	/* Without a new key the cursor keeps its place, and does not search. */
	if (base->at_key)
		c = wt_cur(base->at_key)->c;
	else
		set_key(c, key);
	set_value(c, val);
	count_written(kv, key.len + val.len);
	if (base->only_new)
		insert_new(kv, c);
	else
		fine(kv, "insert", base->at_key ? c->update(c) : c->insert(c));
}

static void
op_del(struct kv *base, enum kv_file f, struct str key)
{
	struct wt_kv *kv = wt_kv(base);
	WT_CURSOR *c = kv->writer[f];
	int r;

	if (base->failed)
		return;
	set_key(c, key);
	count_written(kv, key.len + DELETED_BYTES);
	r = c->remove(c);
	if (r != WT_NOTFOUND)
		fine(kv, "remove", r);
}

static struct kv_cur *
op_open(struct kv *base, enum kv_file f)
{
	struct wt_kv *kv = wt_kv(base);
	struct wt_cur *c = kv->idle[f];

	ASSERT(kv->n_used < KV_ENGINE_CURSORS_MAX);
	if (c) {
		kv->idle[f] = c->next;
	} else {
		int r;

		c = NEW(kv->arena, struct wt_cur);
		c->kv = kv;
		c->file = f;
		c->cur.ops = &wt_ops;
		r = kv->session->open_cursor(
		    kv->session, st_wt_uris[f], NULL, NULL, &c->c);
		if (r != 0)
			st_wt_die(kv->store, "open cursor", r);
	}
	c->next = kv->used;
	kv->used = c;
	kv->n_used++;
	return &c->cur;
}

static bool
found(struct wt_cur *c, const char *what, int r, struct str *k, struct str *v)
{
	if (r == WT_NOTFOUND || !fine(c->kv, what, r))
		return false;
	/* For the format "u" these fields are what get_key and get_value
	 * return, at a tenth of a scan's time. */
	ASSERT(c->c->flags & WT_CURSTD_KEY_SET &&
	       c->c->flags & WT_CURSTD_VALUE_SET);
	*k = str_of(c->c->key.data, c->c->key.size);
	*v = str_of(c->c->value.data, c->c->value.size);
	return true;
}

static bool
op_next(struct kv_cur *base, struct str *k, struct str *v)
{
	struct wt_cur *c = wt_cur(base);

	if (c->kv->kv.failed)
		return false;
	return found(c, "next", c->c->next(c->c), k, v);
}

static bool
op_prev(struct kv_cur *base, struct str *k, struct str *v)
{
	struct wt_cur *c = wt_cur(base);

	if (c->kv->kv.failed)
		return false;
	return found(c, "prev", c->c->prev(c->c), k, v);
}

static bool
op_seek(struct kv_cur *base, struct str key, struct str *k, struct str *v)
{
	struct wt_cur *c = wt_cur(base);
	int exact = 0, r;

	if (c->kv->kv.failed)
		return false;
	if (key.len == 0) {
		fine(c->kv, "reset", c->c->reset(c->c));
		return op_next(base, k, v);
	}
	set_key(c->c, key);
	r = c->c->search_near(c->c, &exact);
	if (r == 0 && exact < 0)
		r = c->c->next(c->c);
	return found(c, "seek", r, k, v);
}

static bool
op_seek_before(
    struct kv_cur *base, struct str key, struct str *k, struct str *v)
{
	struct wt_cur *c = wt_cur(base);
	int exact = 0, r;

	if (c->kv->kv.failed || key.len == 0)
		return false;
	set_key(c->c, key);
	r = c->c->search_near(c->c, &exact);
	if (r == 0 && exact >= 0)
		r = c->c->prev(c->c);
	return found(c, "seek before", r, k, v);
}

static void
op_close(struct kv_cur *base)
{
	struct wt_cur *c = wt_cur(base), **at = &c->kv->used;

	while (*at && *at != c)
		at = &(*at)->next;
	ASSERT(*at == c);
	*at = c->next;
	c->kv->n_used--;
	c->next = c->kv->idle[c->file];
	c->kv->idle[c->file] = c;
	(void)c->c->reset(c->c);
}

static void
op_del_range(struct kv *base, enum kv_file f, struct str from, struct str to)
{
	struct wt_kv *kv = wt_kv(base);
	struct wt_cur *first = wt_cur(op_open(base, f));
	struct wt_cur *last = wt_cur(op_open(base, f));
	struct str k, v;

	kv->churn.trimmed = true;
	/* truncate takes both ends inclusive. */
	if (op_seek(&first->cur, from, &k, &v) && str_cmp(k, to) < 0 &&
	    op_seek_before(&last->cur, to, &k, &v) && str_cmp(k, from) >= 0)
		fine(kv, "truncate",
		    kv->session->truncate(
			kv->session, NULL, first->c, last->c, NULL));
	op_close(&last->cur);
	op_close(&first->cur);
}

static uint64_t
op_bytes_read(struct kv *base)
{
	struct wt_kv *kv = wt_kv(base);
	const char *name, *text;
	int64_t bytes = 0;
	WT_CURSOR *c;
	int r = 0;

	if (!kv->statistics)
		r = kv->session->open_cursor(kv->session, "statistics:session",
		    NULL, NULL, &kv->statistics);
	if (r != 0)
		st_wt_die(kv->store, "open statistics", r);
	c = kv->statistics;
	c->set_key(c, WT_STAT_SESSION_BYTES_READ);
	if (!atomic_load(&kv->store->cache_has_room) && c->search(c) == 0 &&
	    c->get_value(c, &name, &text, &bytes) == 0)
		kv->bytes_read += (uint64_t)bytes;
	/* This sets the session's statistics back to zero. */
	(void)c->reset(c);
	return kv->bytes_read;
}

static const struct kv_ops wt_ops = {
    .get = op_get,
    .put = op_put,
    .del = op_del,
    .del_range = op_del_range,
    .open = op_open,
    .seek = op_seek,
    .seek_before = op_seek_before,
    .next = op_next,
    .prev = op_prev,
    .close = op_close,
    .prefetch = st_wt_prefetch,
    .bytes_read = op_bytes_read,
};

/* ---- running a job ---- */

void
st_wt_session(struct st_wt *e, struct wt_kv *kv, struct arena *a)
{
	int r;

	kv->kv.ops = &wt_ops;
	kv->kv.world = e->world;
	kv->kv.engine = e->engine;
	kv->store = e;
	kv->arena = a;
	kv->kv.packer = st_packer_new(a, e->packs, &wt_ops);
	r = e->conn->open_session(
	    e->conn, NULL, "isolation=snapshot", &kv->session);
	if (r != 0)
		st_wt_die(e, "open session", r);
	for (int f = 0; f < KV_FILES; f++) {
		if ((f == KV_ROWS || f == KV_INDEX) && e->bulk)
			continue;
		r = kv->session->open_cursor(
		    kv->session, st_wt_uris[f], NULL, NULL, &kv->reader[f]);
		if (r == 0)
			r = kv->session->open_cursor(kv->session, st_wt_uris[f],
			    NULL, NULL, &kv->writer[f]);
		if (r != 0)
			st_wt_die(e, "open cursor", r);
	}
}

/* A commit leaves cursors where they are, and each keeps its page from being
 * split: in a new file, which is one page, from everybody, for as long as this
 * session has nothing to do. */
static void
close_cursors(struct wt_kv *kv)
{
	while (kv->used)
		op_close(&kv->used->cur);
	for (int f = 0; f < KV_FILES; f++)
		if (kv->has_read[f])
			(void)kv->reader[f]->reset(kv->reader[f]);
	memset(kv->has_read, 0, sizeof kv->has_read);
}

static bool
transact(struct wt_kv *kv, const struct engine_job *job)
{
	WT_SESSION *s = kv->session;
	struct st_buffer_epoch epoch =
	    st_change_buffer_epoch(kv->store->change_buffer);
	int r;

	st_packer_prepare(kv->kv.packer);
	r = s->begin_transaction(s, NULL);
	if (r != 0)
		st_wt_die(kv->store, "begin", r);
	kv->kv.failed = kv->kv.aborted = kv->kv.freed = false;
	kv->kv.corrupt = kv->kv.inspects = kv->kv.precedes_write = false;
	kv->kv.writes_blocks = false;
	kv->kv.checksums = job->checksums;
	kv->kv.dropped = kv->kv.pruned = 0;
	kv->churn = (struct st_churn){.written = 0};
	st_packer_begin(kv->kv.packer, &kv->kv);
	st_change_buffer_begin(&kv->kv, kv->store->change_buffer, epoch);
	job->run(&kv->kv, job->arg);
	st_packer_finish(kv->kv.packer);
	close_cursors(kv);
	kv_end(&kv->kv);
	/* Commit's own verdict is worthless after a conflict: it says 0 when
	 * nothing was written. */
	if (kv->kv.failed || kv->kv.aborted || job->kind == ENGINE_READ) {
		r = s->rollback_transaction(s, NULL);
		if (r != 0)
			st_wt_die(kv->store, "rollback", r);
		return !kv->kv.failed || kv->kv.aborted;
	}
	st_wt_skips_compression = kv->kv.writes_blocks;
	r = s->commit_transaction(s, NULL);
	st_wt_skips_compression = false;
	/* A commit that fails has rolled back, in both versions of the engine.
	 * A second rollback would fail with EINVAL. */
	if (r == WT_ROLLBACK)
		return false;
	if (r != 0)
		st_wt_die(kv->store, "commit", r);
	atomic_fetch_add(&kv->store->committed, kv->churn.written + 1);
	atomic_fetch_add(&kv->store->logged_keys, kv->churn.keys);
	kv->churn.dropped = kv->kv.dropped;
	kv->churn.written += kv->kv.pruned;
	st_space_note(kv->store->space, &kv->churn);
	if (kv->kv.freed)
		st_space_freed(kv->store->space);
	return true;
}

/* One attempt; false = an engine conflict, run it again. */
static bool
attempt(struct wt_kv *kv, const struct engine_job *job)
{
	bool done;

	kv->kv.range_hints = kv->store->range_hints;
	st_segments_begin(&kv->kv.cached, kv->store->segments);
	st_gaps_begin(&kv->kv.gaps, kv->store->gaps, job->kind == ENGINE_READ);
	st_wt_timed_engine = kv->kv.engine;
	done = transact(kv, job);
	st_wt_timed_engine = NULL;
	st_packer_end(kv->kv.packer, done && !kv->kv.aborted);
	st_change_buffer_end(&kv->kv, done && !kv->kv.aborted);
	st_segments_end(&kv->kv.cached);
	st_gaps_end(&kv->kv.gaps);
	return done;
}

/* A job may apply a committed entry, so it can neither fail nor be skipped. It
 * has changed nothing so far, and the next process finds the entry in the log.
 */
static void
give_up(struct st_wt *e, unsigned tries)
{
	LOG(NULL, LOG_ERROR, "engine", "panic",
	    "what=conflict tries=%u error=\"the storage engine keeps rolling "
	    "back a transaction; start the node again\" dir=%s",
	    tries, e->conf.dir);
	_exit(ENGINE_WT_EXIT);
}

/* A transaction pins the pages that it changes. If those fill the cache, the
 * engine stalls it for seconds and then rolls it back, however often it is
 * tried. So a large job, and any retry, may exceed the cache by its own pages.
 */
static void
allow_exceeding_cache(struct wt_kv *kv, bool allowed)
{
	int r = kv->session->reconfigure(kv->session,
	    allowed || kv->serves_network ? "ignore_cache_size=true"
					  : "ignore_cache_size=false");

	if (r != 0)
		st_wt_die(kv->store, "reconfigure", r);
}

void
st_wt_serve_network(struct wt_kv *kv)
{
	kv->serves_network = !mutate("network_awaits_cache");
	allow_exceeding_cache(kv, false);
}

bool
st_wt_is_out_of_credit(const struct st_wt *e)
{
	return atomic_load_explicit(
		   &e->pages_on_credit, memory_order_relaxed) >= CREDIT_PAGES &&
	       !mutate("network_reads_unbounded");
}

/* After a job that has read so many pages. On any thread but a network thread,
 * the job began by waiting for room. */
static void
account_pages(struct wt_kv *kv, unsigned pages)
{
	struct st_wt *e = kv->store;

	if (kv->serves_network && pages > 0)
		atomic_fetch_add(&e->pages_on_credit, pages);
	else if (!kv->serves_network && st_wt_is_out_of_credit(e))
		atomic_store(&e->pages_on_credit, 0);
}

/* Outside a transaction, a search first helps to evict pages until the cache is
 * within its limits. */
static void
await_room(struct wt_kv *kv)
{
	WT_CURSOR *c = kv->reader[KV_META];
	int r;

	set_key(c, STR("\xff"));
	r = c->search(c);
	if (r != WT_NOTFOUND)
		(void)fine(kv, "search", r);
	(void)c->reset(c);
}

/* Durable jobs only append to the logs, or write a few records. A slow reader's
 * snapshot pins all later changes, so it would wait for room that only its own
 * end can make. */
static bool
may_exceed_cache(const struct engine_job *job)
{
	return job->kind == ENGINE_WRITE ? !job->light && !job->durable
					 : job->slow;
}

void
st_wt_run(struct wt_kv *kv, struct engine_job *job)
{
	struct st_wt *e = kv->store;
	uint64_t limit =
	    e->conf.conflict_us ? e->conf.conflict_us : CONFLICT_US;
	uint64_t paused = 0;
	unsigned pause = 1000, tries, reads = st_wt_file_reads;
	struct engine_job remedy;
	bool large = may_exceed_cache(job);

	metric_inc(M_ENGINE_JOBS);
	if (large) {
		await_room(kv);
		allow_exceeding_cache(kv, true);
	}
	for (tries = 1; !attempt(kv, job); tries++) {
		metric_inc(M_ENGINE_RETRIES);
		if (tries == 1) {
			st_change_buffer_note_retry(e->change_buffer, 1);
			allow_exceeding_cache(kv, true);
		}
		while (st_packer_next_remedy(kv->kv.packer, &remedy))
			(void)attempt(kv, &remedy);
		if (tries <= CONFLICTS_AT_ONCE)
			continue;
		if (paused >= limit)
			give_up(e, tries);
		/* The cache may need a moment to make room. */
		usleep(pause);
		if (!st_packer_may_be_blocked(kv->kv.packer))
			paused += pause;
		if (pause < PAUSE_MAX_US)
			pause += pause / 8;
	}
	if (large || tries > 1)
		allow_exceeding_cache(kv, false);
	if (tries > 1)
		st_change_buffer_note_retry(e->change_buffer, -1);
	st_packer_job_done(kv->kv.packer);
	account_pages(kv, st_wt_file_reads - reads);
	job->result = kv_result(&kv->kv, job->kind);
}

void
st_wt_flush(struct wt_kv *kv)
{
	struct st_wt *e = kv->store;
	WT_SESSION *s = kv->session;
	uint64_t from = world_mono_us(e->world);
	uint64_t bytes = atomic_exchange(&e->committed, 0);
	bool marked = bytes > 0;
	int r = 0;

	if (marked)
		r = s->log_printf(s, ST_HORIZON_MARK "%" PRIu64,
		    st_horizon_next(&e->horizon));
	if (r == 0)
		r = s->log_flush(s, "sync=on");
	if (r != 0)
		st_wt_die(e, "flush", r);
	if (marked)
		st_horizon_flushed(&e->horizon);
	st_prefill_flushed(e->prefill, bytes);
	metric_inc(M_ENGINE_FLUSHES);
	metric_time(M_ENGINE_FLUSH_TIME, world_mono_us(e->world) - from);
}
