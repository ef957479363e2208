/* Binds subqueries in expressions. */
#include "expr/array/array.h"
#include "expr/property.h"
#include "sql/ast/json.h"
#include "sql/bind/collate.h"
#include "sql/bind/operator.h"
#include "sql/bind/stored.h"
#include "sql/bind/value.h"
#include "sql/routine/domains.h"

const struct sql_sub *
sql_sub_of(const struct expr *e)
{
	if (e->node != EX_CALL || e->u.func->fn != sql_run_subquery)
		return NULL;
	/* The function is the first member. */
	return (const struct sql_sub *)(const void *)e->u.func;
}

static bool
is_sub(const struct expr *e, void *arg)
{
	(void)arg;
	return sql_sub_of(e) != NULL;
}

bool
sql_has_subquery(const struct expr *e)
{
	return sql_expr_any(e, is_sub, NULL);
}

/* (a, b) = (SELECT ...) */
static bool
is_row_comparison(const struct sql_expr *e)
{
	return e->kind == SQL_E_OP && e->n_args == 2 &&
	       e->args[0]->kind == SQL_E_ROW &&
	       e->args[1]->kind == SQL_E_SUBQUERY;
}

bool
sql_is_subquery(const struct sql_expr *e)
{
	return (e->kind >= SQL_E_SUBQUERY && e->kind <= SQL_E_ALL_SUBQUERY) ||
	       is_row_comparison(e);
}

/* Only binding tells the name of the column of (SELECT * ...). */
const char *
sql_output_name(const struct sql_bind *b, const struct sql_expr *e)
{
	const struct sql_nested *found = &b->nest.found;
	const struct sql_expr *source = e;

	while (source->kind == SQL_E_CAST || source->kind == SQL_E_COLLATE ||
	       source->kind == SQL_E_INDEX || source->kind == SQL_E_SLICE ||
	       (source->kind == SQL_E_CASE && source->u.cases.other))
		source =
		    source->args[source->kind == SQL_E_CASE ? source->n_args - 1
							    : 0];
	/* Older definitions may refer to t.*::text by the name of the type. */
	if (source->kind == SQL_E_COLUMN && source->u.column.star &&
	    source->u.column.n && sql_has_exact_types(b->arena, b->env))
		return source->u.column.parts[source->u.column.n - 1];
	if (source->kind == SQL_E_SUBQUERY &&
	    sql_json_is_array_query(source->u.query.select))
		return sql_figure_colname(e);
	for (uint32_t i = found->n_subs;
	     source->kind == SQL_E_SUBQUERY && i-- > 0;)
		if (found->subs[i]->ast == source->u.query.select)
			return found->subs[i]->query->outs[0].name;
	return sql_figure_colname(e);
}

/* ---- the query and its call ---- */

static struct err *
bind_query(struct sql_ectx *c, const struct sql_select *s, struct sql_sub **out)
{
	struct sql_bind *b = c->b;
	struct sql_nested *found = &b->nest.found;
	struct sql_restriction inside = {
	    b->nest.restriction, "within a subquery"};
	struct sql_sub *sub = *out = NEW(b->arena, struct sql_sub);
	struct sql_scope view = {0};
	struct err *e;

	sub->ast = s;
	sub->boundary = sql_boundary_open(b, c);
	if (c->scope)
		view = *c->scope;
	view.exit = sub->boundary;
	b->nest.restriction = &inside;
	e = sql_bind_select(b, c->scope ? &view : NULL, s, &sub->query);
	b->nest.restriction = inside.up;
	TRY(e);
	sql_boundary_close(b);
	if (c->no_columns && sub->boundary->n_captures)
		return err_at(
		    ERR(b->arena, c->no_columns_state, "%s", c->no_columns),
		    sub->boundary->captures[0].expr->position);
	found->subs = arena_more(b->arena, found->subs, found->n_subs,
	    &found->subs_cap, sizeof *found->subs);
	sub->number = found->n_subs;
	found->subs[found->n_subs++] = sub;
	b->n_subs++;
	return NULL;
}

