/* Decides which jobs use the change buffer, and merges it. A *pass* of the
 * merge goes once through all its keys. */
#include "storage/engine/change_buffer.h"

#include <stdatomic.h>

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/cold_indexes.h"
#include "storage/engine/packs.h"
#include "storage/engine/prefetch.h"
#include "storage/engine/presence.h"

#define LOWER_GUARD STR("i\0")
#define UPPER_GUARD STR("i\2")

/* Buffering an entry costs about as much as reading and writing so many bytes
 * of a page. A batch turns to the buffer when it has read EXCESS_MAX more. */
#define ENTRY_COST    512u
#define EXCESS_MAX    (32u << 10)
#define WATCH_ENTRIES 8u

/* Small writes visit each page of the buffer rarely. It stays in the cache only
 * if they keep to this fraction of the limit. */
#define SMALL_FRACTION 4u

#define MERGE_LANE (UINT64_MAX - 7)
/* A merge keeps each page that it changes in the cache until it commits. So
 * the pages of one job should take no more than the buffer does. */
#define MERGE_RECORDS_MIN 64u
#define MERGE_RECORDS_MAX 256u
#define PAGE_BYTES        (32u << 10)
#define STOP_DISTANCE     64u

/* Runs need no cache, so an index's may be this many times the buffer's size.
 */
#define RUNS_FACTOR        16u
#define RUN_RECORD_BYTES   256u /* of the cache, while a job moves it */
#define REMAINDER_FRACTION 64u
#define RUN_RECORDS_MAX    8192u

struct st_change_buffer {
	struct st_presence presence;
	struct st_runs *runs;
	_Atomic uint32_t batch_min, run_min;
	_Atomic uint64_t limit;
	_Atomic bool takes_removals;
	_Atomic uint64_t added, merged; /* bytes; merged <= added */
	_Atomic int retrying;
	_Atomic uint64_t bulk_until; /* `added` after the last bulk job */
	struct st_cold_indexes *cold;

	/* The loop owns the rest. */
	struct arena *arena;
	bool claimed;
	bool has_stops;
	struct buf
	    position; /* the last key of the pass; empty between passes */
	uint64_t pass_records;
	uint64_t added_before_pass;
};

struct st_change_buffer *
st_change_buffer_new(struct arena *a)
{
	struct st_change_buffer *b = NEW(a, struct st_change_buffer);

	st_presence_init(&b->presence);
	b->runs = st_runs_new(a);
	b->arena = a;
	b->cold = st_cold_indexes_new(a);
	buf_init(&b->position, a);
	return b;
}

void
st_change_buffer_configure(
    struct st_change_buffer *b, uint32_t entries, uint64_t bytes)
{
	atomic_store(&b->limit, bytes);
	atomic_store(&b->batch_min, entries);
}

void
st_change_buffer_allow_removals(struct st_change_buffer *b)
{
	atomic_store(&b->takes_removals, true);
}

void
st_change_buffer_allow_runs(struct st_change_buffer *b, uint32_t entries)
{
	atomic_store(&b->run_min, entries);
}

uint64_t
st_change_buffer_added(const struct st_change_buffer *b)
{
	return atomic_load(&b->added);
}

static uint64_t
size_of(const struct st_change_buffer *b)
{
	uint64_t merged = atomic_load(&b->merged);

	return atomic_load(&b->added) - merged;
}

static uint64_t
present_limit(const struct st_change_buffer *b)
{
	bool has_bulk = atomic_load(&b->bulk_until) > atomic_load(&b->merged);

	return atomic_load(&b->limit) / (has_bulk ? 1 : SMALL_FRACTION);
}

bool
st_change_buffer_is_full(const struct st_change_buffer *b)
{
	return size_of(b) >= present_limit(b);
}

static bool
has_records(const struct st_change_buffer *b)
{
	return st_presence_is_used(&b->presence) || b->has_stops;
}

bool
st_change_buffer_is_used(const struct st_change_buffer *b)
{
	return has_records(b) || st_runs_are_used(b->runs);
}

/* ---- jobs ---- */

