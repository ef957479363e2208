/* A position, in format 1, with varints for numbers:
 *
 *   format (1) stage (1) id state
 *
 * `id` is the table or index that is being checked, and `state` says how far.
 * That is a key, except for the counts of a hashed table:
 *
 *   way (1) mark (8) key (with its length) { the count of a group (24) } */
#include "storage/repair/recount.h"

#include "base/log.h"
#include "base/map.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/event_log.h"
#include "cluster/locks.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/index_check.h"
#include "storage/repair/misplaced.h"
#include "storage/repair/values.h"
#include "storage/repair/walk.h"
#include "storage/rows/chunks.h"
#include "storage/rows/counts.h"
#include "storage/rows/history.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/holds.h"

#define FORMAT       1u
#define PAGE_US      100000u
#define FINDINGS_MAX 64u /* after which a page ends */
/* A replica has normally applied the writes that are this old. */
#define SETTLED_AGE CL_STAMP_OF_MS(3000)

#define SCRUBS_PER_CHECK 24u
/* The background check reads at most this many bytes a second, and rests this
 * many times as long as it works. */
#define BACKGROUND_RATE (16u << 20)
#define BACKGROUND_REST 20u

/* They run in this order: misplaced records, counts, values, indexes. */
enum stage { STAGE_COUNTS, STAGE_INDEXES, STAGE_VALUES, STAGE_MISPLACED };

struct recount {
	struct st_node *node;
	struct arena *arena;
	const struct st_gid *only;
	enum stage stage;
	bool background, postponed; /* as in struct st_check */
	bool done;
	uint32_t id;
	struct buf state; /* empty: the start */
	bool needs_history;
	uint64_t rows, bytes;
	struct cl_recounted found;
	uint32_t found_cap, tied_cap;
};

struct slice {
	struct st_check check;
	struct str from;
	cl_stamp settled;
	struct buf next;          /* empty: the table is done */
	struct cl_key_range rows; /* of the shards that were read */
};

/* Returns false if the row is malformed. */
static bool
count_row(struct st_count *n, struct str key, struct str value)
{
	struct cl_row_head h;

	if (!cl_row_head(value, &h))
		return false;
	n->digest += cl_row_digest(key, h.flags, h.stamp);
	if (!(h.flags & CL_ROW_TOMBSTONE)) {
		n->rows += st_row_weight(key, value);
		n->bytes += (int64_t)(key.len + value.len);
	}
	return true;
}

static bool
counts_differ(const struct st_count *x, const struct st_count *y)
{
	return x->rows != y->rows || x->bytes != y->bytes ||
	       x->digest != y->digest;
}

/* ---- ordered tables: a bucket at a time ---- */

/* Finds the first stored range of a wanted group that ends after `from`. */
static bool
next_run(
    struct slice *s, struct str from, uint16_t *group, struct cl_key_range *run)
{
	const struct st_check *x = &s->check;

	while (str_cmp(from, ST_CHUNKS_END) < 0) {
		uint32_t at = st_stored_shard_at(x->shards, from);
		const struct cl_extent e = {CL_SPAN_NONE, x->shards,
		    *group = x->shards->list[at].group};

		if (*group < x->placement->n_slots && x->wanted[*group])
			return cl_shards_next_run(
				   x->shards, *group, &at, &s->rows) &&
			       st_extent_next(&e, x->arena, from, run);
		from = st_stored_shard(x->arena, x->shards, from).end;
	}
	return false;
}

static bool
range_is_right(struct kv *kv, struct st_check *x, const struct st_buckets *b,
    struct cl_key_range range)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	uint64_t sums[ST_ROW_SUMS] = {0};
	struct st_count real = {0, 0, 0};
	bool right = true;
	struct str from, k, v;

	from = st_key_of(x->arena, x->table, CL_SLOT_ORDERED, range.start);
	for (bool more = kv_seek(c, from, &k, &v);
	     more && st_check_within(k, x->table) &&
	     str_cmp(str_skip(k, CL_KEY_PREFIX), range.end) < 0;
	     more = kv_next(c, &k, &v)) {
		/* No rebuild removes a row of a shard that has moved away. */
		right &= count_row(&real, k, v) || st_check_group(x, k) < 0;
		(void)st_check_spend(x, k, v);
	}
	kv_close(c);
	st_buckets_sum(b, range, sums);
	return right &&
	       !counts_differ(&real,
		   &(struct st_count){(int64_t)sums[ST_SUM_ROWS],
		       (int64_t)sums[ST_SUM_BYTES], sums[ST_SUM_DIGEST]});
}

