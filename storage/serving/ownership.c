#include "storage/serving/ownership.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "storage/serving/adopted.h"

static const struct cl_shard *
shard_of(const struct cl_shards *m, struct str key)
{
	return m->n > 1 ? &m->list[cl_shard_at(m, str_skip(key, CL_KEY_PREFIX))]
			: m->list;
}

/* A Freeze counts from its append, also for reads: another replica may apply
 * and report it before the leader does. */
struct st_ownership
st_ownership_of(const struct st_group *g, uint32_t table)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, g->gid.placement);
	struct st_ownership o = {
	    .group = g->gid.slot, .foreign = CL_REFUSE_CATALOG};
	uint32_t applied = g->owned.frozen;
	uint32_t logged =
	    mutate("frozen_by_apply") ? applied : st_group_logged(g).frozen;

	if (!p || o.group >= p->n_slots ||
	    (logged > p->adoptions.begun && !mutate("freeze_unknown")) ||
	    (p->adoptions.begun && st_adopted_is_behind(g) &&
		!mutate("read_before_adoption")))
		return o;
	o.shards = cl_shards_of(c, table);
	o.frozen = logged == p->adoptions.begun;
	if (applied >= p->slots[o.group].sent || mutate("left_before_freeze"))
		o.foreign = CL_REFUSE_LEFT;
	return o;
}

static enum cl_refusal
owns_shard(const struct st_ownership *o, const struct cl_shard *s)
{
	if (s->group != o->group)
		return o->foreign;
	return o->frozen && s->goes_to != s->group ? CL_REFUSE_CATALOG
						   : CL_REFUSE_NONE;
}

enum cl_refusal
st_ownership_key(const struct st_ownership *o, struct str key)
{
	return o->shards ? owns_shard(o, shard_of(o->shards, key))
			 : CL_REFUSE_CATALOG;
}

enum cl_refusal
st_owns_key(const struct st_group *g, struct str key)
{
	struct st_ownership o = st_ownership_of(g, cl_key_table(key));

	return st_ownership_key(&o, key);
}

enum cl_refusal
st_owns_range(
    const struct st_group *g, uint32_t table, struct cl_key_range rows)
{
	struct st_ownership o = st_ownership_of(g, table);
	enum cl_refusal why;
	uint32_t i;

	if (!o.shards)
		return CL_REFUSE_CATALOG;
	i = cl_shard_at(o.shards, rows.start);
	do
		why = owns_shard(&o, &o.shards->list[i++]);
	while (
	    !why && i < o.shards->n &&
	    (!rows.end.len || str_cmp(o.shards->list[i].start, rows.end) < 0));
	return why;
}

static bool
any_departs(const struct st_group *g, const struct cl_shards *m,
    const struct cl_shard *first, const struct cl_shard *last)
{
	for (; m->placement == g->gid.placement && first <= last; first++)
		if (first->group == g->gid.slot &&
		    first->goes_to != first->group)
			return true;
	return false;
}

bool
st_table_departs(const struct st_group *g, uint32_t table)
{
	const struct cl_shards *m = cl_shards_of(g->node->catalog.snap, table);

	return any_departs(g, m, m->list, m->list + m->n - 1);
}

bool
st_keys_depart(const struct st_group *g, struct str first, struct str last)
{
	const struct cl_shards *m;

	if (!cl_key_is_ordered(first))
		return false;
	/* All chunks sort after all rows. */
	if (cl_key_is_chunk(first) != cl_key_is_chunk(last))
		return st_table_departs(g, cl_key_table(first));
	m = cl_shards_of(g->node->catalog.snap, cl_key_table(first));
	return any_departs(g, m, shard_of(m, first), shard_of(m, last));
}

bool
st_key_departs(const struct st_group *g, struct str key)
{
	return st_keys_depart(g, key, key);
}