struct st_buffer_epoch
st_change_buffer_epoch(const struct st_change_buffer *b)
{
	if (!b)
		return (struct st_buffer_epoch){0, 0};
	return (struct st_buffer_epoch){
	    st_presence_epoch(&b->presence), st_runs_epoch(b->runs)};
}

static bool
has_record(struct kv *kv, struct str prefix)
{
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool found = kv_seek(c, prefix, &k, &v) && str_has_prefix(k, prefix);

	kv_close(c);
	return found;
}

static void
discover(struct kv *kv, struct st_change_buffer *b)
{
	bool used =
	    has_record(kv, ST_BUFFERED_PREFIX) && !mutate("buffer_forgotten");

	CODE_PROBE("buffer_recovered", used);
	if (!kv_failed(kv))
		st_presence_found(&b->presence, used);
}

void
st_change_buffer_begin(
    struct kv *kv, struct st_change_buffer *b, struct st_buffer_epoch epoch)
{
	kv->buffered = (struct st_buffer_job){.buffer = b};
	if (!b)
		return;
	if (epoch.entries == ST_PRESENCE_UNKNOWN)
		discover(kv, b);
	kv->buffered.visible =
	    st_presence_is_visible(&b->presence, epoch.entries);
	st_runs_begin(kv, b->runs, epoch.runs);
}

static void
join(struct kv *kv)
{
	st_presence_join(&kv->buffered.buffer->presence);
	kv->buffered.joined = kv->buffered.visible = true;
	if (has_record(kv, LOWER_GUARD))
		return;
	kv_put(kv, KV_META, LOWER_GUARD, STR_NONE);
	kv_put(kv, KV_META, UPPER_GUARD, STR_NONE);
}

void
st_change_buffer_end(struct kv *kv, bool committed)
{
	struct st_change_buffer *b = kv->buffered.buffer;

	st_runs_end(kv);
	if (!kv->buffered.joined)
		return;
	if (committed)
		atomic_fetch_add(&b->added, kv->buffered.added);
	if (committed && kv->buffered.is_bulk)
		atomic_store(&b->bulk_until, atomic_load(&b->added));
	st_presence_leave(&b->presence);
}

void
st_change_buffer_note_retry(struct st_change_buffer *b, int jobs)
{
	if (b)
		atomic_fetch_add(&b->retrying, jobs);
}

/* ---- batches of entries ---- */

/* A write to the file has to search all runs of its index. So the small last
 * parts of a large write form runs too, as long as large batches keep coming.
 */
static bool
follows_runs(const struct st_entry_batch *x, uint32_t n, uint32_t run_min)
{
	return (x->is_large ||
		   (n > run_min / REMAINDER_FRACTION && st_runs_grow(x->kv))) &&
	       st_runs_exist(x->kv, x->first) &&
	       st_runs_start(x->kv, x->first, x->is_large);
}

/* An open cursor would miss the entries of a new run, and those in the buffer
 * if that was invisible when it was opened. */
struct st_entry_batch
st_entry_batch_begin(struct kv *kv, struct str first, uint32_t n)
{
	const struct st_buffer_job *j = &kv->buffered;
	uint32_t least = j->buffer ? atomic_load(&j->buffer->batch_min) : 0;
	uint32_t run_min =
	    least && !j->walks ? atomic_load(&j->buffer->run_min) : 0;
	struct st_entry_batch x = {
	    .kv = kv, .first = first, .is_large = run_min && n >= run_min};

	if (run_min && follows_runs(&x, n, run_min)) {
		x.eligible = true;
	} else if (least && n >= least && (!j->walks || j->visible)) {
		x.eligible = x.measures = true;
		x.read = kv->ops->bytes_read(kv);
	}
	return x;
}

static bool
misses_cache(struct st_entry_batch *x)
{
	const uint64_t allowed = (uint64_t)WATCH_ENTRIES * ENTRY_COST;
	uint64_t before = x->read;

	x->read = x->kv->ops->bytes_read(x->kv);
	x->excess += x->read - before;
	x->excess -= x->excess < allowed ? x->excess : allowed;
	return x->excess > EXCESS_MAX;
}