/* Only a whole bucket has stored sums. One that is not yet cut at a new shard
 * bound is therefore read for each of its groups, and a difference counts
 * against all of them. */
static void
ordered_job(struct kv *kv, void *arg)
{
	struct slice *s = arg;
	struct st_check *x = &s->check;
	struct st_buckets b = st_count_buckets(kv, x->arena, x->table, NULL);
	struct cl_key_range range, read;
	struct st_bucket_walk w;
	uint16_t group;

	s->next.len = 0;
	st_check_begin(x, kv);
	if (!next_run(s, s->from, &group, &range))
		return;
	st_bucket_walk_open(&w, &b,
	    cl_range_intersection(
		range, (struct cl_key_range){s->from, STR_NONE}));
	read = range;
	if (st_bucket_walk_next(&w)) {
		range = cl_range_intersection(range, w.at.keys);
		read = w.at.keys;
		CODE_PROBE(
		    "recount_of_uncut_bucket", !st_bucket_walk_covers(&w));
	}
	read.start = arena_str(x->arena, read.start);
	read.end = arena_str(x->arena, read.end);
	range.end = arena_str(x->arena, range.end);
	st_bucket_walk_close(&w);
	x->wrong[group] = !range_is_right(kv, x, &b, read);
	if (str_cmp(range.end, ST_CHUNKS_END) < 0)
		buf_str(&s->next, range.end);
}

/* ---- hashed tables ----
 * Their counts are by slot, and a slot's rows are spread over the whole table.
 * So the sums of several transactions must be of one state of the table. */

enum way {
	WAY_UNWRITTEN, /* the mark is a fingerprint, which must not change */
	/* The mark is a timestamp, and rows count with their versions of that
	 * time. A write that is applied late spoils the sums, so a difference
	 * proves nothing. */
	WAY_AS_OF,
	WAY_AT_ONCE /* one transaction, however long the table is */
};

struct hashed {
	struct st_check *check;
	struct kv *kv;
	struct arena *row;
	enum way way;
	uint64_t mark;
	struct str key; /* to continue at; empty: the start */
	/* By group: the rows that were read, less the maintained counts. */
	struct st_count *balance;
	/* The step's recent rows that no change list has shown yet: the stamp
	 * of each, by primary key. */
	struct map *recent;
};

static void
subtract(struct st_count *from, const struct st_count *n)
{
	st_count_add(from, &(struct st_count){(int64_t) - (uint64_t)n->rows,
			       (int64_t) - (uint64_t)n->bytes, -n->digest});
}

static void
subtract_term(void *arg, const struct st_count_term *t)
{
	const struct hashed *h = arg;
	uint16_t group = cl_slot_group(h->check->placement, t->slot);

	if (group < h->check->placement->n_slots)
		subtract(&h->balance[group], &t->n);
}

/* Counts the version of the row that the way asks for, if there is one. */
static bool
count_version(
    struct hashed *h, struct st_count *n, struct str key, struct str row)
{
	struct cl_row_head head;

	arena_reset(h->row);
	while (h->way == WAY_AS_OF && cl_row_head(row, &head) &&
	       head.stamp > h->mark) {
		cl_stamp later = head.stamp;

		if (!st_history_previous(h->kv, h->row, key, &row))
			return true;
		if (cl_row_head(row, &head) && head.stamp >= later)
			return false;
	}
	return count_row(n, key, row);
}

/* Takes a row's changes since the mark out of the maintained counts. */
static bool
undo_change(void *arg, uint16_t slot, struct str pk, cl_stamp stamp)
{
	struct hashed *h = arg;
	struct arena *a = arena_new(h->check->arena, "change");
	struct st_count then = {0, 0, 0};
	struct cl_row_head head;
	struct str key, row;
	int group;

	key = st_key_of(a, h->check->table, slot, pk);
	group = st_check_group(h->check, key);
	/* The walk omits this version, so only this read verifies its slot. */
	if (group >= 0 && kv_get_exact(h->kv, KV_ROWS, key, &row) &&
	    cl_row_head(row, &head) && head.stamp == stamp) {
		(void)count_row(&h->balance[group], key, row);
		(void)count_version(h, &then, key, arena_str(a, row));
		subtract(&h->balance[group], &then);
	}
	arena_free(a);
	return true;
}

