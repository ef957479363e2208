#include "gateway/txn/stream.h"

#include <stdlib.h>

#include "base/probe.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/commit.h"
#include "gateway/worker/worker.h"

/* A segment has up to so many slices. */
#define SEGMENT_SLICES 2u
/* Others wait for the prepared keys, so a load that pauses gives them up. */
#define IDLE_US 5000000u
/* The end of the transaction cannot wake the sender: it may be the end of the
 * world too. */
#define POLL_US 50000u
/* As gw_staged.bytes, for a deadline that is well beyond IDLE_US. */
#define DEADLINE_BYTES (20u << 20)

/* The order in which keys have arrived is judged by a sample of them. */
#define SAMPLE_KEYS       32u
#define SAMPLE_STRIDE_MIN 32u

/* What the parts of one table were made for. */
struct sent_table {
	const struct gw_overlay_table *table;
	uint32_t version, entry_table;
	struct str last;
};

/* It lives in the write buffer's arena. */
struct gw_stream {
	struct gw_overlay *overlay;
	struct sender *sender; /* NULL once its fiber has ended */
	struct cond ended;
	bool stopped, ending;
	bool stores_xmin;
	struct gw_staged
	    attempt; /* once the sender has ended, unless stopped */
	struct sent_table *tables;
	uint32_t n_tables, cap_tables;
	struct gw_stream_segment *segments;
	uint32_t n_segments, cap_segments;
};

/* It has its own memory, because it outlives a transaction that fails. */
struct sender {
	struct arena *arena;
	struct gw_stream *stream; /* NULL once the transaction has ended */
	struct gw_ops ops;
	struct gw_stmt stmt;
	struct cl_attempt state;
	struct gw_staged attempt;
	struct cond wake;
	struct arena *slice; /* of `parts` */
	const struct gw_part *parts;
	uint32_t n_parts; /* 0: it is waiting for some */
};

/* ---- the sender ---- */

static bool
is_wanted(const struct sender *x)
{
	return x->stream && !x->stream->stopped &&
	       gw_overlay_sent(x->stream->overlay)->intact;
}

static bool
send_parts(struct sender *x)
{
	struct gw_staged *t = &x->attempt;
	enum gw_staged_end end = GW_STAGED_DONE;

	gw_stmt_progress(&x->stmt);
	if (x->state.state == CL_ATTEMPT_NEW)
		end = gw_staged_open(t, x->parts->placement, x->parts->slot);
	if (end == GW_STAGED_DONE)
		end = gw_staged_prepare(t, x->parts, x->n_parts);
	x->n_parts = 0;
	arena_reset(x->slice);
	return end == GW_STAGED_DONE;
}

/* Returns true if the commit takes the attempt over. */
static bool
send_all(struct sender *x)
{
	struct world *w = x->stmt.worker->world;
	uint64_t sent_us = world_mono_us(w);

	while (is_wanted(x) && !x->stmt.worker->stopping) {
		if (x->n_parts) {
			if (!send_parts(x))
				return false;
			sent_us = world_mono_us(w);
		} else if (x->stream->ending) {
			return true;
		} else if (world_mono_us(w) - sent_us > IDLE_US) {
			return false;
		} else {
			(void)cond_wait(&x->wake, world_mono_us(w) + POLL_US);
		}
	}
	return false;
}

static void
sender_fiber(void *arg)
{
	struct sender *x = arg;
	struct gw_staged *t = &x->attempt;

	if (send_all(x)) {
		x->stream->attempt = *t;
		x->stream->attempt.groups =
		    arena_dup(gw_overlay_arena(x->stream->overlay), t->groups,
			t->n_groups * sizeof *t->groups);
	} else {
		if (x->stream)
			x->stream->stopped = true;
		gw_staged_abort(t);
	}
	if (x->stream)
		cond_broadcast(&x->stream->ended);
	arena_free(x->arena);
}

static void
sender_freed_ev(void *arg)
{
	struct sender *x = arg;

	if (x->stream)
		x->stream->sender = NULL;
}

static void
stream_freed_ev(void *arg)
{
	struct gw_stream *st = arg;

	if (st->sender)
		st->sender->stream = NULL;
}

