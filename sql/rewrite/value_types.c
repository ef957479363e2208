#include "sql/rewrite/value_types.h"

#include "sql/bind/value.h"

/* It is only stable, so the planner never sends its operands to a node. */
#define FN_CONCAT_WS 3059

/* A column of a relation with this very name stands for the type of the table's
 * column with the same id. */
static const char type_of_value[] = SQL_TYPES_COLUMN;

bool
sql_has_types_column(const struct cl_table *t)
{
	for (uint32_t i = 0; t->open && i < t->n_columns; i++)
		if (t->columns[i].flags & CL_COL_MIXED &&
		    sql_column_visible(&t->columns[i]))
			return !cl_table_column(t, STR(SQL_TYPES_COLUMN));
	return false;
}

bool
sql_ends_with_types(
    const struct cl_table *t, const struct sql_column_name *names, uint32_t n)
{
	return t->open && n > 1 &&
	       strcmp(names[n - 1].name, SQL_TYPES_COLUMN) == 0 &&
	       !cl_table_column(t, STR(SQL_TYPES_COLUMN));
}

/* ---- dumping ---- */

struct expr *
sql_bind_types_column(struct sql_ectx *c, const char *name)
{
	struct sql_query *q = c->scope->query;
	struct sql_rel *r = q->n_rels == 1 ? q->rels[0] : NULL;
	struct arena *a = c->b->arena;
	struct sql_rel_col *cols;
	struct expr **args;
	uint32_t n = 0, own;

	if (strcmp(name, SQL_TYPES_COLUMN) != 0 || !r || !r->table ||
	    strcmp(c->clause, "SELECT") != 0 || !sql_has_types_column(r->table))
		return NULL;
	own = q->items.list[0]->n_cols;
	cols = NEW_N(a, struct sql_rel_col, 2 * own);
	r->cols = memcpy(cols, r->cols, r->n_cols * sizeof *cols);
	args = NEW_N(a, struct expr *, own + 1);
	args[n++] = ex_const(a, val_str(EX_TEXT, STR(",")));
	for (uint32_t i = 0, at = own; i < own; i++) {
		if (!cols[i].mixed)
			continue;
		if (at == r->n_cols)
			cols[r->n_cols++] =
			    (struct sql_rel_col){.name = type_of_value,
				.type = EX_TEXT,
				.typmod = -1,
				.id = cols[i].id};
		args[n++] = sql_rel_expr(c->b, q, r, at++, 0);
	}
	return sql_call_of(c->b, FN_CONCAT_WS, EX_TEXT, args, n, 0);
}

/* A record without a named type has no input function, and is in no key. */
static bool
stays_text(struct val v)
{
	return v.null || v.type == EX_TEXT || v.type == EX_RECORD ||
	       v.type == EX_RECORD_ARRAY;
}

void
sql_place_types(struct arena *a, const struct sql_rel *r,
    const struct val *stored, struct val *base)
{
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];
		uint32_t k = 0;

		if (c->name != type_of_value)
			continue;
		while (r->cols[k].id != c->id)
			k++;
		base[c->pos - 1] =
		    stays_text(stored[i])
			? val_null(EX_TEXT)
			: val_str(EX_TEXT, str_c(arena_printf(a, "%u=%s", k + 1,
					       ex_type(stored[i].type)->name)));
	}
}

/* ---- restoring ---- */

/* The visible column at a position that counts from 1, or NULL. */
static const struct cl_column *
column_at(const struct cl_table *t, uint64_t position)
{
	for (uint32_t i = 0; position && i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) && !--position)
			return &t->columns[i];
	return NULL;
}

static struct sql_typename
builtin(const char *name)
{
	return (struct sql_typename){
	    .name = {.schema = "pg_catalog", .name = name}};
}

/* Returns 0 unless an open table stores values of the type. */
static uint32_t
type_named(struct arena *a, const struct sql_env *env, const char *name)
{
	struct sql_typename written = builtin(name);
	struct sql_declared t;

	if (!name || sql_type_find(a, env, &written, &t) ||
	    ex_type(t.type)->tag == CL_TAG_NONE ||
	    ex_type(t.type)->category == 'P')
		return 0;
	return ex_type(t.type)->elem ||
		       ex_type_of_tag(ex_type(t.type)->tag) == t.type
		   ? t.type
		   : 0;
}

struct err *
sql_read_types(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct str text, uint32_t **out)
{
	char *rest = text.len ? arena_cstr(a, text) : NULL;

	*out = NEW_N(a, uint32_t, t->n_columns);
	for (char *entry; (entry = strsep(&rest, ","));) {
		uint64_t position;
		const struct cl_column *c =
		    str_u64(str_c(strsep(&entry, "=")), &position)
			? column_at(t, position)
			: NULL;
		uint32_t type = type_named(a, env, entry);

		if (!c || !type || !(c->flags & CL_COL_MIXED) ||
		    (*out)[c - t->columns])
			return err_hint(
			    ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
				"value of \"" SQL_TYPES_COLUMN
				"\" does not fit table \"%.*s\"",
				STR_FMT(t->name)),
			    "Create the table from the same dump as its rows.");
		(*out)[c - t->columns] = type;
	}
	return NULL;
}

static bool
has_types(const struct cl_table *t, const struct sql_insert *s)
{
	const struct sql_select *v = s->source;
	uint32_t n;

	if (!t->open || !v || v->kind != SQL_SELECT_VALUES)
		return false;
	n = v->values[0].n;
	for (uint32_t i = 0; i < v->n_values; i++)
		if (v->values[i].n != n ||
		    v->values[i].items[n - 1]->kind != SQL_E_STRING)
			return false;
	if (s->n_columns)
		return n == s->n_columns &&
		       sql_ends_with_types(t, s->columns, n);
	return column_at(t, n - 1) && !column_at(t, n) &&
	       sql_has_types_column(t);
}

static struct err *
cast_row(struct sql_bind *b, const struct cl_table *t,
    const struct sql_insert *s, struct sql_exprs *row)
{
	struct arena *a = b->arena;
	struct sql_expr **given = row->items;
	uint32_t *types;

	row->n--;
	TRY(sql_read_types(a, b->env, t, str_c(given[row->n]->u.text), &types));
	row->items = arena_dup(a, given, row->n * sizeof(struct sql_expr *));
	for (uint32_t i = 0; i < row->n; i++) {
		const struct cl_column *c =
		    s->n_columns ? cl_table_column(t, str_c(s->columns[i].name))
				 : column_at(t, i + 1);
		struct sql_typename type;

		if (!c || !types[c - t->columns])
			continue;
		type = builtin(ex_type(types[c - t->columns])->name);
		row->items[i] = NEW(a, struct sql_expr);
		*row->items[i] = (struct sql_expr){.kind = SQL_E_CAST,
		    .args = &given[i],
		    .n_args = 1,
		    .u.type = arena_dup(a, &type, sizeof type)};
	}
	return NULL;
}

struct err *
sql_apply_types(
    struct sql_bind *b, const struct cl_table *t, const struct sql_insert **s)
{
	struct sql_insert *copy;
	struct sql_select *v;

	if (!has_types(t, *s))
		return NULL;
	*s = copy = arena_dup(b->arena, *s, sizeof *copy);
	copy->source = v = arena_dup(b->arena, copy->source, sizeof *v);
	copy->n_columns -= copy->n_columns > 0;
	v->values =
	    arena_dup(b->arena, v->values, v->n_values * sizeof *v->values);
	for (uint32_t i = 0; i < v->n_values; i++)
		TRY(cast_row(b, t, copy, &v->values[i]));
	return NULL;
}