static void
begin_hashed(struct hashed *h, cl_stamp settled)
{
	struct st_check *x = h->check;

	(void)st_count_each(h->kv, x->table, x->table, subtract_term, h);
	if (h->way == WAY_UNWRITTEN)
		h->mark = st_check_fingerprint(x, h->kv);
	if (h->way != WAY_AS_OF)
		return;
	h->mark = cl_stamp_max(
	    settled, st_history_horizon(x->node->history, h->kv, x->table));
	st_history_changes(h->kv, x->arena, x->table, h->mark, undo_change, h);
}

/* Returns false if the sums of the earlier transactions are of no use. */
static bool
get_hashed(struct hashed *h, struct str state)
{
	const struct st_check *x = h->check;
	struct cur c = cur_of(state);
	unsigned way = cur_u8(&c);

	h->way = way < WAY_AT_ONCE ? way : WAY_AT_ONCE;
	h->mark = cur_le64(&c);
	h->key = cur_lenstr(&c);
	if (!h->key.len)
		return true;
	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		if (!x->wanted[i])
			continue;
		h->balance[i].rows = (int64_t)cur_le64(&c);
		h->balance[i].bytes = (int64_t)cur_le64(&c);
		h->balance[i].digest = cur_le64(&c);
	}
	return cur_done(&c) && st_check_within(h->key, x->table) &&
	       (h->way == WAY_AS_OF ||
		   h->mark == st_check_fingerprint(x, h->kv) ||
		   mutate("recount_across_writes"));
}

static void
put_hashed(struct buf *state, const struct hashed *h)
{
	buf_u8(state, (uint8_t)h->way);
	buf_le64(state, h->mark);
	buf_lenstr(state, h->key);
	for (uint32_t i = 0; h->key.len && i < h->check->placement->n_slots;
	     i++) {
		if (!h->check->wanted[i])
			continue;
		buf_le64(state, (uint64_t)h->balance[i].rows);
		buf_le64(state, (uint64_t)h->balance[i].bytes);
		buf_le64(state, h->balance[i].digest);
	}
}

static void
put_next_way(struct buf *state, enum way failed)
{
	put_hashed(state,
	    &(struct hashed){
		.way = failed == WAY_UNWRITTEN ? WAY_AS_OF : WAY_AT_ONCE});
}

/* The sums omit a row that was inserted after the mark, and so would miss a
 * surplus one. Rows that are newer than the recount are left to the next. */
static void
note_if_recent(struct hashed *h, struct str key, struct str row)
{
	struct cl_row_head head;

	if (h->way == WAY_AS_OF && cl_row_head(row, &head) &&
	    head.stamp > h->mark && head.stamp - h->mark <= SETTLED_AGE)
		map_put(h->recent, str_skip(key, CL_KEY_PREFIX),
		    arena_dup(h->check->arena, &head.stamp, sizeof head.stamp));
}

static bool
match_change(void *arg, uint16_t slot, struct str pk, cl_stamp stamp)
{
	const cl_stamp *stored = map_get(arg, pk);

	(void)slot;
	if (stored && *stored == stamp)
		(void)map_del(arg, pk);
	return map_count(arg) > 0;
}

/* Whether the step has met a recent row that no write accounts for. */
static bool
has_unlisted_row(const struct hashed *h)
{
	if (!map_count(h->recent) || mutate("recent_rows_trusted"))
		return false;
	st_history_changes(h->kv, h->check->arena, h->check->table, h->mark,
	    match_change, h->recent);
	return map_count(h->recent) > 0;
}

/* Advances h->key, which is empty at the table's end. */
static void
read_hashed(struct hashed *h)
{
	struct st_check *x = h->check;
	struct kv_cur *c = kv_open(h->kv, KV_ROWS);
	struct str k, v;
	bool spent = false;
	bool more = kv_seek(
	    c, h->key.len ? h->key : st_check_first_key(x, x->table), &k, &v);

	while (more && st_check_within(k, x->table) && !spent) {
		int group = st_check_group(x, k);

		spent = st_check_spend(x, k, v) && h->way != WAY_AT_ONCE;
		if (group >= 0)
			note_if_recent(h, k, v);
		if (group >= 0 && !count_version(h, &h->balance[group], k, v))
			x->wrong[group] = true;
		more = group < 0 ? st_check_skip(x, c, &k, &v)
				 : kv_next(c, &k, &v);
	}
	h->key = more && st_check_within(k, x->table) ? arena_str(x->arena, k)
						      : STR_NONE;
	kv_close(c);
}

