/* Decides whether foreign key actions have to alternate with AFTER triggers.
 * That costs a search for each parent row, so actions stay in batches unless a
 * trigger could tell (doc/internals/foreign-keys.md). */
#include "base/map.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/constraint/deferred_trigger.h"
#include "sql/partition/tree.h"
#include "sql/routine/effects.h"
#include "sql/trigger/trigger_int.h"

/* The tables that actions may reach, and the partitioned tables above them. */
struct reach {
	struct arena *arena;
	const struct sql_env *env;
	struct map *ids;
	const struct cl_table **tables;
	uint32_t n, cap;
};

static void
add_children(struct reach *r, uint32_t parent)
{
	const struct cl_catalog *c = r->env->catalog;
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_to_rows(c, parent, &at));) {
		const struct cl_table *t = cl_catalog_table(c, f->table);

		for (; t && !map_get(r->ids, MAP_KEY(&t->id));
		     t = sql_part_parent(c, t)) {
			map_put(r->ids, MAP_KEY(&t->id), r);
			r->tables = arena_more(r->arena, r->tables, r->n,
			    &r->cap, sizeof(const struct cl_table *));
			r->tables[r->n++] = t;
		}
	}
}

static bool
observes(const struct reach *r, const struct cl_trigger *t, bool of_child)
{
	if (t->type & CL_TRIGGER_BEFORE)
		return of_child &&
		       !sql_trigger_is_simple(r->arena, r->env, t,
			   t->type & CL_TRIGGER_UPDATE ? CL_TRIGGER_UPDATE
						       : CL_TRIGGER_DELETE);
	/* The order decides how often these fire, and with which rows. */
	if (of_child && (!(t->type & CL_TRIGGER_ROW) || t->old_table.len ||
			    t->new_table.len))
		return true;
	return !sql_trigger_waits(r->env, t) &&
	       sql_routine_uses(r->arena, r->env, t->routine, r->ids);
}

static bool
any_observes(
    const struct reach *r, uint32_t relation, uint32_t events, bool of_child)
{
	const struct cl_trigger *t;

	for (size_t at = 0;
	     (t = cl_trigger_each(r->env->catalog, relation, &at));)
		if (t->type & events && observes(r, t, of_child))
			return true;
	return false;
}

bool
sql_triggers_observe_actions(
    struct sql_exec *x, const uint32_t *parents, uint32_t n)
{
	struct reach r = {.arena = arena_new(x->arena, "reach"), .env = x->env};
	const struct sql_event *e = x->firing ? x->firing->events : NULL;
	bool found = false;

	r.ids = map_new(r.arena);
	for (uint32_t i = 0; i < n; i++)
		add_children(&r, parents[i]);
	for (uint32_t i = 0; i < r.n; i++)
		add_children(&r, r.tables[i]->id);
	for (; e && !found; e = e->next)
		found = any_observes(&r, e->relation, e->event, false);
	for (uint32_t i = 0; i < r.n && !found; i++)
		found = any_observes(&r, cl_table_oid(r.tables[i]),
		    CL_TRIGGER_UPDATE | CL_TRIGGER_DELETE, true);
	x->cascaded = found ? NULL : r.ids;
	if (found)
		arena_free(r.arena);
	return found;
}
