/* The dependencies on one column or on the key of a table. The catalog does not
 * record them for stored SQL, so that is bound again. */
#include "gateway/schema/depend.h"
#include "sql/bind/stored.h"

#include "base/map.h"
#include "sql/bind/column_use.h"
#include "sql/bind/view.h"
#include "sql/define/column_expr.h"
#include "sql/print/print.h"
#include "sql/rewrite/policy.h"

struct search {
	struct arena *arena;
	struct sql_env env;
	const struct cl_object *table;
	uint32_t position, id; /* of the column */
	struct gw_dependencies found;
};

static void
add(struct search *x, const struct cl_object *o, enum cl_subobject part,
    uint32_t index, bool owned)
{
	struct gw_dependencies *l = &x->found;

	l->items =
	    arena_more(x->arena, l->items, l->n, &l->cap, sizeof *l->items);
	l->items[l->n++] = (struct gw_dependency){.object = o,
	    .part = part,
	    .index = index,
	    .on = x->table,
	    .on_column = x->id,
	    .owned = owned};
}

bool
gw_as_view(struct arena *a, const struct cl_object *o, struct cl_view *out)
{
	if (o->kind != CL_VIEW && !gw_is_matview(o))
		return false;
	*out = o->kind == CL_VIEW ? o->u.view
				  : sql_matview_as_view(a, &o->u.table);
	return true;
}

bool
gw_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_object *o, uint32_t table, uint32_t column)
{
	struct cl_view v;

	if (o->kind == CL_POLICY)
		return sql_policy_reads_column(
		    a, env, &o->u.policy, table, column);
	if (o->kind == CL_ROUTINE)
		return sql_body_reads_column(
		    a, env, &o->u.routine, table, column);
	return gw_as_view(a, o, &v) &&
	       sql_view_reads_column(a, env, &v, table, column);
}

uint32_t
gw_grouping_keys(struct arena *a, const struct sql_env *env,
    const struct cl_object *o, uint32_t **tables)
{
	const struct sql_print how = {a, env, false};
	struct cl_view v;
	uint32_t n;

	if (!gw_as_view(a, o, &v) ||
	    !sql_text_names(a, v.definition.text, STR("group")) ||
	    sql_view_keys(&how, &v, tables, &n))
		return 0;
	return n;
}

static void
add_own_parts(struct search *x)
{
	const struct cl_table *t = &x->table->u.table;

	for (uint32_t i = 0; i < t->n_checks; i++)
		if (sql_check_reads_column(
			x->arena, &x->env, t, &t->checks[i], x->position))
			add(x, x->table, CL_SUB_CHECK, i, true);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_generated_reads(
			x->arena, &t->columns[i], t->columns[x->position].name))
			add(x, x->table, CL_SUB_COLUMN, i, false);
}

/* An exclusion constraint is dropped silently only with a column that it lists,
 * and not with one that its expressions or its predicate read. */
static bool
needs_cascade(const struct cl_object *o, uint32_t column)
{
	const struct cl_index *index = &o->u.index;

	if (o->kind != CL_INDEX || !index->exclusion)
		return false;
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (index->columns[i].column == column)
			return false;
	for (uint32_t i = 0; i < index->n_include; i++)
		if (index->include[i] == column)
			return false;
	return true;
}

struct gw_dependencies
gw_column_users(struct arena *a, const struct sql_env *env,
    const struct cl_object *table, uint32_t position)
{
	struct search x = {.arena = a,
	    .env = *env,
	    .table = table,
	    .position = position,
	    .id = table->u.table.columns[position].id};
	struct gw_dependencies all = gw_dependents(a, env->catalog, table);
	struct map *bound = map_new(a);

	x.env.role = 0;
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_object *o = all.items[i].object;
		/* DROP reports the partitioned table's trigger in its place. */
		bool clone =
		    o->kind == CL_TRIGGER && o->u.trigger.inherited_from;

		if (all.items[i].on_column == x.id)
			add(&x, o, CL_SUB_WHOLE, 0,
			    clone || (all.items[i].owned &&
					 !needs_cascade(o, x.id)));
		else if (!map_get(bound, MAP_KEY(&o->id)) &&
			 gw_reads_column(a, &x.env, o, table->id, x.id))
			add(&x, o, CL_SUB_WHOLE, 0, false);
		map_put(bound, MAP_KEY(&o->id), bound);
	}
	add_own_parts(&x);
	return x.found;
}