static void
hashed_job(struct kv *kv, void *arg)
{
	static const struct st_count even;
	struct slice *s = arg;
	struct st_check *x = &s->check;
	uint32_t groups = x->placement->n_slots;
	struct hashed h = {x, kv, arena_new(x->arena, "row"),
	    .balance = NEW_N(x->arena, struct st_count, groups),
	    .recent = map_new(x->arena)};

	s->next.len = 0;
	st_check_begin(x, kv);
	if (!get_hashed(&h, s->from)) {
		put_next_way(&s->next, h.way);
		return;
	}
	if (!h.key.len)
		begin_hashed(&h, s->settled);
	read_hashed(&h);
	for (uint32_t i = 0; !h.key.len && i < groups; i++)
		x->wrong[i] |=
		    x->wanted[i] && counts_differ(&h.balance[i], &even);
	if (h.way == WAY_AS_OF &&
	    (memchr(x->wrong, true, groups) || has_unlisted_row(&h))) {
		memset(x->wrong, false, groups);
		put_next_way(&s->next, h.way);
	} else if (h.key.len) {
		put_hashed(&s->next, &h);
	}
}

/* ---- a step ---- */

static void
report(struct recount *r, const struct st_check *x, struct cl_key_range rows,
    struct st_group *g)
{
	struct cl_recounted *found = &r->found;

	LOG(r->node->world, LOG_ERROR, "scrub", "recount",
	    "placement=%u slot=%u table=%u: %s", g->gid.placement, g->gid.slot,
	    x->table,
	    r->stage == STAGE_VALUES
		? "a row is corrupt, or differs from that of the other replicas"
		: "the rows do not match their stored count and checksum");
	if (r->background) {
		st_corrupt_found(g);
		return;
	}
	found->wrong = arena_more(r->arena, found->wrong, found->n_wrong,
	    &r->found_cap, sizeof *found->wrong);
	found->wrong[found->n_wrong++] = (struct cl_wrong_rows){x->table,
	    x->shards ? 0 : cl_range_id(x->placement, g->gid.slot),
	    arena_str(r->arena, rows.start), arena_str(r->arena, rows.end)};
}

/* Reports the step's findings, and moves on unless it has to be repeated. */
static void
end_step(struct recount *r, struct st_check *x, struct cl_key_range rows,
    struct str next)
{
	bool outdated = false;

	for (uint32_t i = 0; i < x->placement->n_slots; i++) {
		enum st_suspicion verdict;
		struct st_group *g;

		if (!x->wrong[i])
			continue;
		verdict = st_check_confirm(x, i, &g);
		outdated |= verdict == ST_SUSPICION_OUTDATED;
		if (verdict == ST_SUSPICION_HOLDS)
			report(r, x, rows, g);
	}
	/* One unavailable group must not end the scrubbing of all others. */
	if (outdated || (x->postponed && !r->background))
		return;
	if (x->postponed)
		metric_inc(M_NODE_SCRUBS_SKIPPED);
	buf_set(&r->state, next);
	r->id += !next.len;
}

static void
check_counts(struct recount *r, struct st_check *x)
{
	struct slice s = {*x, .from = arena_str(x->arena, buf_view(&r->state))};

	buf_init(&s.next, x->arena);
	s.settled = cl_stamp_max(st_now(r->node), SETTLED_AGE) - SETTLED_AGE;
	engine_run_slow(r->node->engine, ST_LANE_SCRUB, ENGINE_READ,
	    x->shards ? ordered_job : hashed_job, &s);
	*x = s.check;
	metric_add(M_NODE_SCRUB_ROWS, x->rows);
	if (r->background && !x->shards && s.next.len &&
	    s.next.p[0] == WAY_AT_ONCE) {
		metric_inc(M_NODE_SCRUBS_SKIPPED);
		s.next.len = 0;
	}
	end_step(r, x, s.rows, buf_view(&s.next));
	r->needs_history =
	    !x->shards && r->state.len && r->state.p[0] == WAY_AS_OF;
}