void
st_entry_batch_step(struct st_entry_batch *x)
{
	struct st_buffer_job *j = &x->kv->buffered;

	if (!x->eligible || j->runs.appends || x->written++ % WATCH_ENTRIES ||
	    kv_failed(x->kv))
		return;
	x->measures = x->measures && !misses_cache(x);
	if (!x->measures && x->is_large && st_runs_start(x->kv, x->first, true))
		return;
	x->is_large &= x->measures;
	j->diverts = !x->measures && size_of(j->buffer) + j->added <
					 2 * atomic_load(&j->buffer->limit);
	j->removes = atomic_load(&j->buffer->takes_removals);
	j->is_bulk |= j->diverts;
	if (j->diverts && !j->joined)
		join(x->kv);
}

void
st_entry_batch_end(struct st_entry_batch *x)
{
	x->kv->buffered.diverts = false;
	st_runs_finish(x->kv);
}

/* ---- entries of small writes ---- */

static bool
is_enabled(const struct st_buffer_job *j)
{
	return j->buffer && atomic_load(&j->buffer->batch_min);
}

static bool
takes(const struct kv *kv, struct str entry)
{
	const struct st_buffer_job *j = &kv->buffered;

	return is_enabled(j) && st_cold_indexes_have(j->buffer->cold, entry) &&
	       (!j->walks || j->visible || mutate("buffered_behind_cursor")) &&
	       size_of(j->buffer) + j->added < 2 * present_limit(j->buffer);
}

void
st_change_buffer_route(struct kv *kv, struct str entry, bool removal)
{
	struct st_buffer_job *j = &kv->buffered;

	if (!is_enabled(j))
		return;
	/* Otherwise the page was prefetched, and the entry counted then. */
	if (!kv_is_disk_bound(kv))
		(void)st_cold_indexes_note(j->buffer->cold, kv, entry, removal);
	j->diverts = !removal && !kv_failed(kv) && takes(kv, entry);
	CODE_PROBE("small_write_buffered", j->diverts);
	if (j->diverts && !j->joined)
		join(kv);
}

void
st_change_buffer_prefetch(struct kv *kv, struct str entry, bool removal)
{
	struct st_buffer_job *j = &kv->buffered;

	if (!entry.len)
		return;
	if (is_enabled(j) && !j->has_waited)
		j->has_waited =
		    st_cold_indexes_note(j->buffer->cold, kv, entry, removal);
	if (removal || !takes(kv, entry))
		kv_prefetch(kv, KV_INDEX, entry);
}

/* ---- merging ---- */

struct merge {
	struct arena *arena; /* a root */
	struct str after;
	uint64_t passed; /* records of the pass before this job */
	uint32_t records_max;
	/* The job's results. */
	struct buf last;
	uint32_t records, entries;
	uint64_t bytes;
	bool ended;
};

/* The index's content stays the same, so this bypasses kv.c and the scan cache.
 */
static void
merge_record(struct kv *kv, struct merge *m, struct str key, struct str value)
{
	buf_set(&m->last, key);
	key = buf_view(&m->last);
	if (value.len) {
		struct str entry = str_skip(key, ST_BUFFERED_PREFIX.len);

		if (!str_eq(value, ST_BUFFERED_REMOVAL))
			kv->ops->put(kv, KV_INDEX, entry, str_skip(value, 1));
		else if (!mutate("removal_not_merged"))
			kv->ops->del(kv, KV_INDEX, entry);
		m->entries++;
		m->bytes += key.len + value.len;
	}
	if ((m->passed + ++m->records) % STOP_DISTANCE)
		kv_del(kv, KV_META, key);
	else
		kv_put(kv, KV_META, key, STR_NONE);
}

static void
prefetch_pages(struct kv *kv, struct kv_cur *c, const struct merge *m)
{
	struct str k, v;
	bool more = kv_seek(c, m->after, &k, &v);

	for (uint32_t i = 0; i <= m->records_max && more &&
			     str_has_prefix(k, ST_BUFFERED_PREFIX);
	     i++, more = kv_next(c, &k, &v))
		if (v.len)
			kv_prefetch(
			    kv, KV_INDEX, str_skip(k, ST_BUFFERED_PREFIX.len));
}

