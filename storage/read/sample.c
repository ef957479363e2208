/* A request either walks the next page of the table, or visits random blocks of
 * rows. The engine cannot seek to the n-th row, so blocks are found by
 * stratified descent: all key ranges are halved again and again, and whenever
 * there are too many, one of each two neighbors is dropped at random and the
 * other counts twice. Every row's expected weight stays 1. */
#include "storage/read/sample.h"

#include <xxhash.h>

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/shape.h"
#include "cluster/shard_walk.h"
#include "expr/sample/sample.h"
#include "storage/engine/gap_walk.h"
#include "storage/raft/group.h"
#include "storage/read/series_cursor.h"
#include "storage/rows/books.h"
#include "storage/rows/history.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"

#define REPLY_ROWS     30000u
#define REPLY_BYTES    (3u << 20)
#define PAGE_BYTES     (1u << 20)
#define PAGE_JOBS      16u
#define JOB_WORK       8192u /* rows; a long one counts as several */
#define BYTES_PER_WORK 512u
#define BLOCK_ROWS     32u
#define SERIES_ROWS    256u /* of a block, where each seek decodes a chunk */
#define BLOCKS_MAX     16384u
#define LEVELS_MAX     256u
#define LEVEL_BYTES    (8u << 20)

/* Row keys, with their prefix. */
struct range {
	struct str from, to;
};

struct level {
	struct arena *arena;
	struct range *ranges;
	uint32_t n, cap;
};

/* A job records its progress here, so one that is run again continues. */
struct sampling {
	const struct cl_sample_get *m;
	struct arena *arena; /* a root */
	struct ex_row_sample *sample;
	struct st_series_view series; /* without a table for ordinary rows */
	uint8_t slots[(UINT16_MAX + 1) / 8];
	struct level now, next;
	uint32_t at;     /* in `now` */
	struct buf last; /* the key that a walk has visited last */
	double weight;
	uint64_t draws, stored;
	size_t work;                /* of this job */
	struct cl_key_range *owned; /* of each of m->shards */
	const struct st_history *history;
};

static bool
wants_slot(const void *arg, uint16_t slot)
{
	const struct sampling *x = arg;

	return x->slots[slot / 8] >> slot % 8 & 1 ||
	       mutate("sample_of_all_replicas");
}

static void
add_range(struct level *l, struct str from, struct str to)
{
	l->ranges =
	    arena_more(l->arena, l->ranges, l->n, &l->cap, sizeof *l->ranges);
	l->ranges[l->n++] =
	    (struct range){arena_str(l->arena, from), arena_str(l->arena, to)};
}

static struct kv_cur *
open_cursor(struct kv *kv, struct sampling *x)
{
	return x->series.table ? st_series_open(kv, x->arena, &x->series)
			       : kv_open(kv, KV_ROWS);
}

static bool
is_below(struct str key, const struct range *r)
{
	return key.len >= CL_KEY_PREFIX && cl_key_cmp(key, r->to) < 0;
}

static void
visit(struct sampling *x, struct str key, struct str value, double weight)
{
	x->work += 1 + value.len / BYTES_PER_WORK;
	if (wants_slot(x, cl_key_slot_of(key)))
		ex_sample_visit(
		    x->sample, str_skip(key, CL_KEY_PREFIX), value, weight);
}

/* ---- walking ---- */

/* Like a scan, a walk skips the known runs of deleted rows, and records the
 * others. So after VACUUM ANALYZE no query pays for them. */
static bool
step(struct sampling *x, struct st_gap_walk *gaps, struct str *k, struct str *v)
{
	enum st_gap_step passed =
	    !x->series.table && cl_key_slot_of(*k) & CL_SLOT_INTERLEAVED
		? st_gap_walk_pass(gaps, gaps->stored, k, v)
		: ST_GAP_STEP;

	return passed == ST_GAP_MOVED ||
	       (passed != ST_GAP_ENDED && kv_next(gaps->stored, k, v));
}