static void
check_values(struct recount *r, struct st_check *x)
{
	struct st_values_step s =
	    st_values_compare(x, arena_str(x->arena, buf_view(&r->state)));
	struct cl_recounted *found = &r->found;

	for (uint32_t i = 0; i < s.n_tied && !r->background && !x->postponed;
	     i++) {
		found->tied = arena_more(r->arena, found->tied, found->n_tied,
		    &r->tied_cap, sizeof *found->tied);
		found->tied[found->n_tied++] = (struct cl_wrong_rows){
		    x->table, .start = arena_str(r->arena,
				  str_skip(s.tied[i], CL_KEY_PREFIX))};
	}
	end_step(r, x, s.rows, s.next);
}

/* Returns the first id with rows from r->id on, or 0. */
static uint32_t
next_table(const struct recount *r, const struct cl_catalog *c)
{
	uint32_t id = r->id - 1, placement;

	if (r->id <= CL_TABLE_OUTCOMES || r->id == CL_TABLE_LOCK_LOG)
		return r->id;
	if (r->id < CL_TABLE_LOCK_LOG)
		return CL_TABLE_LOCK_LOG;
	if (r->id <= CL_TABLE_EVENTS)
		return CL_TABLE_EVENTS;
	return cl_catalog_rows_next(c, &id, &placement) ? id : 0;
}

/* Sets r->id to the next table or index. Returns false at the end. */
static bool
find_next(struct recount *r, const struct cl_catalog *c)
{
	uint32_t id = r->stage == STAGE_INDEXES ? 0 : next_table(r, c);
	const struct cl_object *o;
	size_t at = r->stage == STAGE_INDEXES ? r->id : 0;

	if (!id && r->stage == STAGE_COUNTS && !r->only &&
	    st_catalog_has_level(r->node, CL_FEATURE_VALUE_CHECK)) {
		r->stage = STAGE_VALUES;
		id = CL_TABLE_OBJECTS;
	}
	if (!id && (o = cl_each(c, CL_INDEX, &at))) {
		r->stage = STAGE_INDEXES;
		id = o->id;
	}
	if (id != r->id)
		r->state.len = 0;
	r->id = id;
	return id != 0;
}

static void
check_next(struct recount *r)
{
	struct st_scratch *s = st_scratch_new(r->node, "recount");
	struct st_check x = {
	    r->node, s->arena, .catalog = st_catalog_pin(r->node, s->arena)};
	const struct cl_index *def;

	x.background = r->background;
	r->needs_history = false;
	r->done = !find_next(r, x.catalog);
	def = r->stage == STAGE_INDEXES ? cl_catalog_index(x.catalog, r->id)
					: NULL;
	if (r->done || !st_check_open(&x, def ? def->table : r->id, r->only)) {
		r->state.len = 0;
		r->id++;
	} else if (def) {
		r->id += st_index_check_step(&x, def, &r->state);
	} else if (r->stage == STAGE_VALUES) {
		check_values(r, &x);
	} else {
		check_counts(r, &x);
	}
	r->postponed = x.postponed;
	r->rows += x.rows;
	r->bytes += x.bytes;
	st_scratch_free(s);
}

static enum stage
first_stage(const struct st_node *n)
{
	return st_catalog_has_level(n, CL_FEATURE_VALUE_CHECK) &&
		       !mutate("misplaced_records_kept")
		   ? STAGE_MISPLACED
		   : STAGE_COUNTS;
}

static void
step(struct recount *r)
{
	if (r->stage != STAGE_MISPLACED) {
		check_next(r);
		return;
	}
	r->done = false;
	r->postponed =
	    !st_misplaced_step(r->node, &r->state, &r->found.misplaced);
	if (r->postponed && r->background)
		metric_inc(M_NODE_SCRUBS_SKIPPED);
	if (r->postponed ? r->background : !r->state.len) {
		r->stage = STAGE_COUNTS;
		r->state.len = 0;
	}
}

/* ---- pages ---- */

static struct err *
get_position(struct recount *r, struct str position)
{
	struct cur c = cur_of(position);
	unsigned format = cur_u8(&c), stage = cur_u8(&c);
	uint64_t id = cur_varint(&c);

	if (!cur_ok(&c) || format != FORMAT || stage > STAGE_MISPLACED || !id ||
	    id >= CL_ID_TEMP)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed position of a recount");
	r->stage = stage;
	r->id = (uint32_t)id;
	buf_str(&r->state, str_of(c.p, c.left));
	return NULL;
}

