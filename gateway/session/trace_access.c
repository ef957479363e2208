#include "gateway/session/trace_access.h"

#include "cluster/hierarchy.h"
#include "cluster/roles.h"
#include "gateway/kv/trace.h"
#include "gateway/schema/bound_access.h"
#include "gateway/session/identity.h"
#include "gateway/session/session_int.h"
#include "sql/access/need.h"
#include "sql/plan/conceal.h"

/* Whether a change can reach unreadable rows through foreign keys. `changed`
 * has the ids of the changed tables, and gains those that refer to them. */
static bool
reaches_hidden_rows(const struct sql_env *env, struct map *changed)
{
	const struct cl_object *o;

	for (size_t known = 0; known < map_count(changed);) {
		known = map_count(changed);
		for (size_t at = 0;
		     (o = cl_each(env->catalog, CL_FOREIGN, &at));) {
			const struct cl_foreign *k = &o->u.foreign;

			if (!map_get(changed, MAP_KEY(&k->parent)))
				continue;
			if (!sql_may_see(env, k->table, NULL, 0))
				return true;
			map_put(changed, MAP_KEY(&k->table), changed);
		}
	}
	return false;
}

/* Partitions and indexes have bounds of their own. */
static bool
hides_any_bounds(struct gw_bound_access *x, const struct cl_table *root)
{
	uint32_t n;
	const struct cl_table **all =
	    cl_descendants(x->arena, x->catalog, root, &n);
	const struct cl_index *index;

	for (uint32_t i = 0; i < n; i++) {
		if (gw_hides_bounds(x, all[i]))
			return true;
		for (size_t at = 0;
		     (index = cl_index_each(x->catalog, all[i]->id, &at));)
			if (index->entries &&
			    gw_hides_bounds(x, index->entries))
				return true;
	}
	return false;
}

static enum gw_trace_limit
limit_for(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	struct gw_bound_access bounds = {a, env->catalog, env->role, NULL};
	enum gw_trace_limit limit = GW_TRACE_ALL;
	struct map *changed = map_new(a);

	if (sql_reads_hidden_data(a, env, needs) ||
	    sql_needs_check(a, env, needs))
		return GW_TRACE_NOTHING;
	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_table *t =
		    n->kind == CL_TABLE ? cl_catalog_table(env->catalog, n->id)
					: NULL;

		if (t && n->privileges & (CL_UPDATE | CL_DELETE))
			map_put(changed, MAP_KEY(&t->id), changed);
		if (t && hides_any_bounds(&bounds, t))
			limit = GW_TRACE_NO_PLACES;
	}
	return reaches_hidden_rows(env, changed) ? GW_TRACE_NOTHING : limit;
}

void
gw_trace_authorize(struct gw_portal *p, const struct sql_need *needs)
{
	struct sql_env env;
	struct arena *a;

	if (!p->stmt.trace || !needs)
		return;
	env = (struct sql_env){.catalog = p->plan->catalog,
	    .role = gw_identity_caller(p->session)};
	if (cl_role_is_superuser(env.catalog, env.role))
		return;
	a = arena_new(p->arena, "trace access");
	gw_trace_restrict(p->stmt.trace, limit_for(a, &env, needs));
	arena_free(a);
}