/* Returns whether it has reached the end of the range. */
static bool
walk_range(struct sampling *x, struct st_gap_walk *gaps, const struct range *r)
{
	struct str from = cl_key_after(x->arena, buf_view(&x->last)), k, v;

	if (!x->last.len || cl_key_cmp(from, r->from) < 0)
		from = r->from;
	for (bool more = kv_seek(gaps->stored, from, &k, &v);
	     more && is_below(k, r); more = step(x, gaps, &k, &v)) {
		if (x->work >= JOB_WORK || x->sample->bytes >= PAGE_BYTES)
			return false;
		visit(x, k, v, 1);
		buf_set(&x->last, k);
	}
	return true;
}

static void
walk_job(struct kv *kv, void *arg)
{
	struct sampling *x = arg;
	/* Recent tombstones must not divide the runs: a walk often follows a
	 * DELETE at once, and its gaps are for later scans. */
	struct st_gap_walk gaps = {.stored = open_cursor(kv, x),
	    .newest = st_history_newest(x->history, x->m->table),
	    .now = UINT64_MAX};

	while (x->at < x->now.n &&
	       walk_range(x, &gaps, &x->now.ranges[x->at]) && !kv_failed(kv))
		x->at++;
	st_gap_walk_end(&gaps);
	kv_close(gaps.stored);
}

/* ---- random blocks ---- */

/* Divides a range at the first bit in which its first and last keys differ. */
static void
halve(struct sampling *x, struct str first, struct str last, struct str to)
{
	size_t i = CL_KEY_PREFIX;
	uint8_t *middle;

	while (i < first.len && i + 1 < last.len && first.p[i] == last.p[i])
		i++;
	middle = arena_dup(x->next.arena, last.p, i + 1);
	if (i < first.len) {
		unsigned bits = ((uint8_t)first.p[i] ^ middle[i]) | 1u;

		middle[i] &= (uint8_t)(0xffu << (31 - __builtin_clz(bits)));
	}
	add_range(&x->next, first, str_of(middle, i + 1));
	add_range(&x->next, str_of(middle, i + 1), to);
}

/* Ranges tend to end where a key column changes, so the row after the block is
 * visited too, but only as a neighbor. */
static void
visit_block(struct sampling *x, struct kv_cur *c, const struct range *r)
{
	struct str k, v;
	bool more = kv_seek(c, r->from, &k, &v);

	x->sample->last_weight = 0;
	for (; more && is_below(k, r); more = kv_next(c, &k, &v))
		visit(x, k, v, x->weight);
	if (more && cl_key_is_under(k, str_of(r->from.p, CL_KEY_PREFIX)) &&
	    cl_ranges_have(
		x->owned, x->m->n_shards, str_skip(k, CL_KEY_PREFIX)))
		visit(x, k, v, 0);
}

static void
descend_job(struct kv *kv, void *arg)
{
	struct sampling *x = arg;
	struct kv_cur *c = open_cursor(kv, x), *back = open_cursor(kv, x);
	uint32_t block_rows = x->series.table ? SERIES_ROWS : BLOCK_ROWS;

	for (; x->at < x->now.n && x->work < JOB_WORK; x->at++) {
		const struct range *r = &x->now.ranges[x->at];
		struct str first, last = STR_NONE, k, v;
		bool more = kv_seek(c, r->from, &k, &v) && is_below(k, r);

		first = more ? arena_str(x->now.arena, k) : STR_NONE;
		for (uint32_t n = 0; more && n < block_rows; n++)
			more = kv_next(c, &k, &v) && is_below(k, r);
		if (more && (!kv_seek_before(back, r->to, &last, &v) ||
				cl_key_cmp(last, k) < 0))
			last = k;
		if (kv_failed(kv))
			break;
		x->work += 2 * block_rows;
		if (more)
			halve(x, first, last, r->to);
		else
			visit_block(x, c, r);
	}
	kv_close(back);
	kv_close(c);
}

static void
thin_out(struct sampling *x)
{
	struct level *l = &x->now;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < l->n; i += 2, x->draws++) {
		uint64_t coin = XXH3_64bits_withSeed(
				    &x->draws, sizeof x->draws, x->m->round) &
				1;

		if (i + coin < l->n)
			l->ranges[kept++] = l->ranges[i + coin];
	}
	l->n = kept;
	x->weight *= 2;
}