/* A subquery without captures runs once, so even a volatile one keeps its
 * value. */
static struct expr *
call_of(struct sql_bind *b, struct sql_sub *sub, struct expr *const *left,
    uint32_t type, int position)
{
	const struct sql_boundary *x = sub->boundary;
	uint32_t n = sub->n_left + x->n_captures;
	struct expr **args = NEW_N(b->arena, struct expr *, n + 1), *e;

	sub->func = (struct ex_func){.name = "subquery",
	    .ret = type,
	    .n_args = 1,
	    .n_opt = 1,
	    .variadic = true,
	    .args = {EX_ANY},
	    .volatility =
		x->volatile_ && x->n_captures ? EX_VOLATILE : EX_STABLE,
	    .properties = EX_ROBUST,
	    .fn = sql_run_subquery,
	    .wants_call = true};
	for (uint32_t i = 0; i < n; i++)
		args[i] = i < sub->n_left ? left[i]
					  : x->captures[i - sub->n_left].expr;
	e = ex_call(b->arena, &sub->func, args, n);
	e->position = position;
	return e;
}

/* ---- one value ---- */

/* Whether the clause's expressions stand for equal ones of the select list. */
static bool
matches_outputs(const char *clause)
{
	return strcmp(clause, "ORDER BY") == 0 ||
	       strcmp(clause, "GROUP BY") == 0 ||
	       strcmp(clause, "HAVING") == 0 ||
	       strcmp(clause, "DISTINCT ON") == 0;
}

/* The tokens leave out the left side of a comparison. Its literals that had no
 * type are in the test. */
static bool
tests_alike(const struct sql_sub *x, const struct sql_sub *y)
{
	if (x->kind != y->kind || x->n_left != y->n_left)
		return false;
	for (uint32_t i = 0; i < x->n_left; i++)
		if (!ex_equal(x->left[i], y->left[i]))
			return false;
	return !x->n_left || ex_equal(x->test, y->test);
}

/* GROUP BY, DISTINCT and ORDER BY match expressions by equality, and calls are
 * equal only if their functions are. So a subquery that repeats an earlier one
 * of the same query calls that one. WHERE is left out, since its subqueries may
 * become joins. Elsewhere a volatile subquery keeps a result of its own. Those
 * from number `first` on were bound for the repetition. */
static void
share_repetition(struct sql_ectx *c, const char *tokens, uint32_t first,
    struct sql_sub *sub, struct expr *call)
{
	struct sql_nested *found = &c->b->nest.found;
	const struct sql_boundary *x = sub->boundary;

	if (!tokens || !c->scope || c->scope->first || c->scope->lateral ||
	    strcmp(c->clause, "WHERE") == 0 ||
	    strcmp(c->clause, "JOIN conditions") == 0)
		return;
	/* Such a subquery, or one inside it, may run once and keep its result.
	 */
	if (x->volatile_ && (!x->n_captures || first != sub->number))
		return;
	for (uint32_t i = first; i-- > 0 && first - i <= SQL_COLUMNS_OUT_MAX;) {
		const struct sql_sub *old = found->subs[i];

		if (!old->tokens || old->boundary->outer != x->outer ||
		    old->boundary->n_captures != x->n_captures ||
		    strcmp(old->tokens, tokens) != 0 || !tests_alike(old, sub))
			continue;
		if (x->volatile_ && !matches_outputs(c->clause))
			return;
		call->u.func = &old->func;
		for (uint32_t k = first; k <= sub->number; k++) {
			found->subs[k]->joined = true;
			found->subs[k]->tokens = NULL;
		}
		return;
	}
	sub->tokens = tokens;
}

