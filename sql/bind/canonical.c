#include "sql/bind/canonical.h"

#include "sql/bind/check.h"
#include "sql/bind/stored.h"
#include "sql/bind/trace.h"
#include "sql/bind/value.h"
#include "sql/routine/trigger_bind.h"

struct walk {
	struct arena *arena;
	const struct sql_trace *trace;
	const struct cl_table *table;
	/* Places in the copy that still hold a node of the original. */
	struct sql_expr ***places;
	uint32_t n, cap;
};

static void
visit_later(struct walk *w, struct sql_expr **place)
{
	w->places =
	    arena_more(w->arena, w->places, w->n, &w->cap, sizeof place);
	w->places[w->n++] = place;
}

/* With `name` NULL it is the whole row. */
static struct sql_expr *
reference(
    const struct walk *w, const char *item, const char *name, int position)
{
	struct sql_expr *e = NEW(w->arena, struct sql_expr);
	const char **parts = NEW_N(w->arena, const char *, 2);

	*e = (struct sql_expr){.kind = SQL_E_COLUMN,
	    .position = position,
	    .u.column = {.parts = parts, .star = !name}};
	if (!w->table || !name)
		parts[e->u.column.n++] =
		    w->table ? arena_cstr(w->arena, w->table->name) : item;
	if (name)
		parts[e->u.column.n++] = name;
	return e;
}

static struct sql_expr *
column(
    const struct walk *w, const struct sql_item *it, uint32_t i, int position)
{
	const struct cl_column *c =
	    w->table ? cl_table_column_id(w->table, it->rel->cols[i].id) : NULL;

	return reference(w, it->name,
	    c ? arena_cstr(w->arena, c->name) : it->cols[i].name, position);
}

static struct sql_expr *
wrapped(const struct walk *w, enum sql_expr_kind kind, struct sql_expr *operand)
{
	const struct sql_expr e = {.kind = kind,
	    .position = operand->position,
	    .args = arena_dup(w->arena, &operand, sizeof(struct sql_expr *)),
	    .n_args = 1};

	return arena_dup(w->arena, &e, sizeof e);
}

static const struct sql_traced_column *
traced(const struct walk *w, const struct sql_expr *e)
{
	return e->kind == SQL_E_COLUMN && e->position
		   ? sql_traced_columns(w->trace, e)
		   : NULL;
}

/* The item whose whole row e is, or NULL. */
static const struct sql_item *
whole_row(const struct walk *w, const struct sql_expr *e)
{
	const struct sql_traced_column *c = traced(w, e);

	return c && !c->col && (e->u.column.star || e->u.column.n == 1)
		   ? c->item
		   : NULL;
}

static struct sql_expr *
of_reference(const struct walk *w, struct sql_expr *e)
{
	const struct sql_traced_column *c = traced(w, e);
	const struct sql_call call = {
	    .name.name = e->u.column.parts[e->u.column.n - 1]};
	struct sql_expr *row;

	if (!c) /* a system column */
		return w->table && !e->u.column.star
			   ? reference(w, NULL, call.name.name, e->position)
			   : e;
	if (c->col)
		return column(w, c->item, c->col->col, e->position);
	row = reference(w, c->item->name, NULL, e->position);
	if (whole_row(w, e))
		return row;
	row = wrapped(w, SQL_E_CALL, row); /* t.f means f(t) */
	row->u.call = arena_dup(w->arena, &call, sizeof call);
	return row;
}

/* (t).a and a(t) are a column or else a call; NULL if e has neither form. A
 * trace inlines no routine, so only a field is bound to a column. */
static struct sql_expr *
of_selection(const struct walk *w, const struct sql_expr *e)
{
	const struct sql_traced_type *result = sql_traced_type(w->trace, e);
	const struct sql_item *it =
	    e->n_args == 1 ? whole_row(w, e->args[0]) : NULL;
	struct sql_call call = {0};
	struct sql_expr *x;

	if (!it || !result || (e->kind != SQL_E_FIELD && e->kind != SQL_E_CALL))
		return NULL;
	for (uint32_t i = 0; i < it->n_cols; i++)
		if (result->bound->node == EX_COLUMN &&
		    it->rel->cols[i].pos == result->bound->u.col + 1)
			return column(w, it, i, e->args[0]->position);
	if (e->kind == SQL_E_CALL)
		return NULL;
	call.name.name = e->u.text;
	x = wrapped(w, SQL_E_CALL, of_reference(w, e->args[0]));
	x->u.call = arena_dup(w->arena, &call, sizeof call);
	return x;
}

/* The item whose columns an argument of ROW() stands for, or NULL. */
static const struct sql_item *
expanded(const struct walk *w, const struct sql_expr *e)
{
	if (sql_is_field_star(e))
		return whole_row(w, e->args[0]);
	return e->kind == SQL_E_COLUMN && e->u.column.star ? whole_row(w, e)
							   : NULL;
}

/* COALESCE keeps a whole row that is one field from being expanded. */
static void
copy_fields(struct walk *w, const struct sql_expr *e, struct sql_expr *copy)
{
	struct sql_expr **next;

	copy->n_args = 0;
	for (uint32_t i = 0; i < e->n_args; i++) {
		const struct sql_item *it = expanded(w, e->args[i]);

		copy->n_args += it ? it->n_cols : 1;
	}
	next = copy->args =
	    NEW_N(w->arena, struct sql_expr *, copy->n_args + 1);
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct sql_expr *x = e->args[i];
		const struct sql_item *it = expanded(w, x);

		for (uint32_t k = 0; it && k < it->n_cols; k++)
			*next++ = column(w, it, k, x->position);
		if (it)
			continue;
		*next = whole_row(w, x) ? wrapped(w, SQL_E_COALESCE, x) : x;
		visit_later(w, next++);
	}
}

static struct sql_expr *
of_node(struct walk *w, const struct sql_expr *e)
{
	struct sql_expr *copy = of_selection(w, e);

	if (copy)
		return copy;
	copy = arena_dup(w->arena, e, sizeof *e);
	if (e->kind == SQL_E_COLUMN)
		return of_reference(w, copy);
	if (e->kind == SQL_E_ROW) {
		copy_fields(w, e, copy);
	} else if (e->n_args) {
		copy->args = arena_dup(
		    w->arena, e->args, e->n_args * sizeof(struct sql_expr *));
		for (uint32_t i = 0; i < e->n_args; i++)
			visit_later(w, &copy->args[i]);
	}
	return copy;
}

struct sql_expr *
sql_canonical_traced(
    struct sql_bind *b, const struct sql_expr *e, const struct cl_table *t)
{
	struct walk w = {b->arena, b->env->stored->trace, .table = t};
	struct sql_expr *root = of_node(&w, e);

	while (w.n) {
		struct sql_expr **place = w.places[--w.n];

		*place = of_node(&w, *place);
	}
	return root;
}

struct sql_expr *
sql_canonical(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_expr *e, bool of_trigger)
{
	struct sql_bind b = {.arena = a, .env = sql_recording_env(a, env)};
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = &b, .scope = &scope, .clause = "definitions"};
	struct expr *bound;

	(void)sql_trace_start(a, b.env);
	if (sql_check_self_contained(a, e, c.clause) ||
	    (of_trigger ? sql_when_query(&b, t, NULL, &scope.query)
			: sql_query_of_table(&b, t, NULL, &scope.query)) ||
	    sql_bind_expr(&c, e, &bound))
		return arena_dup(a, e, sizeof *e);
	return sql_canonical_traced(&b, e, of_trigger ? NULL : t);
}
