#include "cluster/shard_walk.h"

#include "cluster/chunk.h"

#define NO_KEYS ((struct cl_key_range){CL_CHUNKS_FROM, CL_CHUNKS_FROM})

/* Returns the first wanted range, in the walk's direction, that is not passed.
 */
static struct cl_key_range
next_wanted(const struct cl_shard_walk *w)
{
	struct str at = w->reverse ? w->left.end : w->left.start;
	uint32_t i = cl_ranges_at(w->wanted, w->n_wanted, at);

	if (!w->reverse)
		return i < w->n_wanted ? w->wanted[i] : NO_KEYS;
	if (!at.len)
		i = w->n_wanted;
	else if (i < w->n_wanted && str_cmp(w->wanted[i].start, at) < 0)
		i++;
	return i ? w->wanted[i - 1] : NO_KEYS;
}

/* Moves to the next wanted key, and finds its shard. */
static bool
find_shard(struct cl_shard_walk *w, uint32_t *at)
{
	struct cl_key_range *left = &w->left;

	if (w->n_wanted) {
		struct cl_key_range next =
		    cl_range_intersection(*left, next_wanted(w));

		if (w->reverse)
			left->end = next.end;
		if (!w->reverse || str_eq(next.start, CL_CHUNKS_FROM))
			left->start = next.start;
	}
	if (cl_range_is_empty(*left) ||
	    str_cmp(left->start, CL_CHUNKS_FROM) >= 0) {
		*left = NO_KEYS;
		return false;
	}
	if (!w->reverse) {
		*at = cl_shard_at(w->shards, left->start);
	} else if (!left->end.len || str_cmp(left->end, CL_CHUNKS_FROM) >= 0) {
		*at = w->shards->n - 1;
	} else {
		*at = cl_shard_at(w->shards, left->end);
		*at -= str_eq(w->shards->list[*at].start, left->end);
	}
	return true;
}

/* Extends the run to the far end of a shard. */
static void
pass_shard(struct cl_shard_walk *w, uint32_t at, struct cl_shard_run *run)
{
	struct cl_key_range keys =
	    cl_range_intersection(w->left, cl_shard_keys(w->shards, at));

	run->n_shards++;
	if (w->reverse)
		w->left.end = run->keys.start = keys.start;
	else
		w->left.start = run->keys.end = keys.end;
	if (!(w->reverse ? keys.start : keys.end).len)
		w->left = NO_KEYS;
}

bool
cl_shard_walk_next(
    struct cl_shard_walk *w, uint32_t shards_max, struct cl_shard_run *run)
{
	uint32_t at, neighbor;

	if (!find_shard(w, &at))
		return false;
	*run = (struct cl_shard_run){w->left, w->shards->list[at].group, 0};
	do {
		pass_shard(w, at, run);
		neighbor = w->reverse ? at - 1 : at + 1;
	} while (find_shard(w, &at) && at == neighbor &&
		 w->shards->list[at].group == run->group &&
		 run->n_shards < shards_max);
	return true;
}

bool
cl_rows_are_ordered(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c, id);

	return t ? t->ordered : cl_find(c, CL_SHARDS, id) != NULL;
}

bool
cl_shard_refs_are_valid(
    const struct cl_shard_ref *refs, uint32_t n, uint32_t n_groups)
{
	for (const struct cl_shard_ref *r = refs; n--; r++)
		if (r->owner >= n_groups ||
		    str_cmp(r->start, CL_CHUNKS_FROM) >= 0 ||
		    cl_range_is_empty(cl_shard_ref_keys(r)) ||
		    (n && (!r->end.len || str_cmp(r->end, r[1].start) > 0)))
			return false;
	return true;
}

bool
cl_tables_are_aligned(const struct cl_catalog *c, const struct cl_placement *p,
    const struct cl_table *x, const struct cl_table *y)
{
	struct cl_shard_walk w = {.shards = cl_shards_of(c, x->id)};
	const struct cl_shards *other = cl_shards_of(c, y->id);
	struct cl_shard_run run;

	if (x->ordered != y->ordered && p && cl_hash_groups(p) > 1)
		return false;
	while (cl_shard_walk_next(&w, UINT32_MAX, &run))
		if (!cl_shards_cover(other, run.group, run.keys))
			return false;
	return true;
}