static struct str
position_of(const struct recount *r)
{
	struct buf b;

	buf_init(&b, r->arena);
	buf_u8(&b, FORMAT);
	buf_u8(&b, (uint8_t)r->stage);
	buf_varint(&b, r->id);
	buf_str(&b, buf_view(&r->state));
	return buf_view(&b);
}

/* Sums as of a timestamp need its history, and include tombstones of any age.
 * So pruning has to stop where the last sweep has left it. */
static cl_stamp
history_needed(struct st_node *n)
{
	cl_stamp sweeps = CL_STAMP_OF_MS(2 * n->conf.sweep_interval_us / 1000);

	return cl_stamp_max(st_holds_cut(n), sweeps + 1) - sweeps;
}

struct err *
st_recount_page(struct st_task_page *p)
{
	struct st_node *n = p->node;
	struct recount r = {
	    n, p->arena, .stage = first_stage(n), .id = CL_TABLE_OBJECTS};
	uint64_t until_us = world_mono_us(n->world) + PAGE_US;
	struct buf output;

	buf_init(&r.state, r.arena);
	if (p->m->position.len)
		TRY(get_position(&r, p->m->position));
	do
		step(&r);
	while (!r.done && !r.postponed && !r.needs_history &&
	       r.bytes < n->conf.resync_page &&
	       r.found.n_wrong + r.found.n_tied < FINDINGS_MAX &&
	       world_mono_us(n->world) < until_us);
	if (r.postponed && str_eq(position_of(&r), p->m->position))
		return ERR(r.arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "a replica that the check needs is unreachable or behind");
	buf_init(&output, r.arena);
	cl_msg_encode(&output, CL_MSG_RECOUNTED, &r.found);
	p->out = (struct cl_task_paged){.done = r.done,
	    .position = position_of(&r),
	    .rows = r.rows,
	    .bytes = r.bytes,
	    .exact_from = r.needs_history ? history_needed(n) : 0,
	    .output = buf_view(&output)};
	return NULL;
}

bool
st_recount_group(struct st_group *g)
{
	const struct st_gid gid = g->gid;
	struct recount r = {g->node, arena_new(g->node->arena, "recount"), &gid,
	    .id = CL_TABLE_OBJECTS};

	buf_init(&r.state, r.arena);
	while (!r.done && r.node->state == ST_NODE_SERVING)
		step(&r);
	arena_free(r.arena);
	return r.found.n_wrong > 0;
}

/* ---- in the background ---- */

struct background {
	struct recount recount; /* its id is 0 between two checks */
	uint64_t start_us, period_us;
};

static void
survey(struct st_node *n)
{
	(void)st_resident_add(n, ST_ROW_CHECK, 0, false);
}

static enum st_unit_plan
plan(struct st_task_page *p)
{
	struct st_resident *u = p->unit;
	struct background *b = u->state;
	struct st_node *n = p->node;
	uint64_t period = n->conf.scrub_interval_us * SCRUBS_PER_CHECK;
	uint64_t now = world_mono_us(n->world);

	if (!period)
		return ST_UNIT_ENDED;
	if (!b) {
		b = u->state = NEW(u->arena, struct background);
		b->recount = (struct recount){n, u->arena, .background = true};
		buf_init(&b->recount.state, u->arena);
	}
	/* The nodes begin at different times, and none just after its start. */
	if (b->period_us != period) {
		b->period_us = period;
		b->start_us = now + n->conf.scrub_interval_us +
			      world_random_below(n->world, period);
	}
	if (b->recount.id)
		return ST_UNIT_PAGE;
	if (now < b->start_us) {
		u->wake_us = b->start_us;
		return ST_UNIT_IDLE;
	}
	b->start_us = now + period;
	b->recount.stage = first_stage(n);
	b->recount.id = CL_TABLE_OBJECTS;
	return ST_UNIT_PAGE;
}

const struct st_resident_def st_recount_units = {"row check", survey, plan};

struct err *
st_recount_scrub_page(struct st_task_page *p)
{
	struct recount *r = &((struct background *)p->unit->state)->recount;
	uint64_t begun = world_mono_us(p->node->world), now, pause;

	r->bytes = 0;
	step(r);
	if (r->done)
		r->id = 0;
	now = world_mono_us(p->node->world);
	pause = r->bytes * 1000000 / BACKGROUND_RATE;
	p->unit->not_before_us = now + pause + BACKGROUND_REST * (now - begun);
	return NULL;
}
