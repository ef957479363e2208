#include "sql/bind/routine.h"

#include "expr/record/record.h"
#include "expr/text/collation.h"
#include "sql/ast/ast_routine.h"
#include "sql/bind/collate.h"
#include "sql/bind/locale.h"
#include "sql/routine/resolve.h"

static struct err *
ambiguous(struct arena *a, const struct sql_expr *e)
{
	struct buf name;

	buf_init(&name, a);
	for (uint32_t i = 0; i < e->u.column.n; i++)
		buf_printf(&name, "%s%s", i ? "." : "", e->u.column.parts[i]);
	return err_detail(
	    ERR(a, ERRCODE_AMBIGUOUS_COLUMN,
		"column reference \"%s\" is ambiguous", buf_cstr(&name)),
	    "It could refer to either a PL/pgSQL variable or a table column.");
}

static struct expr *
former_field(struct arena *a, struct val record, const char *name)
{
	struct ex_record r = ex_record_open(record);
	struct val v;

	while (ex_record_next(&r, &v))
		if (str_eq(r.name, str_c(name)))
			return ex_const(a, val_copy(a, v));
	return NULL;
}

struct err *
sql_bind_variable(struct sql_bind *b, const struct sql_expr *e, bool is_column,
    struct expr **out)
{
	const struct sql_variable *v = e->u.column.variable;
	uint32_t used = e->u.column.variable_parts;
	const char *name = e->u.column.parts[used - 1];
	struct sql_expr param = {
	    .kind = SQL_E_PARAM, .position = e->position, .u.param = v->param};
	struct expr *x;

	*out = NULL;
	if (is_column && v->conflict == SQL_NAME_COLUMN)
		return NULL;
	TRY(sql_param_ref(b, &param, &x));
	x->typmod = v->typmod;
	x->shape = v->shape;
	/* The argument of a SQL function has the domain of its parameter. */
	if (v->domain || !b->env->body)
		x->domain = v->domain;
	if (v->collation)
		(void)sql_check_collation(
		    b->arena, b->env, v->collation, x->type, &x->collation.id);
	else if (v->call_collation && ex_type_is_collatable(x->type))
		x->collation = sql_collation_unpack(v->call_collation);
	else if (v->domain)
		x->collation = sql_declared_collation(b, v->domain, NULL);
	if (v->collation && sql_is_name_type(x->type))
		x->collation.is_default =
		    sql_names_keep_default(b->arena, b->env);
	if (b->env->body && sql_is_name_type(x->type) &&
	    sql_names_keep_default(b->arena, b->env))
		x->collation =
		    sql_type_collation(b->env, x->type, x->collation);
	if (used < e->u.column.n || e->u.column.star) {
		if (!ex_type_is_record(x->type))
			return NULL;
		if (!is_column && !sql_shape_of(b, x))
			return err_detail(
			    ERR(b->arena,
				ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"record \"%s\" is not assigned yet", name),
			    "The tuple structure of a not-yet-assigned record "
			    "is indeterminate.");
	}
	if (used < e->u.column.n) {
		const char *field = e->u.column.parts[used];

		TRY(sql_field_named(b, x, field, e->position, &x));
		if (!x && v->former)
			x = former_field(b->arena, *v->former, field);
		if (!x && !is_column)
			return ERR(b->arena, ERRCODE_UNDEFINED_COLUMN,
			    "record \"%s\" has no field \"%s\"", name, field);
	}
	if (x && is_column && v->conflict == SQL_NAME_AMBIGUOUS)
		return ambiguous(b->arena, e);
	*out = x;
	return NULL;
}

/* What e expands, if it is `variable.*` or `(x).*`; else NULL. */
static struct sql_expr *
starred(struct sql_bind *b, struct sql_expr *e)
{
	if (e->kind == SQL_E_COLUMN && e->u.column.star) {
		const struct sql_expr *marked =
		    b->env->body ? sql_body_argument(b, e) : e;

		return marked->u.column.variable ? e : NULL;
	}
	return sql_is_field_star(e) ? e->args[0] : NULL;
}

