#include "gateway/txn/temp_fields.h"

#include "sql/bind/user_type.h"

/* A column stores this field of this row type, at any depth. */
struct gw_temp_field {
	uint32_t table, column;
	uint32_t type, id, field_type;
};

/* The result has no columns unless the type is a row type or an array of one.
 */
static struct cl_table
shape_of(const struct cl_catalog *c, uint32_t type)
{
	const struct cl_object *o = sql_type_object(c, type);

	if (o && o->kind == CL_TYPE)
		return (struct cl_table){.columns = o->u.type.fields,
		    .n_columns = o->u.type.n_fields};
	return o && o->kind == CL_TABLE ? o->u.table : (struct cl_table){0};
}

static const struct cl_column *
live_column(const struct cl_table *t, uint32_t id)
{
	for (uint32_t i = 0; t && i < t->n_columns; i++)
		if (t->columns[i].id == id &&
		    sql_column_visible(&t->columns[i]))
			return &t->columns[i];
	return NULL;
}

static void
note_type(struct gw_temp_fields *f, struct arena *a, const struct cl_catalog *c,
    struct gw_temp_field x)
{
	const struct cl_table shape = shape_of(c, x.type);

	for (uint32_t i = 0; shape.n_columns && i < f->n; i++)
		if (f->items[i].table == x.table &&
		    f->items[i].column == x.column &&
		    f->items[i].type == x.type)
			return;
	for (uint32_t i = 0; i < shape.n_columns; i++) {
		if (!sql_column_visible(&shape.columns[i]))
			continue;
		x.id = shape.columns[i].id;
		x.field_type = shape.columns[i].type;
		f->items = arena_more(a, f->items, f->n, &f->cap, sizeof x);
		f->items[f->n++] = x;
	}
}

void
gw_temp_fields_update(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all)
{
	const struct cl_object *o;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < f->n; i++)
		if (live_column(cl_catalog_table(temp, f->items[i].table),
			f->items[i].column))
			f->items[kept++] = f->items[i];
	f->n = kept;
	for (size_t at = 0; (o = cl_each(temp, CL_TABLE, &at));)
		for (uint32_t i = 0; i < o->u.table.n_columns; i++)
			note_type(f, a, all,
			    (struct gw_temp_field){o->id,
				o->u.table.columns[i].id,
				.type = o->u.table.columns[i].type});
	for (uint32_t i = kept; i < f->n; i++) {
		struct gw_temp_field nested = f->items[i];

		nested.type = nested.field_type;
		note_type(f, a, all, nested);
	}
}

static struct err *
check_field(
    struct arena *a, const struct cl_catalog *c, const struct gw_temp_field *x)
{
	const struct cl_table *t = cl_catalog_table(c, x->table);
	const struct cl_table shape = shape_of(c, x->type);
	const struct cl_column *column = live_column(t, x->column);
	const struct cl_column *field = live_column(&shape, x->id);

	if (!column || (field && field->type == x->field_type))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "another session has changed the type of column "
			    "\"%.*s\" of temporary table \"%.*s\"",
			    STR_FMT(column->name), STR_FMT(t->name)),
	    "Drop the column or the table.");
}

struct err *
gw_temp_fields_check(const struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *c, const struct sql_need *needs)
{
	for (uint32_t i = 0; i < f->n; i++)
		for (const struct sql_need *n = needs; n; n = n->next)
			if (n->kind == CL_TABLE && n->id == f->items[i].table)
				TRY(check_field(a, c, &f->items[i]));
	return NULL;
}
