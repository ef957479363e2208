#include "gateway/commands/table/alter_layouts.h"

#include "cluster/catalog_kind.h"
#include "cluster/definition.h"
#include "cluster/entry_table.h"
#include "cluster/publication.h"
#include "expr/record/layout.h"
#include "expr/record/stored.h"
#include "gateway/worker/worker.h"
#include "sql/bind/check.h"
#include "sql/bind/user_type.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"
#include "sql/sql.h"

static struct cl_table
fields_of(const struct cl_object *o)
{
	struct cl_table t = {0};

	t.columns = cl_object_columns(o, &t.n_columns);
	return t;
}

static bool
drops_field(const struct gw_field_change *x)
{
	const struct cl_table was = fields_of(x->type);

	for (uint32_t i = 0; i < was.n_columns; i++) {
		const struct cl_column *is =
		    cl_table_column_id(x->after, was.columns[i].id);

		if (sql_column_visible(&was.columns[i]) &&
		    (!is || !sql_column_visible(is)))
			return true;
	}
	return false;
}

static bool
uses_whole_records(struct arena *a, struct str tree)
{
	struct expr *e;

	return tree.len && (ex_decode(a, tree, &e) || ex_uses_whole_records(e));
}

/* A tree names a field by its position, which only a drop changes. */
static bool
changes_keys(
    const struct gw_field_change *x, const struct cl_index *def, uint32_t id)
{
	if (cl_ids_have(def->include, def->n_include, id))
		return true;
	if (!cl_index_reads(def, id))
		return false;
	if (sql_index_is_computed(def))
		return true;
	for (uint32_t i = 0; i < def->n_columns; i++)
		if (def->columns[i].column == id ||
		    uses_whole_records(x->ch->own, def->columns[i].expr))
			return true;
	return drops_field(x) || uses_whole_records(x->ch->own, def->where);
}

static bool
is_in_partition_key(
    const struct gw_change *ch, const struct cl_table *t, struct str column)
{
	for (; t; t = t->partitioning.parent
			  ? cl_table_by_oid(ch->catalog, t->partitioning.parent)
			  : NULL)
		if (sql_part_key_reads(ch->own, t, arena_cstr(ch->own, column)))
			return true;
	return false;
}

static bool
may_break_check(const struct gw_field_change *x, const struct cl_table *t,
    const struct cl_column *c)
{
	struct arena *a = x->ch->own;
	const struct cl_object *o;
	struct expr *e;

	for (uint32_t oid = c->domain;
	     (o = sql_type_object(x->ch->catalog, oid));
	     oid = o->u.type.base.domain)
		if (o->u.type.n_checks)
			return true;
	for (const struct cl_check *k = t->checks; k < t->checks + t->n_checks;
	     k++)
		if (k->validated &&
		    sql_text_names(a, k->condition.text, c->name) &&
		    (sql_check_bind(a, x->env, t, k, &e) ||
			ex_uses_whole_records(e)))
			return true;
	return false;
}

bool
gw_layouts_suffice(const struct gw_field_change *x, const struct cl_table *t,
    const struct cl_column *c)
{
	const struct cl_catalog *all = x->ch->catalog;
	const struct cl_statistics *statistics;
	const struct cl_entry_table *entries;
	const struct cl_index *index;

	if (!gw_has_level(x->ch->stmt, CL_FEATURE_STORED_LAYOUTS) ||
	    !cl_definitions_are_bound(all, x->type) ||
	    (x->type->kind == CL_TABLE && x->type->u.table.open) ||
	    cl_id_is_temp(t->id) || t->series.window_us ||
	    cl_table_in_key(t, c->id) ||
	    is_in_partition_key(x->ch, t, c->name) || may_break_check(x, t, c))
		return false;
	for (size_t at = 0; (index = cl_index_each(all, t->id, &at));)
		if (changes_keys(x, index, c->id))
			return false;
	for (size_t at = 0; (entries = cl_entry_table_each(all, t->id, &at));)
		if (changes_keys(x, &entries->def, c->id))
			return false;
	for (size_t at = 0; (statistics = cl_statistics_each(all, t->id, &at));)
		if (statistics->keys.n_inputs &&
		    changes_keys(x, &statistics->keys, c->id))
			return false;
	return true;
}

/* The row types in the values of a column, at any depth. */
struct row_types {
	uint32_t *oids;
	uint32_t n, cap;
};

static void
add_row_type(struct row_types *all, struct arena *a, uint32_t type)
{
	type &= ~EX_USER_ARRAY;
	if (!ex_may_hold_records(type) || cl_ids_have(all->oids, all->n, type))
		return;
	all->oids = arena_more(a, all->oids, all->n, &all->cap, sizeof type);
	all->oids[all->n++] = type;
}

static struct row_types
row_types_in(const struct gw_change *ch, uint32_t type)
{
	struct row_types all = {0};

	add_row_type(&all, ch->own, type);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_object *o =
		    sql_type_object(ch->catalog, all.oids[i]);
		const struct cl_table t =
		    o ? fields_of(o) : (struct cl_table){0};

		for (uint32_t k = 0; k < t.n_columns; k++)
			if (sql_column_visible(&t.columns[k]))
				add_row_type(&all, ch->own, t.columns[k].type);
	}
	return all;
}

/* The layout of a type that the column no longer stores misses that type's
 * changes, so it must go before a new field can bring the type back. */
void
gw_layouts_update(
    const struct gw_field_change *x, uint32_t table, uint32_t column)
{
	struct gw_change *ch = x->ch;
	struct cl_object o = *cl_ddl_find(ch->ddl, CL_TABLE, table);
	struct cl_table *t = &o.u.table;
	struct cl_column *columns =
	    arena_dup(ch->own, t->columns, t->n_columns * sizeof *columns);
	struct cl_column *c =
	    &columns[cl_table_column_id(t, column) - t->columns];
	const struct row_types kept = row_types_in(ch, c->type);
	const struct cl_table was = fields_of(x->type);

	if (was.n_columns == x->after->n_columns && !drops_field(x))
		return;
	c->layouts = ex_layouts_change(ch->own, c->layouts,
	    sql_type_oid(x->type), &was, x->after, kept.oids, kept.n);
	t->columns = columns;
	cl_ddl_replace(ch->ddl, &o);
}