static void
append(
    struct arena *a, struct sql_exprs *row, uint32_t *cap, struct sql_expr *e)
{
	row->items =
	    arena_more(a, row->items, row->n, cap, sizeof(struct sql_expr *));
	row->items[row->n++] = e;
}

static struct err *
append_fields(struct sql_ectx *c, struct sql_expr *whole, struct sql_exprs *row,
    uint32_t *cap)
{
	struct arena *a = c->b->arena;
	struct sql_expr **args =
	    arena_dup(a, &whole, sizeof(struct sql_expr *));
	struct sql_expr field = {.kind = SQL_E_FIELD,
	    .position = whole->position,
	    .args = args,
	    .n_args = 1};
	struct sql_out *outs = NULL;
	uint32_t n = 0, outs_cap = 0;

	TRY(sql_expand_field_star(c, &field, &outs, &n, &outs_cap));
	for (uint32_t i = 0; i < n; i++) {
		for (uint32_t k = 0; k < i; k++)
			if (strcmp(outs[k].name, outs[i].name) == 0)
				return sql_unsupported_at(a, whole->position,
				    "records with duplicate field names in "
				    "VALUES");
		field.u.text = outs[i].name;
		append(a, row, cap, arena_dup(a, &field, sizeof field));
	}
	return sql_check_targets(c->b, row->n);
}

/* The item of OLD or NEW, if e is its star. */
static const struct sql_item *
starred_rule_row(const struct sql_ectx *c, const struct sql_expr *e)
{
	const struct sql_query *q = c->scope ? c->scope->query : NULL;

	if (!q || e->kind != SQL_E_COLUMN || !e->u.column.star ||
	    e->u.column.n != 1)
		return NULL;
	for (uint32_t i = 0; i < q->n_rule_items; i++)
		if (strcmp(q->items.list[i]->name, e->u.column.parts[0]) == 0)
			return q->items.list[i];
	return NULL;
}

static void
append_columns(struct sql_ectx *c, const struct sql_expr *star,
    struct sql_exprs *row, uint32_t *cap)
{
	const struct sql_item *it = starred_rule_row(c, star);
	struct arena *a = c->b->arena;

	for (uint32_t i = 0; i < it->n_cols; i++) {
		struct sql_expr *e = arena_dup(a, star, sizeof *e);
		const char *parts[] = {it->name, it->cols[i].name};

		e->u.column.parts = arena_dup(a, parts, sizeof parts);
		e->u.column.n = 2;
		e->u.column.star = false;
		append(a, row, cap, e);
	}
}

struct err *
sql_expand_values(
    struct sql_ectx *c, const struct sql_exprs *row, struct sql_exprs *out)
{
	uint32_t i = 0, cap = 0;

	*out = *row;
	while (i < row->n && !starred(c->b, row->items[i]) &&
	       !starred_rule_row(c, row->items[i]))
		i++;
	if (i == row->n)
		return NULL;
	*out = (struct sql_exprs){0};
	for (i = 0; i < row->n; i++) {
		struct sql_expr *whole = starred(c->b, row->items[i]);

		if (whole)
			TRY(append_fields(c, whole, out, &cap));
		else if (starred_rule_row(c, row->items[i]))
			append_columns(c, row->items[i], out, &cap);
		else
			append(c->b->arena, out, &cap, row->items[i]);
	}
	return NULL;
}

struct err *
sql_expand_variable(struct sql_ectx *c, const struct sql_expr *e,
    struct sql_out **outs, uint32_t *n, uint32_t *cap)
{
	struct sql_expr *whole = arena_dup(c->b->arena, e, sizeof *e);
	struct sql_expr fields = {.kind = SQL_E_FIELD,
	    .position = e->position,
	    .args = &whole,
	    .n_args = 1};

	return sql_expand_field_star(c, &fields, outs, n, cap);
}