static struct err *
bind_value(struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	struct sql_bind *b = c->b;
	const struct expr *column;
	struct sql_sub *sub;
	uint32_t type;

	TRY(bind_query(c, e->u.query.select, &sub));
	if (e->kind == SQL_E_EXISTS) {
		sub->kind = SQL_SUB_EXISTS;
		*out = call_of(b, sub, NULL, EX_BOOL, e->position);
		return NULL;
	}
	if (sub->query->n_visible != 1)
		return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				  "subquery must return only one column"),
		    e->position);
	column = sub->query->outs[0].expr;
	type = column->type;
	sub->kind = e->kind == SQL_E_SUBQUERY ? SQL_SUB_SCALAR : SQL_SUB_ARRAY;
	if (sub->kind == SQL_SUB_ARRAY && ex_type_elem(type))
		sql_warn_of_array_domains(b, &sub->query->outs[0].expr, 1);
	if (sub->kind == SQL_SUB_ARRAY)
		TRY(ex_array_type_of(b->arena,
		    ex_type_elem(type) ? ex_type_elem(type) : type, &type));
	*out = call_of(b, sub, NULL, type, e->position);
	(*out)->typmod = column->typmod;
	(*out)->shape = column->shape;
	(*out)->collation = sql_implicit_collation(column->collation);
	if (e->kind == SQL_E_SUBQUERY || type != column->type)
		*out = sql_with_domain(b, *out, column->domain);
	return NULL;
}

/* ---- comparisons ---- */

/* Binds the left side: one value, or the fields of a row constructor. */
static struct err *
bind_left(struct sql_ectx *c, const struct sql_expr *e, struct expr ***out,
    uint32_t *n)
{
	struct sql_ectx plain = *c;
	bool row = e->kind == SQL_E_ROW;
	struct sql_out *outs = NULL;
	uint32_t cap = 0;

	*n = 0;
	for (uint32_t i = 0; i < (row ? e->n_args : 1); i++) {
		const struct sql_expr *field = row ? e->args[i] : e;

		if (row && field->kind == SQL_E_COLUMN &&
		    field->u.column.star) {
			TRY(sql_scope_star(&plain, field, &outs, n, &cap));
			continue;
		}
		outs = arena_more(c->b->arena, outs, *n, &cap, sizeof *outs);
		TRY(sql_bind_expr(&plain, field, &outs[(*n)++].expr));
	}
	*out = NEW_N(c->b->arena, struct expr *, *n + 1);
	for (uint32_t i = 0; i < *n; i++)
		(*out)[i] = outs[i].expr;
	return NULL;
}

static struct expr *
column_like(struct sql_bind *b, uint32_t pos, const struct expr *e)
{
	struct expr *column = arena_dup(b->arena, e, sizeof *e);

	column->node = EX_COLUMN;
	column->u.col = pos;
	column->args = NULL;
	column->n_args = 0;
	return column;
}

/* Binds sub->test. A literal without a type stands in the test itself, where
 * the operator gives it one. */
static struct err *
bind_test(struct sql_ectx *c, const struct sql_expr *e, struct sql_op op,
    struct sql_sub *sub, struct expr **left)
{
	struct sql_bind *b = c->b;
	struct sql_ectx plain = {.b = b, .clause = c->clause};
	uint32_t n = sub->n_left;
	struct expr **sides = NEW_N(b->arena, struct expr *, 2 * n);

	for (uint32_t i = 0; i < n; i++) {
		sides[n + i] = column_like(b, n + i, sub->query->outs[i].expr);
		sides[n + i]->collation.is_explicit = false;
		if (sql_is_mixed_column(c, left[i]))
			TRY(sql_coerce(b, sides[n + i], EX_TEXT, -1,
			    EX_EXPLICIT, &sides[n + i]));
		sides[i] = left[i]->type == EX_UNKNOWN
			       ? left[i]
			       : column_like(b, i, left[i]);
		if (left[i]->type == EX_UNKNOWN)
			left[i] = ex_const(b->arena, val_null(EX_TEXT));
	}
	return sql_compare_rows(
	    &plain, op, sides, sides + n, n, e->position, &sub->test);
}

/* Whether the name finds a user's operator for any pair of columns. */
static bool
finds_user_operator(struct sql_bind *b, struct sql_op name,
    const struct sql_sub *sub, struct expr **left)
{
	for (uint32_t i = 0; i < sub->n_left; i++) {
		const struct sql_declared types[] = {sql_type_of(left[i]),
		    sql_type_of(sub->query->outs[i].expr)};
		struct sql_operator op;

		if (!sql_operator_find(b->arena, b->env, name, types, &op) &&
		    op.user)
			return true;
	}
	return false;
}

