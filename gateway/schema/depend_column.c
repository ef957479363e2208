/* The dependencies on one column of a table. */
#include "gateway/schema/depend.h"

#include "base/map.h"
#include "cluster/oid.h"
#include "sql/bind/column_use.h"
#include "sql/bind/view.h"
#include "sql/define/column_expr.h"
#include "sql/print/print.h"
#include "sql/rewrite/policy.h"
#include "sql/routine/trigger_bind.h"

struct search {
	struct arena *arena;
	struct sql_env env;
	const struct cl_object *table;
	uint32_t position, id; /* of the column */
	struct gw_dependencies found;
};

static void
add(struct search *x, const struct cl_object *o, enum gw_part part,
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

static bool
among(const uint32_t *ids, uint32_t n, uint32_t id)
{
	for (uint32_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

static bool
index_uses(const struct cl_index *index, uint32_t column)
{
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (index->columns[i].column == column)
			return true;
	return among(index->inputs, index->n_inputs, column) ||
	       among(index->include, index->n_include, column);
}

static bool
trigger_uses(const struct cl_trigger *t, uint32_t column)
{
	const struct cl_reference *read =
	    t->when ? sql_when_columns(t->when) : NULL;

	for (uint32_t i = 0; read && i < read->n_columns; i++)
		if (read->columns[i].id == column)
			return true;
	return among(t->columns, t->n_columns, column);
}

/* `o` depends on the table as a whole. */
static void
add_if_user(struct search *x, const struct cl_object *o)
{
	const struct cl_foreign *f = &o->u.foreign;
	uint32_t table = x->table->id;
	struct cl_view view;

	switch (o->kind) {
	case CL_SEQUENCE:
		if (o->u.sequence.column == x->id)
			add(x, o, GW_WHOLE, 0, true);
		break;
	case CL_INDEX:
		if (o->u.index.table == table && index_uses(&o->u.index, x->id))
			add(x, o, GW_WHOLE, 0, true);
		break;
	case CL_FOREIGN:
		if (f->table == table && among(f->columns, f->n_columns, x->id))
			add(x, o, GW_WHOLE, 0, true);
		else if (f->parent == table &&
			 among(f->refs, f->n_columns, x->id))
			add(x, o, GW_WHOLE, 0, false);
		break;
	case CL_TRIGGER:
		if (o->u.trigger.relation == cl_object_oid(x->table) &&
		    trigger_uses(&o->u.trigger, x->id))
			add(x, o, GW_WHOLE, 0, o->u.trigger.inherited_from);
		break;
	case CL_POLICY:
		if (sql_policy_reads_column(
			x->arena, &x->env, &o->u.policy, table, x->id))
			add(x, o, GW_WHOLE, 0, false);
		break;
	case CL_VIEW:
		if (sql_view_reads_column(
			x->arena, &x->env, &o->u.view, table, x->id))
			add(x, o, GW_WHOLE, 0, false);
		break;
	case CL_TABLE:
		if (!o->u.table.query)
			break;
		view = sql_matview_as_view(x->arena, &o->u.table);
		if (sql_view_reads_column(
			x->arena, &x->env, &view, table, x->id))
			add(x, o, GW_WHOLE, 0, false);
		break;
	case CL_ROUTINE:
		if (sql_body_reads_column(
			x->arena, &x->env, &o->u.routine, table, x->id))
			add(x, o, GW_WHOLE, 0, false);
		break;
	default:
		break;
	}
}

static void
add_own_parts(struct search *x)
{
	const struct cl_table *t = &x->table->u.table;

	for (uint32_t i = 0; i < t->n_checks; i++)
		if (sql_check_reads_column(
			x->arena, &x->env, t, &t->checks[i], x->position))
			add(x, x->table, GW_CHECK, i, true);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_generated_reads(
			x->arena, &t->columns[i], t->columns[x->position].name))
			add(x, x->table, GW_COLUMN, i, false);
}

struct gw_dependencies
gw_column_users(struct arena *a, const struct gw_dependencies *all,
    const struct sql_env *env, const struct cl_object *table, uint32_t position)
{
	struct search x = {.arena = a,
	    .env = *env,
	    .table = table,
	    .position = position,
	    .id = table->u.table.columns[position].id};
	struct map *seen = map_new(a);

	x.env.role = 0;
	for (uint32_t i = gw_dependencies_on(all, table->id);
	     i < all->n && all->items[i].on->id == table->id; i++) {
		const struct cl_object *o = all->items[i].object;

		if (map_get(seen, MAP_KEY(&o->id)))
			continue;
		map_put(seen, MAP_KEY(&o->id), seen);
		add_if_user(&x, o);
	}
	add_own_parts(&x);
	return x.found;
}
