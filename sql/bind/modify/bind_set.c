/* Binds the SET clause of UPDATE, ON CONFLICT DO UPDATE and MERGE. */
#include "sql/bind/change.h"
#include "sql/bind/check.h"
#include "sql/bind/modify/always.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/value.h"
#include "sql/rewrite/stored_target.h"
#include "sql/rewrite/target.h"

/* The state of binding one clause. */
struct setting {
	struct sql_ectx *c;
	struct sql_change *ch;
	bool *parts; /* by entry of ch->set: only parts were assigned */
	/* Of (a, b) = source: its fields, and the next of them. */
	const struct ex_shape *fields;
	uint32_t field;
	const struct sql_expr *source;
	const struct cl_column *of_view; /* being assigned; or NULL */
};

struct err *
sql_set_part(struct sql_ectx *c, const struct cl_table *t, uint32_t index,
    const struct sql_assign *a, struct expr *old, struct expr **value)
{
	old = arena_dup(c->b->arena, old, sizeof *old);
	old->domain = t->columns[index].domain;
	TRY(sql_assign_part(
	    c, a->column, a->position, a->part, old, *value, value));
	return sql_assign(c->b, t, index, *value, value);
}

/* ---- (a, b) = source ---- */

/* (SELECT r FROM (query) r): the query's only row as one value. */
static struct sql_expr *
as_record(struct arena *a, const struct sql_expr *subquery)
{
	static const char *alias[] = {"*row*"};
	struct sql_expr *e = arena_dup(a, subquery, sizeof *e);
	struct sql_select *s = NEW(a, struct sql_select);
	struct sql_from *f = NEW(a, struct sql_from);
	struct sql_expr *row = NEW(a, struct sql_expr);

	f->kind = SQL_FROM_SUBQUERY;
	f->u.subquery = subquery->u.query.select;
	f->alias.name = alias[0];
	row->kind = SQL_E_COLUMN;
	row->u.column.parts = alias;
	row->u.column.n = 1;
	s->kind = SQL_SELECT_PLAIN;
	s->from = arena_dup(a, &f, sizeof f);
	s->n_from = 1;
	s->targets.items = NEW(a, struct sql_target);
	s->targets.items[s->targets.n++].expr = row;
	e->u.query.select = s;
	return e;
}

static struct err *
bind_source(struct setting *s, const struct sql_assign *a)
{
	struct arena *arena = s->c->b->arena;
	const struct sql_expr *e = a->expr;
	struct sql_set_col *set = &s->ch->set[s->ch->n_set++];

	s->source = e;
	if (e->kind != SQL_E_SUBQUERY && e->kind != SQL_E_ROW)
		return err_at(
		    ERR(arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"source for a multiple-column UPDATE item must "
			"be a sub-SELECT or ROW() expression"),
		    sql_expr_position(e));
	*set = (struct sql_set_col){
	    .index = UINT32_MAX, .source = SQL_ASSIGN_RECORD};
	TRY(sql_bind_expr(
	    s->c, e->kind == SQL_E_ROW ? e : as_record(arena, e), &set->expr));
	s->fields = set->expr->shape;
	s->field = 0;
	ASSERT(s->fields);
	set->n_fields = s->fields->n;
	if (s->fields->n != a->row_size)
		return err_at(
		    ERR(arena, ERRCODE_SYNTAX_ERROR,
			"number of columns does not match number of values"),
		    sql_expr_position(e));
	return NULL;
}

/* Where field i of the source is written, as far as that can be told. */
static int
field_position(const struct setting *s, uint32_t i)
{
	const struct sql_select *q = s->source->kind == SQL_E_SUBQUERY
					 ? s->source->u.query.select
					 : NULL;

	return sql_expr_position(q && q->targets.n == s->fields->n
				     ? q->targets.items[i].expr
				     : s->source);
}

/* ---- one column ---- */

/* *out is NULL for DEFAULT. */
static struct err *
bind_value(struct setting *s, const struct sql_assign *a, struct expr **out)
{
	const struct ex_field *f;

	*out = NULL;
	if (!a->row_size)
		return a->expr->kind == SQL_E_DEFAULT
			   ? NULL
			   : sql_bind_expr(s->c, a->expr, out);
	if (a->part)
		return sql_unsupported_at(s->c->b->arena, a->position,
		    "assignments of a row's fields to parts of columns");
	if (a->expr)
		TRY(bind_source(s, a));
	f = &s->fields->fields[s->field];
	*out = ex_column(s->c->b->arena, s->field++, f->type, f->typmod);
	(*out)->position = field_position(s, (*out)->u.col);
	return NULL;
}

/* v = v and v = excluded.v keep the type that the value is stored with. */
static bool
is_itself(const struct sql_change *ch, const struct sql_assign *a,
    const struct sql_set_col *set)
{
	const struct expr *e = set->expr;

	if (a->row_size || a->expr->kind != SQL_E_COLUMN ||
	    e->node != EX_COLUMN)
		return false;
	return e->u.col == set->index ||
	       (ch->conflict == SQL_DO_UPDATE &&
		   e->u.col == set->index + ch->table->n_columns);
}

/* DEFAULT is the view's own, or else NULL, as in PostgreSQL. */
static struct err *
bind_default(struct setting *s, uint32_t index, struct expr **out)
{
	const struct cl_table *t = s->ch->table;

	if (!s->of_view ||
	    sql_is_always(s->c->b->arena, s->c->b->env, t, &t->columns[index]))
		return sql_bind_default(s->c->b, t, index, out);
	TRY(sql_default_bind(
	    s->c->b, s->ch->views->levels->view->schema, s->of_view, out));
	return *out ? sql_assign(s->c->b, t, index, *out, out) : NULL;
}

