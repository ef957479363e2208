#include "cluster/transfer.h"

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/loss.h"
#include "cluster/pending.h"

/* The table that a shard list belongs to, directly or through an index. */
static const struct cl_object *
base_table(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c, id);

	return t ? cl_find(c, CL_TABLE, t->index ? t->index->table : id) : NULL;
}

bool
cl_transfer_may_begin(const struct cl_catalog *c, const struct cl_placement *p)
{
	return cl_has_level(c, CL_FEATURE_ORDERED_SHARDS) && p->ranged &&
	       cl_adoption_is_quiet(c, p);
}

/* A table that its transaction has created has no other writers to stop. So the
 * copy of a rewrite spreads while it is filled. */
uint32_t
cl_transfer_blocker(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_object *hold = cl_find(c, CL_HOLD, table);
	struct cl_hold h;
	struct arena *a;
	uint32_t txn = UINT32_MAX; /* of a damaged hold */

	if (!hold)
		return 0;
	a = arena_new(NULL, "hold");
	if (cl_hold_read(a, hold, &h))
		txn = h.created ? 0 : h.txn;
	arena_free(a);
	return txn;
}

bool
cl_transfer_allows_table(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *t = base_table(c, id);

	return t && !t->u.table.goes_to && !cl_transfer_blocker(c, t->id) &&
	       !cl_builds_index(c, t->id) && !cl_builds_entry_table(c, id) &&
	       !cl_rows_are_lost(c, id);
}

bool
cl_table_is_loading(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *t = base_table(c, id);
	const struct cl_object *hold = t ? cl_find(c, CL_HOLD, t->id) : NULL;
	struct cl_hold h;
	struct arena *a;
	bool loading;

	if (!hold)
		return false;
	a = arena_new(NULL, "hold");
	loading = cl_hold_read(a, hold, &h) && h.loaded;
	arena_free(a);
	return loading;
}

bool
cl_shards_go_to(const struct cl_shards *m, uint16_t target)
{
	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++)
		if (s->goes_to != s->group &&
		    (target == CL_ANY_GROUP || s->goes_to == target))
			return true;
	return false;
}

const struct cl_object *
cl_transfer_next(const struct cl_catalog *c, const struct cl_placement *p,
    uint16_t target, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(c, CL_SHARDS, at)))
		if (o->u.shards.placement == p->id &&
		    cl_shards_go_to(&o->u.shards, target))
			break;
	return o;
}

bool *
cl_transfer_targets(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p)
{
	bool *targets = NEW_N(a, bool, p->n_slots + 1);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_transfer_next(c, p, CL_ANY_GROUP, &at)))
		for (uint32_t i = 0; i < o->u.shards.n; i++) {
			const struct cl_shard *s = &o->u.shards.list[i];

			if (s->goes_to != s->group && s->goes_to < p->n_slots)
				targets[s->goes_to] = true;
		}
	return targets;
}

void
cl_transfer_begin(struct cl_ddl *d, uint32_t placement, uint16_t source)
{
	struct cl_object o = *cl_ddl_find(d, CL_PLACEMENT, placement);
	struct cl_placement *p = &o.u.placement;

	ASSERT(!cl_transfer_in_progress(p) && source < p->n_slots);
	/* No table may have begun to leave the placement. */
	cl_ddl_require(d, CL_COUNTER, 0);
	p->adoptions.begun++;
	p->adoptions.table = 0;
	p->adoptions.source = source + 1u;
	cl_ddl_replace(d, &o);
}

/* Whether the table and its indexes were last changed before the intent. The
 * replicas check only the indexes that they know, and a backfill must not see a
 * shard change its group. */
static bool
is_older(const struct cl_catalog *c, const struct cl_object *t, cl_stamp intent)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(c, t->id, &at)))
		if (cl_find(c, CL_INDEX, x->id)->stamp > intent)
			return false;
	return t->stamp <= intent;
}

static bool
stays_on_nodes(const struct cl_placement *p, const struct cl_shards *m)
{
	for (const struct cl_shard *s = m->list; s < m->list + m->n; s++)
		if (s->goes_to != s->group &&
		    (s->group != cl_transfer_source(p) ||
			s->goes_to >= p->n_slots ||
			!cl_same_nodes(
			    &p->slots[s->group], &p->slots[s->goes_to])))
			return false;
	return true;
}

