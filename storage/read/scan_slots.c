/* The groups and slots that a scan asks for.
 *
 * In a plain placement each slot is a group with keys of its own, and the scan
 * walks one after the other. In a ranged placement the request names ranges of
 * slots (cluster/shape.h). Their keys are interleaved, so that one walk serves
 * them all and passes over the keys of other slots. For an ordered table it
 * names groups, and their key ranges (scan_shards.c). */
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/chunk.h"
#include "cluster/shard_walk.h"
#include "expr/series/layout.h"
#include "storage/read/scan_int.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/rows/unapplied.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/txn/settle.h"

#define COUNTER_STEPS_MAX 12

struct err *
st_scan_read_slots(struct st_scan *s)
{
	const struct cl_scan *m = s->m;
	bool all = false;
	uint8_t *asked;

	if (!cl_shard_refs_are_valid(m->shards, m->n_shards, m->n_slots))
		return st_scan_malformed(s->arena, "invalid ranges of shards");
	if (m->n_shards) {
		s->ranged = true;
		s->n_walks = 1;
		return NULL;
	}
	s->ranged = m->n_slots && m->slots[0].slot & CL_SLOT_INTERLEAVED;
	s->n_walks = s->ranged ? 1 : m->n_slots;
	for (uint32_t i = 0; i < m->n_slots; i++) {
		struct cl_span span = cl_range_span(m->slots[i].slot);

		if (s->ranged != !!(m->slots[i].slot & CL_SLOT_INTERLEAVED) ||
		    (s->ranged && span.first > span.last))
			return st_scan_malformed(
			    s->arena, "an unknown range of slots");
		all |= span.first == CL_SLOT_INTERLEAVED &&
		       span.last == UINT16_MAX;
	}
	if (!s->ranged || all || mutate("scan_takes_other_slots"))
		return NULL;
	asked = NEW_N(s->arena, uint8_t, CL_SLOTS_MAX);
	for (uint32_t i = 0; i < m->n_slots; i++) {
		struct cl_span span = cl_range_span(m->slots[i].slot);
		uint32_t first = st_scan_slot_index(span.first);

		memset(asked + first, 1,
		    st_scan_slot_index(span.last) - first + 1);
	}
	s->asked = asked;
	return NULL;
}

struct cl_span
st_scan_span(const struct st_scan *s, uint32_t i)
{
	return s->m->n_shards ? CL_SPAN_ALL
			      : cl_range_span(s->m->slots[i].slot);
}

enum cl_refusal
st_scan_find_groups(struct st_scan *s, struct st_serving *on, uint64_t catalog)
{
	const struct cl_scan *m = s->m;
	struct st_gid *gids = NEW_N(s->arena, struct st_gid, m->n_slots);
	const struct cl_placement *p = NULL;

	if (s->ranged) {
		if (!st_catalog_await(s->node, catalog, on->deadline_us))
			return CL_REFUSE_EPOCH;
		p = cl_catalog_placement(s->node->catalog.snap, m->placement);
		if (!p || !p->ranged || !p->n_slots)
			return CL_REFUSE_EPOCH;
	}
	for (uint32_t i = 0; i < m->n_slots; i++) {
		uint16_t group = m->slots[i].slot;

		if (p && !m->n_shards)
			group = cl_slot_group(p, cl_range_span(group).first);
		gids[i] =
		    (struct st_gid){m->placement, group, m->slots[i].epoch};
	}
	s->gids = on->gids = gids;
	return CL_REFUSE_NONE;
}

/* A table may be dropped after its fence and before its arrival. Its rows then
 * stay here, and st_scan_raw_table decides whether a backup may read them. */
static bool
reads_dropped_table(const struct st_scan *s)
{
	uint32_t placement;

	return s->m->flags & CL_SCAN_VERSIONS &&
	       st_dropped_is_listed(s->node, s->m->table) &&
	       st_slice_owner(s->node->catalog.snap, s->m->table, &placement) ==
		   ST_OWNER_GONE &&
	       !mutate("dropped_behind_fence");
}

