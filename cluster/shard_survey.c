#include "cluster/shard_survey.h"

#include <xxhash.h>

#include "base/map.h"

/* Larger figures are cut off, so that sums over all shards cannot overflow. */
#define FIGURE_MAX ((uint64_t)1 << 42)

struct cl_shard_survey {
	struct arena *arena;
	struct map *facts; /* by cl_shard_id */
};

uint64_t
cl_shard_id(uint32_t table, struct cl_key_range keys)
{
	/* XXH3 only XORs its seed into a short input, so similar ids would
	 * cancel out against similar keys. */
	uint64_t seed = XXH3_64bits_withSeed("", 0, table);

	return XXH3_64bits_withSeed(keys.end.p, keys.end.len,
	    XXH3_64bits_withSeed(keys.start.p, keys.start.len, seed));
}

struct cl_shard_survey *
cl_shard_survey_new(struct arena *a)
{
	struct cl_shard_survey *s = NEW(a, struct cl_shard_survey);

	*s = (struct cl_shard_survey){a, map_new(a)};
	return s;
}

static struct cl_shard_fact *
fact_of(struct cl_shard_survey *s, uint64_t id)
{
	struct cl_shard_fact *f = map_get(s->facts, MAP_KEY(&id));

	if (!f) {
		f = NEW(s->arena, struct cl_shard_fact);
		map_put(s->facts, MAP_KEY(&id), f);
	}
	return f;
}

struct cl_shard_fact *
cl_shard_fact(
    struct cl_shard_survey *s, uint32_t table, struct cl_key_range keys)
{
	return fact_of(s, cl_shard_id(table, keys));
}

/* Loads add up, because a former leader still reports what it has served. All
 * replicas of a leaderless group report sizes, and the largest counts. */
bool
cl_shard_survey_add(struct cl_shard_survey *s, uint32_t member,
    const struct cl_shard_stats *reply, struct cl_shard_stats_get *request)
{
	for (uint32_t i = 0; i < reply->n_shards; i++) {
		const struct cl_shard_stat *x = &reply->shards[i];
		struct cl_shard_fact *f = fact_of(s, x->id);

		f->load += x->load;
		f->wide += x->wide;
		if (!(x->flags & CL_SHARD_MEASURED) || x->bytes < f->bytes)
			continue;
		f->member = member;
		f->rows = x->rows < FIGURE_MAX ? x->rows : FIGURE_MAX;
		f->bytes = x->bytes < FIGURE_MAX ? x->bytes : FIGURE_MAX;
		f->busy = x->flags & CL_SHARD_BUSY;
		f->load_cut = x->load_cut.len ? arena_str(s->arena, x->load_cut)
					      : STR_NONE;
	}
	if (reply->next <= request->from)
		return false;
	request->from = reply->next;
	return true;
}

void
cl_shard_survey_continue(struct cl_shard_survey *s,
    const struct cl_shard_survey *older, uint64_t elapsed_us,
    uint64_t idle_load)
{
	struct str id;
	void *v;

	for (size_t at = 0; map_next(s->facts, &at, &id, &v);) {
		const struct cl_shard_fact *before = map_get(older->facts, id);
		struct cl_shard_fact *f = v;

		if (!before)
			continue;
		f->uncut_bytes = before->uncut_bytes;
		if (f->load <= idle_load && before->load <= idle_load)
			f->idle_us = before->idle_us + elapsed_us;
	}
}

uint32_t *
cl_surveyed_order(struct arena *a, struct cl_owners o)
{
	uint32_t *order = NEW_N(a, uint32_t, o.n + 1);

	for (uint32_t i = 1; i < o.n; i++) {
		struct cl_span below =
		    cl_group_span(o.placement, cl_owner_at(o, order[i - 1]));

		order[i] =
		    o.shards ? i : cl_group_of((uint16_t)(below.last + 1), o.n);
	}
	return order;
}

struct cl_key_range
cl_surveyed_keys(struct arena *a, struct cl_owners o, uint32_t at)
{
	struct cl_span span;
	struct buf b;

	if (o.shards)
		return cl_shard_keys(o.shards, at);
	span = cl_group_span(o.placement, cl_owner_at(o, at));
	buf_init(&b, a);
	buf_be16(&b, span.first);
	buf_be16(&b, span.last);
	buf_u8(&b, 0);
	return (struct cl_key_range){str_of(buf_view(&b).p, sizeof span.first),
	    str_skip(buf_view(&b), sizeof span.first)};
}

const struct cl_table *
cl_sharded_next(const struct cl_catalog *c, uint32_t *id)
{
	uint32_t placement;

	while (cl_catalog_rows_next(c, id, &placement)) {
		const struct cl_table *t = cl_catalog_table(c, *id);
		const struct cl_placement *p =
		    cl_catalog_placement(c, placement);

		if (t && !t->partitioning.strategy && p &&
		    (p->ranged || !t->ordered) && p->n_slots)
			return t;
	}
	return NULL;
}

const struct cl_table *
cl_ordered_next(const struct cl_catalog *c, uint32_t *id)
{
	const struct cl_table *t;

	while ((t = cl_sharded_next(c, id)) && !t->ordered)
		continue;
	return t;
}
