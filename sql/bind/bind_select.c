/* SELECT and VALUES. */
#include "sql/bind/bind_int.h"
#include "sql/bind/breathe.h"
#include "sql/bind/collate.h"
#include "sql/bind/equality.h"
#include "sql/bind/rule_rows.h"
#include "sql/bind/system_column.h"
#include "sql/bind/trace.h"
#include "sql/bind/value.h"

/* ---- targets ---- */

static void
plain_column(const struct sql_query *q, struct sql_out *o)
{
	const struct sql_rel *r;
	const struct sql_rel_col *col;

	if (o->expr->node != EX_COLUMN || o->expr->u.col >= SQL_WINDOW_COL ||
	    !sql_query_column(q, o->expr->u.col, &r, &col))
		return;
	sql_note_origin(r, col, o);
}

struct err *
sql_check_targets(struct sql_bind *b, uint32_t n)
{
	if (n <= SQL_COLUMNS_OUT_MAX)
		return NULL;
	return ERR(b->arena, ERRCODE_TOO_MANY_COLUMNS,
	    "target lists can have at most %u entries", SQL_COLUMNS_OUT_MAX);
}

/* Appends the outputs that one item of a list stands for. */
static struct err *
bind_target(struct sql_ectx *c, const struct sql_expr *e, const char *alias,
    struct sql_out **outs, uint32_t *n, uint32_t *cap)
{
	struct sql_out o = {.position = e->position};

	if (e->kind == SQL_E_COLUMN && e->u.column.star) {
		TRY(sql_scope_star(c, e, outs, n, cap));
	} else if (sql_is_field_star(e)) {
		TRY(sql_expand_field_star(c, e, outs, n, cap));
	} else {
		TRY(sql_bind_expr(c, e, &o.expr));
		o.name = alias ? alias : sql_output_name(c->b, e);
		plain_column(c->scope->query, &o);
		*outs = arena_more(c->b->arena, *outs, *n, cap, sizeof **outs);
		(*outs)[(*n)++] = o;
	}
	return sql_check_targets(c->b, *n);
}

struct err *
sql_bind_targets(struct sql_ectx *c, const struct sql_targets *t,
    struct sql_out **outs, uint32_t *n)
{
	uint32_t cap = 0;

	*outs = NULL;
	*n = 0;
	for (uint32_t i = 0; i < t->n; i++) {
		sql_trace_target(c->b, t->items[i].expr);
		TRY(bind_target(
		    c, t->items[i].expr, t->items[i].alias, outs, n, &cap));
	}
	return NULL;
}

static struct err *
settle_outs(struct sql_bind *b, struct sql_query *q, bool keep_unknown)
{
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (!keep_unknown || i >= q->n_visible)
			TRY(sql_settle_text(
			    b, q->outs[i].expr, &q->outs[i].expr));
	return NULL;
}

/* ---- the plain kind ---- */

struct err *
sql_bind_tail(
    struct sql_ectx *c, const struct sql_select *s, struct sql_query *q)
{
	TRY(sql_bind_order(c, q, s));
	TRY(sql_bind_distinct(c, q, s));
	return sql_bind_limit(c, q, s);
}

static struct err *
bind_condition(const struct sql_ectx *c, const struct sql_expr *e,
    const char *clause, bool aggs, struct expr **out)
{
	struct sql_ectx condition = *c;

	if (!e)
		return NULL;
	condition.clause = clause;
	condition.aggs = aggs;
	condition.windows = condition.sets = false;
	TRY(sql_bind_expr(&condition, e, out));
	return sql_coerce_bool(c->b, *out, clause, out);
}

static struct err *
check_set_calls(struct sql_bind *b, struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_outs; i++) {
		if (!sql_expr_returns_set(q->outs[i].expr))
			continue;
		q->returns_sets = true;
		TRY(sql_check_set_calls(b->arena, q->outs[i].expr));
	}
	return NULL;
}

static bool
is_variable_ev(const struct expr *e, void *arg)
{
	(void)arg;
	if (e->node == EX_CALL)
		return e->u.func->volatility != EX_IMMUTABLE ||
		       e->u.func->set || e->u.func->stored;
	return e->node == EX_COLUMN || e->node == EX_PARAM ||
	       e->node == EX_BOUND;
}

static struct expr *
fold_null_call_ev(struct expr *e, void *arg)
{
	struct sql_bind *b = arg;
	const struct ex_ctx ctx = {.arena = b->arena, .env = b->env->ex};

	if (e->node != EX_CALL || !e->u.func->strict || e->u.func->set ||
	    !sql_expr_returns_set(e))
		return e;
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *x = e->args[i];

		if (sql_expr_any(x, is_variable_ev, NULL) ||
		    sql_has_subquery(x))
			continue;
		x = ex_fold(&ctx, x);
		if (x->node != EX_CONST || !x->u.con.null)
			continue;
		x = sql_column_for(b->arena, 0, e);
		x->node = EX_CONST;
		x->u.con = val_null(e->type);
		return x;
	}
	return e;
}

