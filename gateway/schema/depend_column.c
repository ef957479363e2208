/* The dependencies on one column or on the key of a table. The catalog does not
 * record them for stored SQL, so that is bound again. */
#include "gateway/schema/depend.h"
#include "sql/bind/stored.h"

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/publication.h"
#include "sql/bind/view.h"
#include "sql/define/definition.h"
#include "sql/partition/tree.h"
#include "sql/print/print.h"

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
    const struct cl_object *o, const struct cl_object *of, uint32_t position)
{
	const struct cl_definition *d = cl_definitions(a, o);

	while (d && !sql_definition_uses(a, env, d, of)[position])
		d = d->next;
	return d != NULL;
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

/* A generation expression takes its column with it. A table's own partition
 * key is left to the caller. */
static void
add_definitions(struct search *x, const struct cl_object *o)
{
	bool own = o == x->table;

	for (const struct cl_definition *d = cl_definitions(x->arena, o); d;
	     d = d->next) {
		bool generated =
		    d->part == CL_SUB_DEFAULT && d->kind == CL_DEF_ROW;

		if ((!own || d->part != CL_SUB_WHOLE) &&
		    sql_definition_uses(
			x->arena, &x->env, d, x->table)[x->position])
			add(x, o, generated ? CL_SUB_COLUMN : d->part, d->index,
			    own && d->part == CL_SUB_CHECK);
	}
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
	return !cl_ids_have(index->include, index->n_include, column);
}

/* The tree of an index lacks a column that only an unused argument or branch
 * of its text reads. */
static void
add_unread_inputs(struct search *x)
{
	const struct cl_catalog *c = x->env.catalog;
	const struct cl_index *index;

	for (size_t at = 0; (index = cl_index_each(c, x->table->id, &at));) {
		const struct cl_object *o = cl_find(c, CL_INDEX, index->id);

		if (!cl_ids_have(index->inputs, index->n_inputs, x->id) &&
		    gw_reads_column(
			x->arena, &x->env, o, x->table, x->position))
			add(x, o, CL_SUB_WHOLE, 0, true);
	}
}

static uint32_t
partition_root(const struct cl_catalog *c, const struct cl_table *t)
{
	for (const struct cl_table *above; (above = sql_part_parent(c, t));)
		t = above;
	return t->id;
}

bool
gw_foreign_loses_column(const struct cl_catalog *c, const struct cl_foreign *f,
    const struct cl_table *t, struct str column)
{
	const struct cl_table *child = cl_catalog_table(c, f->table);
	const struct cl_column *own = cl_table_column(child, column);

	return own && cl_ids_have(f->columns, f->n_columns, own->id) &&
	       partition_root(c, child) == partition_root(c, t);
}

struct gw_dependencies
gw_column_users(struct arena *a, const struct sql_env *env,
    const struct cl_object *table, uint32_t position)
{
	struct search x = {.arena = a,
	    .env = *env,
	    .table = table,
	    .position = position,
	    .id = cl_object_columns(table, &(uint32_t){0})[position].id};
	struct gw_dependencies all = gw_dependents(a, env->catalog, table);
	struct map *bound = map_new(a);

	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_object *o = all.items[i].object;
		/* DROP reports the partitioned table's trigger in its place. */
		bool clone =
		    o->kind == CL_TRIGGER && o->u.trigger.inherited_from;
		bool loses =
		    o->kind == CL_FOREIGN &&
		    gw_foreign_loses_column(env->catalog, &o->u.foreign,
			&table->u.table, table->u.table.columns[position].name);

		if (all.items[i].on_column == x.id)
			add(&x, o, CL_SUB_WHOLE, 0,
			    clone || loses ||
				(all.items[i].owned &&
				    !needs_cascade(o, x.id)));
		if ((!all.items[i].in_sql && o->kind != CL_ROUTINE &&
			o->kind != CL_VIEW) ||
		    map_get(bound, MAP_KEY(&o->id)))
			continue;
		map_put(bound, MAP_KEY(&o->id), bound);
		add_definitions(&x, o);
	}
	add_unread_inputs(&x);
	add_definitions(&x, table);
	return x.found;
}