/* The intent wrote the placement and the lists, so their timestamps differ once
 * one of them has changed. */
bool
cl_transfer_is_valid(const struct cl_catalog *c, const struct cl_placement *p)
{
	cl_stamp intent = cl_find(c, CL_PLACEMENT, p->id)->stamp;
	const struct cl_object *o;
	bool any = false;
	size_t at = 0;

	if (!cl_transfer_in_progress(p) || cl_placement_moves(p))
		return false;
	while ((o = cl_transfer_next(c, p, CL_ANY_GROUP, &at))) {
		const struct cl_object *t = base_table(c, o->id);

		if (o->stamp != intent || !t || t->u.table.placement != p->id ||
		    !stays_on_nodes(p, &o->u.shards))
			return false;
		if ((!cl_transfer_allows_table(c, o->id) ||
			!is_older(c, t, intent)) &&
		    !mutate("transfer_ignores_ddl"))
			return false;
		any = true;
	}
	return any;
}

/* Makes the object's list writable. */
static struct cl_shard *
copy_list(struct arena *a, struct cl_object *o)
{
	struct cl_shard *list =
	    arena_dup(a, o->u.shards.list, o->u.shards.n * sizeof *list);

	o->u.shards.list = list;
	return list;
}

void
cl_transfer_end(struct arena *a, struct cl_ddl *d, const struct cl_catalog *c,
    uint32_t placement, bool arrives)
{
	struct cl_object po = *cl_find(c, CL_PLACEMENT, placement);
	struct cl_placement *p = &po.u.placement;
	struct cl_slot_map *groups =
	    arena_dup(a, p->slots, p->n_slots * sizeof *groups);
	const struct cl_object *stored;
	size_t at = 0;

	ASSERT(cl_transfer_in_progress(p));
	/* The checks of cl_transfer_is_valid must still hold. */
	if (arrives)
		cl_ddl_require(d, CL_COUNTER, 0);
	while ((stored = cl_transfer_next(c, p, CL_ANY_GROUP, &at))) {
		const struct cl_object *t = base_table(c, stored->id);
		struct cl_object o = *stored;
		struct cl_shard *list = copy_list(a, &o);

		for (struct cl_shard *s = list; s < list + o.u.shards.n; s++) {
			if (arrives && s->goes_to != s->group) {
				groups[s->group].sent = p->adoptions.begun;
				groups[s->goes_to].received =
				    p->adoptions.begun;
				if (s->target == s->group)
					s->target = s->goes_to;
				s->group = s->goes_to;
			}
			s->goes_to = s->group;
		}
		if (arrives && t)
			cl_ddl_require(d, CL_TABLE, t->id);
		cl_ddl_replace(d, &o);
	}
	p->slots = groups;
	p->adoptions.source = 0;
	cl_ddl_replace(d, &po);
}

/* ---- tables that change their placement ---- */

/* Iterates over the lists of a table and of its entry rows. */
static const struct cl_object *
next_list_of(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(c, CL_SHARDS, at))) {
		const struct cl_object *t = base_table(c, o->id);

		if (t && t->id == table)
			break;
	}
	return o;
}

bool
cl_shards_are_gathered(const struct cl_catalog *c, uint32_t table)
{
	static const struct cl_key_range all;
	const struct cl_object *o;
	size_t at = 0;

	while ((o = next_list_of(c, table, &at)))
		if (!cl_shards_cover(&o->u.shards, 0, all))
			return false;
	return true;
}

void
cl_shards_follow_table(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *stored;
	size_t at = 0;

	while ((stored = next_list_of(c, t->id, &at))) {
		struct cl_object o = *stored;
		struct cl_shard *list = copy_list(a, &o);

		/* A transfer of such a table cannot arrive. */
		for (uint32_t i = 0; i < o.u.shards.n; i++)
			list[i].goes_to = list[i].target = list[i].group;
		o.u.shards.placement = t->placement;
		cl_ddl_replace(d, &o);
	}
}