/* As in PostgreSQL, a strict call with a NULL constant is one NULL, even if
 * another argument returns a set. This cannot wait for the executor, whose
 * constants include the values of outer rows. */
static struct err *
fold_null_calls(struct sql_bind *b, struct sql_query *q)
{
	const struct sql_rewrite how = {.after = fold_null_call_ev, .arg = b};

	for (uint32_t i = 0; q->returns_sets && i < q->n_outs; i++)
		if (sql_expr_returns_set(q->outs[i].expr))
			TRY(sql_expr_rewrite(
			    b->arena, q->outs[i].expr, &how, &q->outs[i].expr));
	return NULL;
}

static struct err *
bind_plain(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q, bool keep_unknown)
{
	struct sql_scope scope = {.outer = outer, .query = q};
	struct sql_ectx c = {.b = b,
	    .scope = &scope,
	    .clause = "SELECT",
	    .aggs = true,
	    .windows = true,
	    .sets = true};

	if (b->rule_rows && b->rule_rows->reader == s)
		sql_join_rule_rows(b, q, b->rule_rows);
	for (uint32_t i = 0; i < s->group.n; i++)
		q->writes_sets |=
		    s->group.items[i]->kind == SQL_E_CALL &&
		    s->group.items[i]->u.call->form >= SQL_CALL_ROLLUP;
	TRY(sql_bind_from(b, &scope, s->from, s->n_from));
	q->written_where = s->where;
	TRY(sql_declare_windows(b, q, s));
	TRY(sql_bind_targets(&c, &s->targets, &q->outs, &q->n_outs));
	q->n_visible = q->n_outs;
	q->distinct = s->distinct;
	TRY(bind_condition(&c, s->where, "WHERE", false, &q->where));
	TRY(bind_condition(&c, s->having, "HAVING", true, &q->having));
	q->grouped |= s->having != NULL;
	TRY(sql_bind_order(&c, q, s));
	TRY(sql_bind_group(&c, q, s));
	TRY(sql_bind_distinct(&c, q, s));
	TRY(sql_bind_limit(&c, q, s));
	TRY(sql_bind_windows(&c, q));
	TRY(settle_outs(b, q, keep_unknown));
	TRY(check_set_calls(b, q));
	if (q->grouped)
		TRY(sql_settle_group(b, q));
	TRY(sql_settle_windows(b, q));
	TRY(fold_null_calls(b, q));
	TRY(sql_bind_locking(b, s, q));
	return sql_query_bound(b, q);
}

/* ---- VALUES ---- */

static struct err *
values_out(
    struct sql_bind *b, struct sql_query *q, uint32_t i, struct expr **column)
{
	struct expr *e;
	uint32_t type;

	TRY(sql_common(b, column, q->n_rows, "VALUES", &type));
	e = sql_column_for(b->arena, i, column[0]);
	e->typmod = sql_common_typmod(b, column, q->n_rows);
	for (uint32_t r = 0; r < q->n_rows; r++) {
		q->rows[r][i] = column[r];
		if (column[r]->domain != e->domain)
			e->domain = 0;
		if (!e->shape)
			e->shape = column[r]->shape;
	}
	q->outs[i] = (struct sql_out){
	    .expr = e,
	    .name = arena_printf(b->arena, "column%u", i + 1),
	};
	return sql_union_collation(
	    b, column, q->n_rows, false, q->outs[i].expr);
}

/* Binds row r. It passes through q->outs, which has room for *cap. */
static struct err *
values_row(struct sql_ectx *c, struct sql_query *q, const struct sql_exprs *row,
    uint32_t r, uint32_t *cap)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < row->n; i++)
		TRY(bind_target(c, row->items[i], "", &q->outs, &n, cap));
	if (r > 0 && n != q->width)
		return err_at(ERR(c->b->arena, ERRCODE_SYNTAX_ERROR,
				  "VALUES lists must all be the same length"),
		    row->n ? sql_expr_position(row->items[0]) : 0);
	q->n_outs = q->n_visible = q->width = n;
	q->rows[r] = NEW_N(c->b->arena, struct expr *, n + 1);
	for (uint32_t i = 0; i < n; i++)
		q->rows[r][i] = q->outs[i].expr;
	return NULL;
}