static struct gw_stream *
stream_new(struct gw_stmt *s, struct gw_overlay *o, cl_stamp age)
{
	struct gw_worker *w = s->worker;
	struct gw_stream *st = NEW(gw_overlay_arena(o), struct gw_stream);
	struct arena *a = arena_new(w->world->arena, "load stream");
	struct cl_catalog *now = cl_catalog_ref(gw_catalog_now(w->catalog));
	struct sender *x = NEW(a, struct sender);

	*st = (struct gw_stream){
	    .overlay = o, .sender = x, .stores_xmin = s->ops->stores_xmin};
	*x = (struct sender){.arena = a,
	    .stream = st,
	    .stmt.row_max = s->row_max,
	    .state = {CL_ACTOR_GATEWAY, CL_ATTEMPT_NEW},
	    .attempt = {.stmt = &x->stmt,
		.attempt = &x->state,
		.arena = a,
		.age = age ? age : gw_transact_age(s),
		.bytes = DEADLINE_BYTES,
		.pushable = true},
	    .slice = arena_new(a, "slice")};
	cond_init(&st->ended, w->world);
	cond_init(&x->wake, w->world);
	cl_catalog_keep(now, a);
	gw_ops_init(&x->ops, w);
	gw_stmt_begin(&x->stmt, w, &x->ops, now, 0);
	arena_cleanup(a, sender_freed_ev, x);
	arena_cleanup(gw_overlay_arena(o), stream_freed_ev, st);
	(void)fiber_spawn(
	    w->world, "load stream", FIBER_STACK_GATEWAY, sender_fiber, x);
	return st;
}

/* ---- feeding it ---- */

/* A delete of a parent waits for all prepared rows of its children. The commit
 * may still change the rows of an open table or a time series. */
static bool
may_stream(const struct gw_stmt *s, const struct cl_table *t)
{
	size_t at = 0;

	return gw_has_level(s, CL_FEATURE_PUSHING) && !s->atomic_locks &&
	       t->version && !t->index && !t->open && !t->series.window_us &&
	       !cl_foreign_of(gw_catalog_now(s->worker->catalog), t->id, &at);
}

static struct sent_table *
sent_table(const struct gw_stream *st, uint32_t table)
{
	for (uint32_t i = 0; st && i < st->n_tables; i++)
		if (st->tables[i].table->t->id == table)
			return &st->tables[i];
	return NULL;
}

struct measuring {
	struct gw_stream_segment segment;
	const struct gw_row_change *newest;
	size_t bytes, most;
};

static bool
measure_ev(void *arg, const struct gw_row_change *c)
{
	struct measuring *m = arg;

	if (!c->inserted || !c->value.len || c->large)
		return false;
	if (!m->segment.n++)
		m->segment.first = m->newest = c;
	m->segment.last = c;
	if (c->seq > m->newest->seq)
		m->newest = c;
	m->bytes += gw_change_bytes(c);
	return m->bytes < m->most;
}

bool
gw_keys_are_scattered(struct gw_overlay_view v, size_t first, size_t end)
{
	size_t stride = (end - first) / SAMPLE_KEYS;
	unsigned descents = 0;
	uint64_t previous = 0;

	if (stride < SAMPLE_STRIDE_MIN)
		return false;
	for (size_t at = first; at < end; at += stride) {
		uint64_t seq = gw_overlay_at(v, at)->seq;

		descents += seq < previous;
		previous = seq;
	}
	return descents > SAMPLE_KEYS / 4;
}

/* Gives the sender the parts of the ranks from `first` on, with copies of the
 * rows. Returns false if they have no route. */
static bool
hand_over(struct sender *x, struct gw_commit *c, size_t first, size_t n)
{
	struct gw_transact all;

	if (gw_commit_share(c->stmt, x->slice, first, first + n, c))
		return false;
	all = gw_commit_transact(c->stmt, x->slice, c, NULL);
	for (uint32_t i = 0; i < all.n_parts; i++)
		for (uint32_t k = 0; k < all.parts[i].n_writes; k++) {
			struct cl_write *w = &all.parts[i].writes[k];

			w->value = arena_str(x->slice, w->value);
		}
	x->parts = all.parts;
	x->n_parts = all.n_parts;
	cond_signal(&x->wake);
	return true;
}

static void
note_segment(struct gw_stream *st, const struct measuring *m)
{
	struct arena *a = gw_overlay_arena(st->overlay);
	const struct gw_overlay_table *table = m->newest->table;
	struct sent_table *t = sent_table(st, table->t->id);

	if (!t) {
		st->tables = arena_more(a, st->tables, st->n_tables,
		    &st->cap_tables, sizeof *st->tables);
		t = &st->tables[st->n_tables++];
		*t = (struct sent_table){.table = table,
		    .version = table->t->version,
		    .entry_table = gw_capture_duties(
			gw_catalog_now(st->sender->stmt.worker->catalog), table,
			UINT32_MAX)};
	}
	t->last = m->segment.last->key;
	st->segments = arena_more(a, st->segments, st->n_segments,
	    &st->cap_segments, sizeof *st->segments);
	st->segments[st->n_segments] = m->segment;
	st->segments[st->n_segments++].seq = m->newest->seq;
	gw_overlay_note_sent(st->overlay, m->newest);
}

