#include "gateway/schema/bound_access.h"

#include "base/map.h"
#include "cluster/family.h"
#include "cluster/roles.h"
#include "cluster/shards.h"
#include "sql/access/need.h"

static bool
may_read(const struct gw_bound_access *x, const struct cl_table *t)
{
	return cl_may(x->catalog, x->role, CL_TABLE, t->id, CL_SELECT) &&
	       cl_may(x->catalog, x->role, CL_SCHEMA, t->schema, CL_USAGE) &&
	       !sql_row_security_active(x->catalog, x->role, t);
}

/* With REFERENCES, a role could let any of its tables join a family, and keep
 * the bounds after dropping the foreign key. */
static void
find_closed(struct gw_bound_access *x)
{
	const struct sql_env env = {.catalog = x->catalog, .role = x->role};
	struct arena *scratch = arena_new(x->arena, "bound access");
	const struct cl_object *o;

	x->closed = map_new(x->arena);
	for (size_t at = 0; (o = cl_each(x->catalog, CL_TABLE, &at));) {
		const struct cl_table *t = &o->u.table, *root;

		if (!t->ordered || !cl_table_has_key(t) || may_read(x, t))
			continue;
		root = cl_family_root(x->catalog, t);
		if (root)
			map_put(x->closed, MAP_KEY(&root->id), x);
		if (!sql_require_columns(
			scratch, &env, t->id, t->pkey, 1, CL_REFERENCES))
			map_put(x->closed, MAP_KEY(&t->database), x);
		arena_reset(scratch);
	}
	arena_free(scratch);
}

bool
gw_hides_bounds(struct gw_bound_access *x, const struct cl_table *t)
{
	const struct cl_shards *shards = cl_shards_of(x->catalog, t->id);
	const struct cl_table *root;

	if (!x->role || !t->ordered || !shards || shards->n < 2)
		return false;
	root = cl_family_root(x->catalog, t);
	if (t->index)
		t = cl_catalog_table(x->catalog, t->index->table);
	if (!t || !may_read(x, t) ||
	    !cl_role_has_privileges_in(
		x->catalog, t->database, x->role, t->owner))
		return true;
	if (!x->closed)
		find_closed(x);
	return map_get(x->closed, MAP_KEY(&t->database)) ||
	       (root && map_get(x->closed, MAP_KEY(&root->id)));
}