enum cl_refusal
st_scan_check_owners(const struct st_scan *s, const struct st_serving *on)
{
	const struct cl_catalog *c = s->node->catalog.snap;
	bool sharded = s->m->n_shards > 0;

	if (sharded ? cl_catalog_table(c, s->m->table) &&
			  !cl_rows_are_ordered(c, s->m->table)
		    : cl_rows_are_ordered(c, s->m->table))
		return CL_REFUSE_CATALOG;
	for (size_t i = 0; i < on->n; i++) {
		CODE_PROBE("dropped_table_behind_fence",
		    st_group_left(on->groups[i], s->m->table) &&
			reads_dropped_table(s));
		if (st_group_left(on->groups[i], s->m->table) &&
		    !reads_dropped_table(s))
			return CL_REFUSE_EPOCH;
		if (!sharded &&
		    !cl_span_covers(st_group_span(on->groups[i]),
			cl_range_span(s->m->slots[i].slot)) &&
		    !mutate("scan_after_split"))
			return CL_REFUSE_LEFT;
	}
	return sharded && !mutate("scan_after_transfer")
		   ? st_scan_check_shards(s, on, s->m->table)
		   : CL_REFUSE_NONE;
}

static const struct cl_key_range all_keys;

static bool
wait_for_range(struct st_scan *s, struct st_serving *on, struct arena *a,
    uint32_t table, struct cl_key_range keys)
{
	struct st_key_range *r = NEW_N(a, struct st_key_range, on->n);
	bool ordered = table != s->m->table &&
		       cl_rows_are_ordered(s->node->catalog.snap, table);

	for (uint32_t i = 0; i < s->m->n_slots; i++) {
		struct cl_span span =
		    ordered ? CL_SPAN_ALL : st_scan_span(s, i);
		struct buf from, to;

		buf_init(&from, a);
		cl_key_prefix(&from, table, span.first);
		buf_str(&from, keys.start);
		buf_init(&to, a);
		cl_key_prefix(&to, table, span.last);
		buf_str(&to, keys.end);
		r[i].from = buf_view(&from);
		r[i].to = s->ranged || to.len > CL_KEY_PREFIX
			      ? buf_view(&to)
			      : cl_key_after_prefix(a, buf_view(&to));
	}
	return st_settle_ranges(on, r);
}

/* If the scan reads samples by key, returns the ranges of the rows that may
 * hold them: for each window its chunks, and its loose rows from the first
 * sample to the last. Otherwise returns NULL. */
static struct cl_key_range *
sample_ranges(struct st_scan *s, const struct cl_table *t, uint32_t *n)
{
	struct arena *a = s->arena;
	struct cl_key_range *out =
	    NEW_N(a, struct cl_key_range, 2 * s->n_among + 1);
	struct buf window;

	*n = 0;
	buf_init(&window, a);
	for (uint32_t i = 0; i < s->n_among; i++) {
		struct cl_key_range r = s->among[i];
		struct ex_series_key k;

		if (!str_eq(r.end, cl_key_after(a, r.start)) ||
		    !ex_series_split(a, t, r.start, &k))
			return NULL;
		buf_set(&window, k.series);
		ex_series_put_time(
		    &window, t, ex_series_window(t, k.time).first);
		if (!*n || !str_eq(out[*n - 2].start, buf_view(&window))) {
			out[*n].start = arena_str(a, buf_view(&window));
			out[*n].end = cl_key_after_prefix(a, buf_view(&window));
			out[*n + 1].start = r.start;
			*n += 2;
		}
		out[*n - 1].end = r.end;
	}
	return *n ? out : NULL;
}

/* Chunks have other keys than their samples, so the scan's bounds do not apply.
 * Reads by key must still not wait for the whole table: writers that validate
 * unrelated samples would abort each other. */
static bool
wait_for_samples(
    struct st_scan *s, struct st_serving *on, const struct cl_table *t)
{
	uint32_t table = t->id, n;
	const struct cl_key_range *ranges = sample_ranges(s, t, &n);
	struct arena *a;
	bool settled = true;

	if (!ranges)
		return wait_for_range(s, on, s->arena, table, all_keys);
	a = arena_new(s->arena, "prepared samples");
	for (uint32_t i = 0; settled && i < n; i++) {
		settled = wait_for_range(s, on, a, table, ranges[i]);
		arena_reset(a);
	}
	arena_free(a);
	return settled;
}