void
gw_stream_feed(struct gw_stmt *s, const struct sql_env *env,
    struct gw_overlay *o, uint32_t table)
{
	struct gw_overlay_sent *sent = gw_overlay_sent(o);
	size_t slice = s->worker->conf->staged_bytes, first, end;
	struct measuring m = {.most = SEGMENT_SLICES * slice};
	struct gw_stream *st = sent->stream;
	const struct gw_overlay_table *own = gw_overlay_table(o, table);
	const struct sent_table *before = sent_table(st, table);
	struct gw_commit c;

	if (!own || s->ops->assumed || !may_stream(s, own->t) ||
	    (st &&
		(!st->sender || !is_wanted(st->sender) || st->sender->n_parts)))
		return;
	c = (struct gw_commit){.stmt = s,
	    .env = env,
	    .view = gw_overlay_now(o),
	    .entry_tables = UINT32_MAX};
	c.rows = c.view;
	first = before ? gw_overlay_rank(c.view, table, before->last) + 1
		       : gw_overlay_rank(c.view, table, STR_NONE);
	end = gw_overlay_rank(c.view, table + 1, STR_NONE);
	/* The last row is left for the commit, which then checks the table's
	 * version once more. Few rows are not worth a look. Later keys would
	 * fall between scattered ones, so the nodes would write the same pages
	 * twice. */
	if (first + 1 >= end ||
	    (end - first) * gw_change_bytes(gw_overlay_at(c.view, end - 1)) <
		slice ||
	    gw_keys_are_scattered(c.view, first, end))
		return;
	gw_overlay_walk(c.view, first, end - 1, measure_ev, &m);
	/* With more than a slice, the commit is sure to be a large one. */
	if (m.bytes <= slice)
		return;
	if (!st)
		st = sent->stream = stream_new(s, o, gw_commit_age(s));
	note_segment(st, &m);
	st->stopped = !hand_over(st->sender, &c, first, m.segment.n);
	gw_overlay_paged_in(
	    o, m.bytes + m.segment.n * sizeof(struct gw_row_change));
}

void
gw_stream_stop(struct gw_overlay *o)
{
	struct gw_stream *st = o ? gw_overlay_sent(o)->stream : NULL;

	if (!st)
		return;
	st->stopped = true;
	gw_overlay_sent(o)->intact = false;
	if (st->sender)
		cond_signal(&st->sender->wake);
}

void
gw_stream_stop_for(struct gw_overlay *o, uint32_t table)
{
	if (sent_table(gw_overlay_sent(o)->stream, table))
		gw_stream_stop(o);
}

/* ---- the commit ---- */

/* Whether the commit would make the same parts of the rows that were sent. */
static bool
suits(const struct gw_stream *st, const struct gw_stmt *s, cl_stamp age,
    uint32_t entry_tables)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);

	for (const struct sent_table *t = st->tables;
	     t != st->tables + st->n_tables; t++)
		if (t->table->t->version != t->version ||
		    t->entry_table !=
			gw_capture_duties(now, t->table, entry_tables))
			return false;
	return st->stores_xmin == s->ops->stores_xmin &&
	       (!age || age == st->sender->attempt.age);
}

static int
by_key(const void *x, const void *y)
{
	const struct gw_row_change *c =
	    ((const struct gw_stream_segment *)x)->first;
	const struct gw_row_change *d =
	    ((const struct gw_stream_segment *)y)->first;

	if (c->table->t->id != d->table->t->id)
		return c->table->t->id < d->table->t->id ? -1 : 1;
	return str_cmp(c->key, d->key);
}

struct gw_stream *
gw_stream_end(struct gw_stmt *s, struct gw_overlay *o, cl_stamp age,
    uint32_t entry_tables)
{
	struct gw_stream *st = gw_overlay_sent(o)->stream;
	bool usable;

	if (!st || !st->sender)
		return NULL;
	st->stopped |= !suits(st, s, age, entry_tables);
	st->ending = true;
	cond_signal(&st->sender->wake);
	while (st->sender && cond_wait(&st->ended, s->end_us) == WAKE_EVENT)
		continue;
	usable = !st->sender && !st->stopped;
	gw_stream_stop(o);
	gw_stmt_progress(s);
	CODE_PROBE("stream_continued", usable);
	CODE_PROBE("stream_given_up", !usable);
	if (!usable)
		return NULL;
	qsort(st->segments, st->n_segments, sizeof *st->segments, by_key);
	return st;
}

const struct gw_staged *
gw_stream_attempt(const struct gw_stream *st)
{
	return &st->attempt;
}

const struct gw_stream_segment *
gw_stream_segments(const struct gw_stream *st, uint32_t *n)
{
	*n = st->n_segments;
	return st->segments;
}