/* After a conflict of its own it counts as retrying too, and does nothing. */
static void
merge_job(struct kv *kv, void *arg)
{
	const struct st_change_buffer *b = kv->buffered.buffer;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct merge *m = arg;
	struct str k, v;
	bool more;

	m->bytes = m->records = m->entries = 0;
	st_packer_keep_packs(kv, KV_INDEX);
	if (kv_is_disk_bound(kv))
		prefetch_pages(kv, c, m);
	more = kv_seek(c, m->after, &k, &v);
	if (more && str_eq(k, m->after))
		more = kv_next(c, &k, &v);
	for (;; more = kv_next(c, &k, &v)) {
		m->ended = !more || !str_has_prefix(k, ST_BUFFERED_PREFIX);
		if (m->ended || m->records == m->records_max ||
		    atomic_load(&b->retrying))
			return;
		merge_record(kv, m, k, v);
	}
}

static void
begin_pass(struct st_change_buffer *b)
{
	st_presence_begin_pass(&b->presence);
	b->added_before_pass = atomic_load(&b->added);
	b->pass_records = 0;
	buf_str(&b->position, ST_BUFFERED_PREFIX);
}

/* All entries from before the pass are gone, including those that other jobs
 * have deleted. Each further pass thins the stops out. */
static void
end_pass(struct st_change_buffer *b)
{
	if (atomic_load(&b->merged) < b->added_before_pass)
		atomic_store(&b->merged, b->added_before_pass);
	b->has_stops = b->pass_records >= STOP_DISTANCE;
	b->position.len = 0;
	st_presence_end_pass(&b->presence);
}

/* The entries of an earlier process were never counted as added. */
static void
advance(struct st_change_buffer *b, const struct merge *m)
{
	uint64_t size = size_of(b);

	atomic_fetch_add(&b->merged, m->bytes < size ? m->bytes : size);
	metric_add(M_ENGINE_ENTRIES_MERGED, m->entries);
	b->pass_records += m->records;
	buf_set(&b->position, buf_view(&m->last));
}

static uint32_t
records_of_job(const struct st_change_buffer *b)
{
	uint64_t pages = atomic_load(&b->limit) / PAGE_BYTES;

	if (pages < MERGE_RECORDS_MIN)
		return MERGE_RECORDS_MIN;
	return pages < MERGE_RECORDS_MAX ? (uint32_t)pages : MERGE_RECORDS_MAX;
}

bool
st_change_buffer_merge(struct engine *e)
{
	struct st_change_buffer *b = e->change_buffer;
	struct arena *owner;
	struct merge m;
	bool ok;

	ASSERT(b->claimed);
	if (!has_records(b))
		return false;
	owner = arena_new(b->arena, "merge");
	m = (struct merge){.arena = arena_new(NULL, "merge")};
	arena_cleanup(owner, arena_free_ev, m.arena);
	if (!b->position.len)
		begin_pass(b);
	m.after = buf_view(&b->position);
	m.records_max = records_of_job(b);
	m.passed = b->pass_records;
	buf_init(&m.last, m.arena);
	ok = engine_run_slow(e, MERGE_LANE, ENGINE_WRITE, merge_job, &m) ==
	     ENGINE_OK;
	if (ok && m.records)
		advance(b, &m);
	if (ok && m.ended)
		end_pass(b);
	arena_free(owner);
	return ok && m.records == m.records_max;
}

bool
st_change_buffer_merge_runs(struct engine *e)
{
	struct st_change_buffer *b = e->change_buffer;
	uint64_t limit = atomic_load(&b->limit);
	uint64_t records = limit / RUN_RECORD_BYTES;

	ASSERT(b->claimed);
	return st_runs_merge(b->runs, e,
	    &(struct st_run_limits){.bytes = RUNS_FACTOR * limit,
		.job_records = records < RUN_RECORDS_MAX ? (uint32_t)records
							 : RUN_RECORDS_MAX,
		.job_read = (uint64_t)records_of_job(b) * PAGE_BYTES / 2,
		.pauses = &b->retrying});
}

void
st_change_buffer_age_runs(struct st_change_buffer *b)
{
	st_runs_age(b->runs);
}

bool
st_change_buffer_claim(struct st_change_buffer *b)
{
	bool was_free = !b->claimed;

	b->claimed = true;
	return was_free;
}

void
st_change_buffer_release(struct st_change_buffer *b)
{
	b->claimed = false;
}