static struct err *
set_column(struct setting *s, const struct sql_assign *a, uint32_t index,
    struct expr *value)
{
	struct sql_bind *b = s->c->b;
	struct sql_change *ch = s->ch;
	const struct cl_column *col = &ch->table->columns[index];
	uint32_t k = 0;

	while (k < ch->n_set && ch->set[k].index != index)
		k++;
	if (k < ch->n_set && !(a->part && s->parts[k]))
		return ERR(b->arena, ERRCODE_SYNTAX_ERROR,
		    "multiple assignments to same column \"%.*s\"",
		    STR_FMT(col->name));
	if (value && sql_needs_writable(b->env) &&
	    !(b->env->applies && !col->generated))
		TRY(sql_may_set(b->arena, b->env, ch->table, col));
	if (a->part)
		TRY(sql_set_part(s->c, ch->table, index, a,
		    k < ch->n_set
			? ch->set[k].expr
			: ex_column(b->arena, index, col->type, col->typmod),
		    &value));
	else if (value)
		TRY(sql_assign(b, ch->table, index, value, &value));
	else
		TRY(bind_default(s, index, &value));
	ch->set[k] = (struct sql_set_col){.index = index,
	    .expr = value ? value : ex_const(b->arena, val_null(col->type)),
	    .source = a->row_size ? SQL_ASSIGN_FIELD : SQL_ASSIGN_VALUE};
	sql_note_bad_constant(b, ch->set[k].expr);
	if (is_itself(ch, a, &ch->set[k]))
		ch->set[k].source = SQL_ASSIGN_ITSELF;
	s->parts[k] = a->part != NULL;
	ch->assigned[index] = true;
	ch->n_set += k == ch->n_set;
	ch->key_set = ch->key_set || cl_table_in_key(ch->table, col->id);
	return NULL;
}

/* The executor computes generated columns. They are listed here so that keys
 * and foreign keys on them count as changed. */
static void
set_generated(struct arena *a, struct sql_change *ch)
{
	for (uint32_t i = 0; i < ch->table->n_columns; i++) {
		const struct cl_column *col = &ch->table->columns[i];
		uint32_t k = 0;

		if (!col->generated)
			continue;
		while (k < ch->n_set && ch->set[k].index != i)
			k++;
		ch->set[k] = (struct sql_set_col){.index = i,
		    .implied = k == ch->n_set || ch->set[k].implied,
		    .expr = ex_const(a, val_null(col->type))};
		ch->n_set += k == ch->n_set;
		ch->key_set |= cl_table_in_key(ch->table, col->id);
	}
}

/* *out is NULL if the table has no such column. */
static struct err *
find_column(
    struct setting *s, const struct sql_assign *a, const struct cl_column **out)
{
	struct arena *arena = s->c->b->arena;
	uint32_t index;

	if (!sql_change_maps_columns(s->ch)) {
		*out = cl_table_column(s->ch->table, str_c(a->column));
		return NULL;
	}
	TRY(sql_view_column_named(
	    arena, s->ch, a->column, a->position, &index));
	TRY(sql_view_target(arena, s->ch, index, CL_UPDATE, out));
	sql_view_need(s->ch, index, CL_UPDATE);
	s->of_view = &s->ch->views->levels->view->columns[index];
	return NULL;
}

/* PostgreSQL computes the values in the table's column order. A record and its
 * fields stay together, at the place of their first column. */
static void
sort_by_column(struct arena *a, struct sql_change *ch)
{
	uint32_t *places = NEW_N(a, uint32_t, ch->n_set + 1), place = 0;

	for (uint32_t i = 0; i < ch->n_set; i++) {
		struct sql_set_col set = ch->set[i];
		uint32_t k;

		if (set.source != SQL_ASSIGN_FIELD)
			place = set.index;
		for (k = i + 1;
		     k < ch->n_set && ch->set[k].source == SQL_ASSIGN_FIELD;
		     k++)
			if (ch->set[k].index < place)
				place = ch->set[k].index;
		for (k = i; k > 0 && places[k - 1] > place; k--) {
			ch->set[k] = ch->set[k - 1];
			places[k] = places[k - 1];
		}
		ch->set[k] = set;
		places[k] = place;
	}
}

struct err *
sql_bind_set(
    struct sql_ectx *c, struct sql_change *ch, const struct sql_assigns *set)
{
	const struct cl_table *t = ch->table;
	/* Each column may bring a source with it. */
	struct setting s = {
	    .c = c, .ch = ch, .parts = NEW_N(c->b->arena, bool, 2 * set->n)};

	ch->set =
	    NEW_N(c->b->arena, struct sql_set_col, 2 * set->n + t->n_columns);
	if (!ch->assigned)
		ch->assigned = NEW_N(c->b->arena, bool, t->n_columns + 1);
	for (const struct sql_assign *a = set->items; a < set->items + set->n;
	     a++) {
		const struct cl_column *col;
		struct sql_assign now = *a;
		struct expr *value;

		now.column = sql_stored_target_column(
		    c->b, sql_named_target(ch), a->column);
		TRY(find_column(&s, &now, &col));
		sql_stored_note_column(c->b->env, t, col ? col->id : 0);
		sql_need_column(
		    sql_target_need(c->scope), col ? col->id : 0, CL_UPDATE);
		TRY(bind_value(&s, a, &value));
		if (col)
			TRY(set_column(
			    &s, a, (uint32_t)(col - t->columns), value));
		else if (!t->open || a->part)
			return sql_no_such_column(
			    c->b, t, a->column, a->position);
		else if (value)
			TRY(sql_assign_new(c->b, t, a->column, &value));
	}
	sort_by_column(c->b->arena, ch);
	set_generated(c->b->arena, ch);
	return NULL;
}