bool
st_scan_wait_for_prepared(
    struct st_scan *s, struct st_serving *on, uint32_t table, bool all)
{
	const struct cl_key_range bounds = {s->m->start, s->m->end};
	const struct cl_table *t;

	if (!st_settle_needed(on))
		return true;
	t = cl_catalog_table(s->node->catalog.snap, table);
	if (!all && ex_is_series(t))
		return wait_for_samples(s, on, t);
	return wait_for_range(
	    s, on, s->arena, table, all ? st_scan_owned_bounds(s) : bounds);
}

bool
st_scan_wait_for_chunks(struct st_scan *s, struct st_serving *on)
{
	bool reads_parts = on->reads_parts, settled;

	if (!st_settle_needed(on))
		return true;
	on->reads_parts = false;
	settled = wait_for_range(s, on, s->arena, s->m->table,
	    (struct cl_key_range){CL_CHUNKS_FROM, STR_NONE});
	on->reads_parts = reads_parts;
	return settled;
}

enum st_index_state
st_scan_index_state(struct st_scan *s, struct kv *kv, uint32_t index,
    uint32_t walk, struct str *text)
{
	uint32_t end = s->ranged ? s->m->n_slots : walk + 1;
	struct st_index_record r = {.state = ST_INDEX_WHOLE};

	for (uint32_t i = walk; i < end && r.state == ST_INDEX_WHOLE; i++)
		if (i == walk || s->gids[i].slot != s->gids[i - 1].slot)
			st_index_read(kv, s->row, index, s->gids[i].slot, &r);
	*text = r.text;
	return r.state;
}

/* ---- row counters ---- */

/* Slots are asked for in rising order, and their counters are adjacent: a few
 * steps cost less than a search. */
static bool
find_counter(struct st_scan_slice *sl, struct kv *kv, struct str key)
{
	struct st_scan_counters *c = &sl->counters;
	int order = c->live ? str_cmp(c->key, key) : 1;

	for (int i = 0; order < 0 && i < COUNTER_STEPS_MAX; i++) {
		c->live = kv_next(c->cur, &c->key, &c->value);
		if (!c->live || (order = str_cmp(c->key, key)) > 0)
			return false;
	}
	if (order == 0)
		return true;
	if (!c->cur)
		c->cur = kv_open(kv, KV_META);
	c->live = kv_seek(c->cur, key, &c->key, &c->value);
	return c->live && str_eq(c->key, key);
}

static uint64_t
counted_rows(struct str counter)
{
	struct st_count n;

	if (!st_count_get(counter, &n))
		return UINT64_MAX;
	return n.rows > 0 ? (uint64_t)n.rows : 0;
}

struct summing {
	const struct st_scan *asking; /* NULL: all slots count */
	struct st_count n;
};

static void
sum_ev(void *arg, const struct st_count_term *t)
{
	struct summing *x = arg;

	if ((t->slot & CL_SLOT_INTERLEAVED) &&
	    (!x->asking || st_scan_asks_for(x->asking, t->slot)))
		st_count_add(&x->n, &t->n);
}

uint64_t
st_scan_sum_counters(const struct st_scan *s, struct kv *kv, bool asked_only)
{
	struct summing x = {.asking = asked_only ? s : NULL};

	if (!st_count_each(kv, s->m->table, s->m->table, sum_ev, &x))
		return UINT64_MAX;
	return x.n.rows > 0 ? (uint64_t)x.n.rows : 0;
}

static uint64_t
rows_now(struct st_scan_slice *sl, struct kv *kv, uint32_t walk)
{
	const struct st_scan *s = sl->scan;
	struct buf key;

	if (s->ranged)
		return st_scan_sum_counters(s, kv, false);
	buf_init(&key, s->row);
	st_key_count(&key, s->m->table, s->m->slots[walk].slot);
	return find_counter(sl, kv, buf_view(&key))
		   ? counted_rows(sl->counters.value)
		   : 0;
}

/* The snapshot may have rows where there are none now. */
uint64_t
st_scan_slot_rows(struct st_scan_slice *sl, struct kv *kv, uint32_t walk)
{
	const struct st_unapplied *more = sl->scan->as_of.unapplied;
	uint64_t rows = rows_now(sl, kv, walk);

	if (more && rows != UINT64_MAX)
		rows += more->n_keys;
	return !rows && sl->scan->differs ? 1 : rows;
}