static struct err *
bind_values(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q)
{
	struct sql_query *none = NEW(b->arena, struct sql_query);
	struct sql_scope scope = {.outer = outer, .query = none},
			 own = {.outer = outer, .query = q};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "VALUES"};
	struct expr **column = NEW_N(b->arena, struct expr *, s->n_values);
	uint32_t cap = 0;

	q->n_rows = s->n_values;
	q->rows = NEW_N(b->arena, struct expr **, s->n_values);
	for (uint32_t r = 0; r < s->n_values; r++) {
		TRY(sql_bind_breathe(b, r));
		TRY(values_row(&c, q, &s->values[r], r, &cap));
	}
	for (uint32_t i = 0; i < q->width; i++) {
		for (uint32_t r = 0; r < s->n_values; r++)
			column[r] = q->rows[r][i];
		TRY(values_out(b, q, i, column));
	}
	c.scope = &own;
	return sql_bind_tail(&c, s, q);
}

static bool
sorts_by_expression(const struct sql_select *s)
{
	for (uint32_t i = 0; i < s->order.n; i++) {
		const struct sql_expr *e = s->order.items[i].expr;

		if (e->kind > SQL_E_COLUMN ||
		    (e->kind == SQL_E_COLUMN && e->u.column.n > 1))
			return true;
	}
	return false;
}

/* Returns SELECT * FROM (VALUES ...) with the ORDER BY and LIMIT of s. */
static const struct sql_select *
select_from_values(struct arena *a, const struct sql_select *s)
{
	struct sql_select *outer = arena_dup(a, s, sizeof *s);
	struct sql_select *values = NEW(a, struct sql_select);
	struct sql_from *from = NEW(a, struct sql_from);
	struct sql_expr *star = NEW(a, struct sql_expr);

	*values = (struct sql_select){.kind = SQL_SELECT_VALUES,
	    .values = s->values,
	    .n_values = s->n_values};
	*from = (struct sql_from){.kind = SQL_FROM_SUBQUERY,
	    .alias.name = "*VALUES*",
	    .u.subquery = values};
	*star = (struct sql_expr){.kind = SQL_E_COLUMN, .u.column.star = true};
	outer->kind = SQL_SELECT_PLAIN;
	outer->from = arena_dup(a, &from, sizeof from);
	outer->n_from = 1;
	outer->targets =
	    (struct sql_targets){.items = NEW(a, struct sql_target), .n = 1};
	outer->targets.items->expr = star;
	return outer;
}

/* ---- every kind ---- */

static struct err *
bind_kind(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q)
{
	bool keep_unknown = b->keep_unknown;

	b->keep_unknown = false;
	if (s->kind == SQL_SELECT_VALUES && sorts_by_expression(s))
		s = select_from_values(b->arena, s);
	q->kind = s->kind;
	switch (s->kind) {
	case SQL_SELECT_PLAIN:
		return bind_plain(b, outer, s, q, keep_unknown);
	case SQL_SELECT_VALUES:
		return bind_values(b, outer, s, q);
	default:
		return sql_bind_setop(b, outer, s, q);
	}
}

struct err *
sql_bind_select(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query **out)
{
	const struct sql_ctes *saved = b->ctes;
	struct err *e;

	*out = NEW(b->arena, struct sql_query);
	if (b->query_depth >= SQL_QUERY_DEPTH_MAX)
		return err_at(
		    err_hint(ERR(b->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				 "stack depth limit exceeded"),
			"Queries may nest %d deep.", SQL_QUERY_DEPTH_MAX),
		    s->position);
	sql_trace_query(b, s, *out);
	TRY(sql_bind_with(b, outer, s->with));
	b->query_depth++;
	e = bind_kind(b, outer, s, *out);
	b->query_depth--;
	b->ctes = saved;
	return e ? e : sql_unkey_outputs(b, out);
}

/* ---- questions about a bound query ---- */

static struct err *
visit_all(struct expr **es, uint32_t n, sql_expr_visitor *fn, void *arg)
{
	for (uint32_t i = 0; i < n; i++)
		if (es[i])
			TRY(fn(&es[i], arg));
	return NULL;
}

struct err *
sql_visit_select(struct sql_query *q, sql_expr_visitor *fn, void *arg)
{
	if (!q->grouped && q->windows)
		TRY(visit_all(
		    q->windows->inputs, q->windows->n_inputs, fn, arg));
	for (uint32_t i = 0; !q->grouped && !q->windows && i < q->n_outs; i++)
		TRY(fn(&q->outs[i].expr, arg));
	TRY(visit_all(q->groups, q->n_groups, fn, arg));
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		TRY(visit_all(q->aggs[i].args, q->aggs[i].n_args, fn, arg));
		TRY(visit_all(&q->aggs[i].filter, 1, fn, arg));
	}
	return NULL;
}

bool
sql_select_is_projection(const struct sql_query *q)
{
	return !q->grouped && !q->windows && !q->returns_sets &&
	       !q->n_distinct_on;
}
