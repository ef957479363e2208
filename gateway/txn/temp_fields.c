#include "gateway/txn/temp_fields.h"

#include "base/fiber.h"
#include "cluster/entry_table.h"
#include "cluster/system_column.h"
#include "expr/record/record.h"
#include "expr/table.h"
#include "gateway/txn/temp.h"
#include "sql/bind/user_type.h"
#include "sql/partition/tree.h"

#define ROWS_PER_TURN 256u

/* A column stores this field of this row type, at any depth. */
struct gw_temp_field {
	uint32_t table, column;
	uint32_t type, id, field_type;
	bool added; /* to the type later, so that older rows lack it */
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

/* A type gains fields only at its end, and with higher ids. */
static void
note_type(struct gw_temp_fields *f, struct arena *a, const struct cl_catalog *c,
    struct gw_temp_field x)
{
	const struct cl_table shape = shape_of(c, x.type);
	uint32_t last = 0;

	for (uint32_t i = 0; shape.n_columns && i < f->n; i++)
		if (f->items[i].table == x.table &&
		    f->items[i].column == x.column &&
		    ex_user_type_id(f->items[i].type) ==
			ex_user_type_id(x.type) &&
		    f->items[i].id > last)
			last = f->items[i].id;
	x.added = last > 0;
	for (uint32_t i = 0; i < shape.n_columns; i++) {
		if (!sql_column_visible(&shape.columns[i]) ||
		    (x.added && shape.columns[i].id <= last))
			continue;
		x.id = shape.columns[i].id;
		x.field_type = shape.columns[i].type;
		f->items = arena_more(a, f->items, f->n, &f->cap, sizeof x);
		f->items[f->n++] = x;
	}
}

/* Also notes the types of fields, at any depth. */
static void
note_column(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_column *column)
{
	note_type(f, a, c,
	    (struct gw_temp_field){t->id, column->id, .type = column->type});
	for (uint32_t i = 0; i < f->n; i++) {
		struct gw_temp_field nested = f->items[i];

		if (nested.table != t->id || nested.column != column->id)
			continue;
		nested.type = nested.field_type;
		note_type(f, a, c, nested);
	}
}

void
gw_temp_fields_note(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(temp, CL_TABLE, &at));)
		for (uint32_t i = 0; i < o->u.table.n_columns; i++)
			note_column(
			    f, a, all, &o->u.table, &o->u.table.columns[i]);
}

void
gw_temp_fields_update(struct gw_temp_fields *f, struct arena *a,
    const struct cl_catalog *temp, const struct cl_catalog *all)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < f->n; i++)
		if (live_column(cl_catalog_table(temp, f->items[i].table),
			f->items[i].column))
			f->items[kept++] = f->items[i];
	f->n = kept;
	gw_temp_fields_note(f, a, temp, all);
}

/* ---- following a change ---- */

/* One column of a temporary table, and the catalog that it is to follow. */
struct following {
	const struct gw_temp_fields *fields;
	const struct cl_catalog *catalog;
	const struct cl_table *table;
	const struct cl_column *column;
};

static bool
is_of(const struct following *x, const struct gw_temp_field *f)
{
	return f->table == x->table->id && f->column == x->column->id;
}

static const struct cl_column *
field_now(const struct cl_catalog *c, const struct gw_temp_field *f)
{
	const struct cl_table shape = shape_of(c, f->type);

	return live_column(&shape, f->id);
}

static uint32_t
count_fields(const struct cl_table *shape)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < shape->n_columns; i++)
		n += sql_column_visible(&shape->columns[i]);
	return n;
}

static bool
is_of_type(
    const struct following *x, const struct gw_temp_field *f, uint32_t type)
{
	return is_of(x, f) && ex_user_type_id(f->type) == ex_user_type_id(type);
}

/* Values after the noted ones are of fields that the type has gained since. */
static void
refit_ev(const void *arg, struct arena *a, uint32_t type, struct val **fields,
    uint32_t *n)
{
	const struct following *x = arg;
	const struct cl_table shape = shape_of(x->catalog, type);
	struct val *old = *fields;
	uint32_t position = 0, kept = 0;

	for (uint32_t i = 0; i < x->fields->n && position < *n; i++) {
		if (!is_of_type(x, &x->fields->items[i], type))
			continue;
		if (live_column(&shape, x->fields->items[i].id))
			old[kept++] = old[position];
		position++;
	}
	while (position < *n)
		old[kept++] = old[position++];
	*fields = NEW_N(a, struct val, shape.n_columns + 1);
	*n = 0;
	for (uint32_t i = 0; i < shape.n_columns; i++)
		if (sql_column_visible(&shape.columns[i])) {
			(*fields)[*n] = *n < kept
					    ? old[*n]
					    : val_null(shape.columns[i].type);
			++*n;
		}
}