/* Earlier releases ignored the schema of an operator before a subquery, and
 * stored SQL may rely on that. So a built-in operator stands in for one that
 * the schema lacks. */
static const char *
operator_schema(struct sql_bind *b, struct sql_op name,
    const struct sql_sub *sub, struct expr **left)
{
	if (!name.schema ||
	    finds_user_operator(b, (struct sql_op){NULL, name.name}, sub, left))
		return name.schema;
	for (uint32_t i = 0; i < sub->n_left; i++) {
		const struct sql_declared types[] = {sql_type_of(left[i]),
		    sql_type_of(sub->query->outs[i].expr)};
		struct sql_operator op;

		if (!sql_operator_find(b->arena, b->env, name, types, &op))
			return name.schema;
	}
	return NULL;
}

static struct err *
bind_comparison(struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	bool single = is_row_comparison(e);
	struct sql_op op = single ? e->u.op
			   : e->kind == SQL_E_IN_SUBQUERY
			       ? (struct sql_op){NULL, "="}
			       : e->u.query.op;
	const char *tokens = single ? NULL : e->u.query.tokens;
	uint32_t first = c->b->nest.found.n_subs;
	struct sql_op equal = {NULL, "="};
	struct sql_sub *sub;
	struct expr **left;

	TRY(bind_query(c, (single ? e->args[1] : e)->u.query.select, &sub));
	TRY(bind_left(c, e->args[0], &left, &sub->n_left));
	sub->left = left;
	if (sub->n_left != sub->query->n_visible)
		return err_at(
		    ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
			"subquery has too %s columns",
			sub->n_left < sub->query->n_visible ? "many" : "few"),
		    e->position);
	if (sub->n_left == 0)
		return err_at(ERR(c->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot compare rows of zero length"),
		    e->position);
	sub->kind = single                          ? SQL_SUB_COMPARE
		    : e->kind == SQL_E_ALL_SUBQUERY ? SQL_SUB_ALL
						    : SQL_SUB_ANY;
	equal.schema = op.schema = operator_schema(c->b, op, sub, left);
	/* x <> ALL is NOT IN, which can be hashed. */
	if (sub->kind != SQL_SUB_ALL || strcmp(op.name, "<>") != 0 ||
	    finds_user_operator(c->b, op, sub, left) ||
	    finds_user_operator(c->b, equal, sub, left)) {
		TRY(bind_test(c, e, op, sub, left));
		*out = call_of(c->b, sub, left, EX_BOOL, e->position);
		share_repetition(c, tokens, first, sub, *out);
		return NULL;
	}
	sub->kind = SQL_SUB_ANY;
	TRY(bind_test(c, e, equal, sub, left));
	*out = call_of(c->b, sub, left, EX_BOOL, e->position);
	share_repetition(c, tokens, first, sub, *out);
	*out = ex_op(c->b->arena, EX_NOT, EX_BOOL,
	    arena_dup(c->b->arena, out, sizeof *out), 1);
	return NULL;
}

struct err *
sql_bind_subquery(
    struct sql_ectx *c, const struct sql_expr *e, struct expr **out)
{
	const struct sql_nested *found = &c->b->nest.found;
	uint32_t first = found->n_subs;

	TRY(sql_check_stack(c->b->arena, e->position));
	if (e->n_args)
		return bind_comparison(c, e, out);
	TRY(bind_value(c, e, out));
	share_repetition(
	    c, e->u.query.tokens, first, found->subs[found->n_subs - 1], *out);
	return NULL;
}

struct expr *
sql_shareable(struct arena *a, struct expr *e)
{
	if (e->type != EX_BOOL || !sql_has_subquery(e))
		return e;
	return ex_op(a, EX_COALESCE, EX_BOOL, arena_dup(a, &e, sizeof e), 1);
}
