/* The key ranges that a scan of an ordered table asks for.
 *
 * The node stores the table's rows in one order, together with those that it
 * has as a follower or has yet to remove. A scan by primary key gets the ranges
 * as its bounds, so its cursor never stops outside them. A scan by an index
 * tests the primary key of each entry. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/shard_walk.h"
#include "storage/read/scan_int.h"
#include "storage/rows/counts.h"
#include "storage/serving/ownership.h"

static const struct cl_key_range all_keys;

static void
append_range(struct cl_key_range *list, uint32_t *n, struct cl_key_range r)
{
	if (*n && str_eq(list[*n - 1].end, r.start))
		list[*n - 1].end = r.end;
	else
		list[(*n)++] = r;
}

/* Merges adjacent ranges. A raw scan also wants the chunks of its rows. */
static void
list_owned(struct st_scan *s)
{
	const struct cl_scan *m = s->m;
	bool raw = m->flags & CL_SCAN_VERSIONS;
	struct cl_key_range rows = {STR_NONE, raw ? CL_CHUNKS_FROM : STR_NONE};
	struct cl_key_range *list =
	    NEW_N(s->arena, struct cl_key_range, m->n_shards << raw);
	uint32_t n = 0;

	for (uint32_t i = 0; i < m->n_shards; i++)
		append_range(list, &n,
		    cl_range_intersection(
			rows, cl_shard_ref_keys(&m->shards[i])));
	for (uint32_t i = 0; raw && i < m->n_shards; i++)
		append_range(list, &n,
		    cl_shard_chunks(
			s->arena, cl_shard_ref_keys(&m->shards[i])));
	s->owned = list;
	s->n_owned = list->start.len || list->end.len ? n : 0;
}

static void
intersect_among(struct st_scan *s)
{
	const struct cl_key_range *x = s->among, *y = s->owned;
	struct cl_key_range *both =
	    NEW_N(s->arena, struct cl_key_range, s->n_among + s->n_owned);
	uint32_t n = 0;

	while (x < s->among + s->n_among && y < s->owned + s->n_owned) {
		struct cl_key_range r = cl_range_intersection(*x, *y);

		if (!cl_range_is_empty(r))
			both[n++] = r;
		if (str_eq(r.end, x->end))
			x++;
		else
			y++;
	}
	/* An empty list would ask for all keys. */
	if (!n)
		both[n++] =
		    (struct cl_key_range){CL_CHUNKS_FROM, CL_CHUNKS_FROM};
	s->among = both;
	s->n_among = n;
}

struct cl_key_range
st_scan_owned_bounds(const struct st_scan *s)
{
	return s->n_owned ? (struct cl_key_range){s->owned->start,
				s->owned[s->n_owned - 1].end}
			  : all_keys;
}

void
st_scan_read_shards(struct st_scan *s, bool by_index)
{
	struct cl_key_range bounds = {s->m->start, s->m->end};
	struct cl_scan *m;

	s->listed = s->n_among > 0;
	s->bounded = bounds.start.len || bounds.end.len;
	if (s->m->n_shards)
		list_owned(s);
	if (!s->n_owned || by_index)
		return;
	bounds = cl_range_intersection(bounds, st_scan_owned_bounds(s));
	s->m = m = arena_dup(s->arena, s->m, sizeof *m);
	m->start = bounds.start;
	m->end = bounds.end;
	if (s->n_owned == 1 || mutate("scan_between_shards"))
		return;
	if (s->listed) {
		intersect_among(s);
	} else {
		s->among = s->owned;
		s->n_among = s->n_owned;
	}
}

bool
st_scan_seek_owned(
    struct st_scan *s, struct kv_cur *c, struct str *key, struct str *value)
{
	uint32_t table;
	uint16_t slot;
	struct str pk;

	while (s->n_owned && cl_key_split(*key, &table, &slot, &pk) &&
	       table == s->m->table) {
		uint32_t i = cl_ranges_at(s->owned, s->n_owned, pk);
		struct str to;

		if (i == s->n_owned)
			return false;
		if (str_cmp(s->owned[i].start, pk) <= 0)
			break;
		to = st_key_of(s->row, table, slot, s->owned[i].start);
		if (!kv_seek(c, to, key, value))
			return false;
	}
	return true;
}

/* ---- ownership ---- */

/* To a scan, CL_REFUSE_CATALOG would mean that its plan is outdated. */
static enum cl_refusal
check_range(const struct st_serving *on, size_t owner, uint32_t table,
    struct cl_key_range rows)
{
	enum cl_refusal why = st_owns_range(on->groups[owner], table, rows);

	if (why != CL_REFUSE_CATALOG)
		return why;
	return on->consistency == CL_ONE ? CL_REFUSE_LEADER : CL_REFUSE_LEFT;
}

enum cl_refusal
st_scan_check_shards(
    const struct st_scan *s, const struct st_serving *on, uint32_t table)
{
	const struct cl_scan *m = s->m;
	enum cl_refusal why = CL_REFUSE_NONE;

	for (uint32_t i = 0; !why && i < m->n_shards; i++)
		why = check_range(on, m->shards[i].owner, table,
		    cl_shard_ref_keys(&m->shards[i]));
	for (size_t i = 0; !why && !m->n_shards && i < on->n; i++)
		why = check_range(on, i, table, all_keys);
	return why;
}

/* ---- counters ---- */

/* No range contains the end of another, so the scan can stand there. */
bool
st_scan_count_shards(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	struct cl_key_range left = {s->m->start, s->m->end};
	uint32_t i;

	/* The rows next to a new bound have to be read. */
	if (!s->pooled) {
		s->pooled = true;
		return false;
	}
	if (s->at.begun && str_cmp(s->at.key, left.start) >= 0)
		left.start = cl_key_after(sl->arena, s->at.key);
	for (i = cl_ranges_at(s->owned, s->n_owned, left.start);
	     i < s->n_owned;) {
		struct cl_key_range r =
		    cl_range_intersection(left, s->owned[i]);

		arena_reset(s->row);
		if (!cl_range_is_empty(r))
			s->count +=
			    (uint64_t)st_count_range(kv, s->row, s->m->table, r)
				.rows;
		if (++i < s->n_owned &&
		    world_mono_us(s->node->world) >= sl->until_us) {
			s->at.begun = true;
			s->at.key = s->owned[i - 1].end;
			return false;
		}
	}
	return true;
}