static struct err *
rewrite_row(const struct following *x, struct gw_temp *temp, struct arena *a,
    const struct gw_temp_row *row)
{
	const struct cl_table *t = x->table;
	struct val *vals = NEW_N(a, struct val, t->n_columns);
	struct buf value;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].flags & CL_COL_DROPPED)
			vals[i] = val_null(t->columns[i].type);
		else
			TRY(ex_table_read(a, t, row->key, row->value,
			    &t->columns[i].id, 1, &vals[i]));
	TRY(ex_records_edit(a, refit_ev, x, &vals[x->column - t->columns]));
	buf_init(&value, a);
	TRY(ex_table_row(a, t, vals, SIZE_MAX, &value));
	return gw_temp_put(temp, t->id, row->key,
	    cl_row_with_revision(a, buf_view(&value), cl_row_xmin(row->value),
		cl_row_revision(row->value)));
}

/* Returns false, and changes nothing, if the session lacks the memory. */
static bool
rewrite_rows(const struct following *x, struct gw_temp *temp, struct arena *a,
    struct world *w)
{
	struct gw_temp_cursor rows = gw_temp_cursor(temp, x->table->id);
	struct gw_temp_mark before = gw_temp_mark(temp);
	struct gw_temp_row row;

	for (uint32_t n = 1; gw_temp_next(&rows, &row); n++) {
		arena_reset(a);
		if (rewrite_row(x, temp, a, &row)) {
			gw_temp_cut(temp, &before);
			return false;
		}
		if (n % ROWS_PER_TURN == 0)
			fiber_yield(w);
	}
	return true;
}

/* Rows that differed only in a dropped field would have the same key. */
static bool
is_in_a_key(const struct following *x, struct arena *a)
{
	const struct cl_table *t = x->table;
	const struct cl_index *index;

	for (size_t at = 0; (index = cl_index_each(x->catalog, t->id, &at));)
		if (cl_index_reads(index, x->column->id))
			return true;
	return cl_table_in_key(t, x->column->id) ||
	       sql_part_key_reads(a, t, arena_cstr(a, x->column->name));
}

/* Whether the type of f has more fields than the oldest rows. */
static bool
has_grown(const struct following *x, const struct gw_temp_field *f)
{
	const struct cl_table shape = shape_of(x->catalog, f->type);
	uint32_t noted = 0;

	for (uint32_t i = 0; i < x->fields->n; i++)
		noted += is_of_type(x, &x->fields->items[i], f->type) &&
			 !x->fields->items[i].added;
	return count_fields(&shape) > noted;
}

/* Returns whether the column's values can now be read with the catalog. A
 * record that lacks only the last fields can. */
static bool
follow_column(const struct following *x, struct gw_temp *temp, struct arena *a,
    struct world *w)
{
	bool lost = false, grown = false;
	uint32_t type = 0;

	for (uint32_t i = 0; i < x->fields->n; i++) {
		const struct gw_temp_field *f = &x->fields->items[i];
		const struct cl_column *now;

		if (!is_of(x, f))
			continue;
		now = field_now(x->catalog, f);
		if (now && now->type != f->field_type)
			return false;
		lost |= !now;
		grown |= f->type != type && has_grown(x, f);
		type = f->type;
	}
	if ((lost || grown) && sql_type_object(x->catalog, x->column->type) &&
	    !is_in_a_key(x, a) && rewrite_rows(x, temp, a, w))
		return true;
	return !lost;
}

static void
forget_column(struct gw_temp_fields *f, const struct following *x)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < f->n; i++)
		if (!is_of(x, &f->items[i]))
			f->items[kept++] = f->items[i];
	f->n = kept;
}

void
gw_temp_fields_follow(struct gw_temp *t, struct arena *a, struct world *w,
    const struct cl_catalog *all)
{
	struct gw_temp_fields *f = gw_temp_fields(t);
	struct arena *scratch = arena_new(a, "fields");
	struct arena *row = arena_new(scratch, "row");
	const struct gw_temp_field *noted =
	    arena_dup(scratch, f->items, f->n * sizeof *noted);
	struct following x = {.fields = f, .catalog = all};

	for (uint32_t i = 0, n = f->n; i < n; i++) {
		if (x.column && is_of(&x, &noted[i]))
			continue;
		x.table = cl_catalog_table(all, noted[i].table);
		x.column = live_column(x.table, noted[i].column);
		if (!x.column || !follow_column(&x, t, row, w))
			continue;
		forget_column(f, &x);
		note_column(f, a, all, x.table, x.column);
	}
	arena_free(scratch);
}

/* ---- checks ---- */

bool
gw_temp_fields_have(const struct gw_temp_fields *f, uint32_t id)
{
	for (uint32_t i = 0; i < f->n; i++)
		if (ex_user_type_id(f->items[i].type) == id ||
		    (ex_type_kind(f->items[i].field_type) != EX_KIND_BUILTIN &&
			ex_user_type_id(f->items[i].field_type) == id))
			return true;
	return false;
}

static struct err *
check_field(
    struct arena *a, const struct cl_catalog *c, const struct gw_temp_field *x)
{
	const struct cl_table *t = cl_catalog_table(c, x->table);
	const struct cl_column *column = live_column(t, x->column);
	const struct cl_column *field = field_now(c, x);

	if (!column || (field && field->type == x->field_type))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "another session has changed the type of column "
			    "\"%.*s\" of temporary table \"%.*s\"",
			    STR_FMT(column->name), STR_FMT(t->name)),
	    "Retry in a new transaction. If that fails too, drop the column or "
	    "the table.");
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