/* ---- the request ---- */

static void
count_job(struct kv *kv, void *arg)
{
	struct sampling *x = arg;
	int64_t rows = 0;

	for (uint32_t i = 0; i < x->m->n_shards; i++) {
		arena_reset(x->now.arena);
		rows +=
		    st_count_range(kv, x->now.arena, x->m->table, x->owned[i])
			.rows;
	}
	for (uint32_t i = 0; !x->m->n_shards && i < x->m->n_slots; i++)
		rows += st_count_sum(
		    kv, x->m->table, cl_range_span(x->m->slots[i].slot))
			    .rows;
	x->stored = rows > 0 ? (uint64_t)rows : 0;
}

static struct err *
run_job(struct st_request *r, struct sampling *x,
    void (*job)(struct kv *kv, void *arg))
{
	if (r->node->state != ST_NODE_SERVING || st_request_abandoned(r))
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is not serving");
	x->work = 0;
	engine_run(r->node->engine, ENGINE_LANE_POOL, ENGINE_READ, job, x);
	fiber_yield(r->node->world);
	return NULL;
}

static struct err *
walk(struct st_request *r, struct sampling *x)
{
	buf_str(&x->last, x->m->resume);
	for (uint32_t i = 0;
	     i < PAGE_JOBS && x->at < x->now.n && x->sample->bytes < PAGE_BYTES;
	     i++)
		TRY(run_job(r, x, walk_job));
	if (x->at == x->now.n)
		x->last.len = 0;
	return NULL;
}

static struct err *
descend(struct st_request *r, struct sampling *x)
{
	x->weight = 1.0 / x->m->rounds;
	x->sample->seed = x->m->round;
	for (uint32_t level = 0; x->now.n && level < LEVELS_MAX; level++) {
		if (arena_bytes(x->now.arena) > LEVEL_BYTES)
			thin_out(x);
		while (x->now.n > x->m->blocks)
			thin_out(x);
		x->next =
		    (struct level){.arena = arena_new(x->arena, "ranges")};
		for (x->at = 0; x->at < x->now.n;)
			TRY(run_job(r, x, descend_job));
		arena_free(x->now.arena);
		x->now = x->next;
	}
	return run_job(r, x, count_job);
}

static bool
has_group(struct st_node *n, const struct cl_placement *p, uint16_t group)
{
	const struct st_group *g = st_group_find(n, p->id, group);

	return group < p->n_slots && st_catalog_has_copy(n, &p->slots[group]) &&
	       !(g && g->incomplete);
}

static struct err *
no_replica(struct st_request *r)
{
	return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
	    "the node has no complete replica of a shard");
}

/* Any replica will do, so a transfer within the node changes nothing. */
static struct err *
check_shards(struct st_request *r, const struct cl_sample_get *m)
{
	const struct cl_catalog *c = r->node->catalog.snap;
	const struct cl_table *t = cl_catalog_table(c, m->table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;

	for (uint32_t i = 0; i < m->n_shards; i++) {
		struct cl_shard_walk w = {cl_shards_of(c, m->table),
		    .left = cl_shard_ref_keys(&m->shards[i])};
		struct cl_shard_run run;

		while (cl_shard_walk_next(&w, UINT32_MAX, &run))
			if (!p || !has_group(r->node, p, run.group))
				return no_replica(r);
	}
	return NULL;
}

static struct str
ordered_key(struct sampling *x, struct str pk)
{
	struct buf b = {.arena = x->arena};

	cl_key_prefix(&b, x->m->table, CL_SLOT_ORDERED);
	buf_str(&b, pk);
	return buf_view(&b);
}

static struct err *
list_shards(struct st_request *r, struct sampling *x)
{
	x->slots[CL_SLOT_ORDERED / 8] = 1u << CL_SLOT_ORDERED % 8;
	x->owned = NEW_N(x->arena, struct cl_key_range, x->m->n_shards);
	for (uint32_t i = 0; i < x->m->n_shards; i++) {
		struct cl_key_range keys = cl_shard_ref_keys(&x->m->shards[i]);

		x->owned[i] = keys;
		add_range(&x->now, ordered_key(x, keys.start),
		    ordered_key(x, keys.end.len ? keys.end : CL_CHUNKS_FROM));
	}
	return check_shards(r, x->m);
}

static bool
has_replica(struct st_node *n, const struct cl_placement *p, struct cl_span s)
{
	uint16_t slot;

	if (!p || !p->n_slots || s.first > s.last)
		return false;
	slot = cl_slot_group(p, s.first);
	return has_group(n, p, slot) &&
	       cl_span_covers(cl_group_span(p, slot), s);
}

/* Interleaved slots share one key range. */
static struct err *
list_ranges(
    struct st_request *r, struct sampling *x, const struct cl_placement *p)
{
	struct buf end;

	buf_init(&end, x->arena);
	x->now.arena = arena_new(x->arena, "ranges");
	if (x->m->n_shards)
		return list_shards(r, x);
	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		struct cl_span span = cl_range_span(x->m->slots[i].slot);

		if (!has_replica(r->node, p, span))
			return no_replica(r);
		for (uint32_t s = span.first; s <= span.last; s++)
			x->slots[s / 8] |= (uint8_t)(1u << s % 8);
		if (i && span.first & CL_SLOT_INTERLEAVED)
			continue;
		end.len = 0;
		cl_key_prefix(&end, x->m->table, span.first);
		buf_str(&end, CL_CHUNKS_FROM);
		add_range(
		    &x->now, str_of(end.p, CL_KEY_PREFIX), buf_view(&end));
	}
	return NULL;
}

static struct err *
answer(struct st_request *r, struct sampling *x)
{
	const struct cl_catalog *c = st_catalog_pin(r->node, r->arena);
	const struct cl_table *t = cl_catalog_table(c, x->m->table);
	int64_t now =
	    ex_series_time_of(st_calendar_of(r->node, st_now(r->node)));
	struct cl_sample out;

	if (!t)
		return ERR(r->arena, ERRCODE_UNDEFINED_TABLE,
		    "the node does not know the table");
	if (t->ordered != (x->m->n_shards > 0))
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "the request for a sample does not match the table's "
		    "sharding");
	TRY(list_ranges(r, x, cl_catalog_placement(c, t->placement)));
	buf_init(&x->last, x->arena);
	x->history = r->node->history;
	x->sample = ex_sample_new(x->arena, c, t, REPLY_ROWS, REPLY_BYTES);
	ex_sample_lower(x->sample, x->m->threshold);
	if (ex_is_series(t))
		x->series = (struct st_series_view){.table = t,
		    .times = {ex_series_oldest(t, now), INT64_MAX},
		    .upto = UINT64_MAX,
		    .wants_slot = wants_slot,
		    .arg = x};
	TRY(x->m->blocks ? descend(r, x) : walk(r, x));
	TRY(check_shards(r, x->m));
	ex_sample_export(x->sample, &out);
	out.stored = x->stored;
	out.resume = buf_view(&x->last);
	metric_add(M_NODE_ROWS_SAMPLED, out.visited);
	st_reply(r, CL_MSG_SAMPLE, &out);
	return NULL;
}

struct err *
st_sample_serve(struct st_request *r, void *msg)
{
	const struct cl_sample_get *m = msg;
	struct sampling *x = NEW(r->arena, struct sampling);
	struct st_scratch *scratch;
	struct err *e;

	if (m->blocks > BLOCKS_MAX || (m->blocks && m->round >= m->rounds) ||
	    m->resume.len > CL_KEY_PREFIX + CL_KEY_MAX ||
	    !cl_shard_refs_are_valid(m->shards, m->n_shards, m->n_slots))
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for a sample");
	(void)st_catalog_wait(r->node, r->frame.catalog, r->deadline_us);
	scratch = st_scratch_new(r->node, "sample");
	x->m = m;
	x->arena = scratch->arena;
	e = answer(r, x);
	st_scratch_free(scratch);
	return e;
}
