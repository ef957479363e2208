/* Inlining: the call of an SQL function whose body is a single expression is
 * replaced by that expression, so that the planner and the nodes can use it.
 * A set-returning function in FROM is replaced by its query likewise. */
#include "expr/level.h"
#include "sql/bind/check.h"
#include "sql/bind/collate.h"
#include "sql/bind/locale.h"
#include "sql/bind/privilege.h"
#include "sql/bind/simplified_type.h"
#include "sql/bind/stored.h"
#include "sql/rewrite/leakproof.h"
#include "sql/routine/effects.h"
#include "sql/routine/inline_set.h"
#include "sql/routine/resolve.h"
#include "upgrade/catalog/compat.h"

#define DEPTH_MAX 16
/* Calls that are inlined into one call, at any depth. */
#define CALLS_MAX 200
/* The size of a body, and that of an argument that it may repeat. */
#define BODY_NODES_MAX     2000
#define REPEATED_NODES_MAX 24

/* Sets are inlined only so deep in a statement, and only into so many queries.
 */
#define SET_DEPTH_MAX   8
#define SET_QUERIES_MAX 200

static const struct sql_select *
single_query(struct arena *a, const struct cl_routine *r)
{
	struct sql_stmt *stmts;
	size_t n;

	if (sql_body_parse(a, r, &stmts, &n) || n != 1 ||
	    stmts->kind != SQL_STMT_SELECT || stmts->as_of)
		return NULL;
	return stmts->u.select;
}

/* The expression of `SELECT expression`; NULL for any other body. */
static const struct sql_expr *
single_expression(struct arena *a, const struct cl_routine *r)
{
	const struct sql_select *s = single_query(a, r);

	if (!s || s->kind != SQL_SELECT_PLAIN || s->with || s->distinct ||
	    s->distinct_on.n || s->targets.n != 1 || s->n_from || s->where ||
	    s->group.n || s->having || s->n_windows || s->order.n || s->limit ||
	    s->offset || s->n_locking ||
	    sql_check_self_contained(a, s->targets.items[0].expr, ""))
		return NULL;
	return s->targets.items[0].expr;
}

static bool
may_inline(const struct sql_bind *b, const struct sql_callable *f)
{
	const struct sql_stored_names *stored = b->env->stored;
	const struct cl_routine *r = f->routine;
	uint32_t depth = 0;

	if (r->language != CL_LANGUAGE_SQL || r->form != CL_FUNCTION ||
	    r->security_definer || r->settings.len || f->result.type == EX_VOID)
		return false;
	/* Only a real call can leave the session's compatibility level. */
	if (ex_has_level(EX_FORMER_VALUES + 1) &&
	    !ex_values_have(EX_FORMER_VALUES + 1) &&
	    ex_routine_follows_level(r))
		return false;
	if (!b->inline_all && stored &&
	    (stored->recording || stored->trace || stored->uses))
		return false;
	for (const struct sql_body *x = b->env->body; x; x = x->up)
		if (x->callable->routine->id == r->id || ++depth == DEPTH_MAX)
			return false;
	return true;
}

static bool
exceeds(const struct expr *e, void *arg)
{
	(void)e;
	return (*(uint32_t *)arg)-- == 0;
}

static bool
is_larger(const struct expr *e, uint32_t nodes)
{
	return sql_expr_any(e, exceeds, &nodes);
}

/* Subqueries are calls that are not immutable and want their call site. */
static bool
is_costly(const struct expr *e, void *arg)
{
	const struct ex_func *f = e->node == EX_CALL ? e->u.func : NULL;

	(void)arg;
	return f && (f->stored || f->volatility == EX_VOLATILE ||
			(f->volatility == EX_STABLE && f->wants_call));
}

/* Whether the body may evaluate an argument any number of times. */
static bool
is_repeatable(const struct sql_bind *b, const struct expr *arg)
{
	return !is_larger(
		   arg, b->inline_all ? BODY_NODES_MAX : REPEATED_NODES_MAX) &&
	       !sql_expr_any(arg, is_costly, NULL);
}

struct uses {
	uint32_t param, n;
};

static bool
count_use(const struct expr *e, void *arg)
{
	struct uses *u = arg;

	u->n += e->node == EX_PARAM && e->u.param == u->param;
	return false;
}

static uint32_t
n_uses(const struct expr *body, uint32_t param)
{
	struct uses u = {param, 0};

	sql_expr_any(body, count_use, &u);
	return u.n;
}

/* PostgreSQL's own condition on the arguments. */
static bool
repeats_cheaply(
    const struct sql_bind *b, const struct expr *call, const struct expr *body)
{
	for (uint32_t i = 0; i < call->n_args; i++)
		if (!is_repeatable(b, call->args[i]) && n_uses(body, i + 1) > 1)
			return false;
	return true;
}

static bool
takes_arguments(
    const struct sql_bind *b, const struct expr *call, const struct expr *body)
{
	for (uint32_t i = 0; i < call->n_args; i++) {
		const struct expr *arg = call->args[i];

		if (sql_expr_returns_set(arg) || arg->collation.id)
			return false;
		if (!is_repeatable(b, arg) && n_uses(body, i + 1) != 1)
			return false;
		/* A domain's test has to run even if the body skips it. */
		if (arg->domain && arg->node == EX_CALL)
			return false;
	}
	return true;
}

/* Binds the body over parameters, in `inner`; NULL if that fails. */
static struct expr *
bind_body(struct sql_bind *inner, const struct sql_callable *f,
    const struct sql_expr *tree)
{
	struct sql_ectx c = {.b = inner, .clause = "inlined functions"};
	const struct cl_routine *r = f->routine;
	struct expr *e;

	inner->params = NEW_N(inner->arena, struct sql_param, r->n_args + 1);
	for (uint32_t k = 0; k < r->n_args; k++)
		if (cl_arg_is_input(&r->args[k]))
			inner->params[inner->n_params++].type = f->args[k].type;
	if (sql_check_stack(inner->arena, 0) || sql_bind_expr(&c, tree, &e) ||
	    sql_settle_text(inner, e, &e) ||
	    !sql_body_coerce(inner, e, &f->result, &e) ||
	    is_larger(e, BODY_NODES_MAX) || inner->effects & SQL_SETS_CONFIG ||
	    (r->volatility == CL_IMMUTABLE && sql_expr_mutable(e)) ||
	    (r->volatility == CL_STABLE && sql_expr_volatile(e)))
		return NULL;
	return e;
}

static struct err *
substitute(struct expr *e, void *arg, struct expr **out)
{
	const struct expr *call = arg;

	*out = e->node == EX_PARAM ? call->args[e->u.param - 1] : NULL;
	return NULL;
}

static bool
is_lenient(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL
		   ? !e->u.func->strict
		   : e->node != EX_PARAM && e->node != EX_CONST &&
			 e->node != EX_TYPMOD && e->node != EX_NOT;
}

/* Makes `body` NULL if any argument is, unless it is so by itself. */
static struct expr *
make_strict(struct sql_bind *b, const struct expr *call, struct expr *body)
{
	struct expr **args =
	    NEW_N(b->arena, struct expr *, 2 * call->n_args + 1);
	bool lenient = sql_expr_any(body, is_lenient, NULL);
	uint32_t n = 0;

	for (uint32_t param = 1; param <= call->n_args; param++) {
		struct expr *x;

		if (!lenient && n_uses(body, param))
			continue;
		x = ex_column(b->arena, 0, call->args[param - 1]->type, -1);
		x->node = EX_PARAM;
		x->u.param = param;
		args[n++] = sql_node_of(b, EX_IS_NULL, EX_BOOL, &x, 1, 0);
		args[n++] = ex_const(b->arena, val_null(body->type));
	}
	args[n++] = body;
	return n == 1 ? body : sql_node_of(b, EX_CASE, body->type, args, n, 0);
}

/* The statement takes over what binding the body has found. */
static void
adopt(struct sql_bind *b, const struct sql_bind *inner)
{
	for (const struct sql_need *n = inner->needs; n; n = n->next)
		sql_bind_need(b, n->kind, n->id, n->privileges)->role = 0;
	b->effects |= inner->effects;
	b->has_side_effects |= inner->has_side_effects;
	b->calls_routines |= inner->calls_routines;
	if (inner->calls_volatile)
		sql_note_volatile(b);
}

/* The result looks like the call: it has no typmod, and the call's domain and
 * collation. */
static struct expr *
in_place_of(struct sql_bind *b, const struct expr *call, struct expr *e)
{
	if (e->node == EX_TYPMOD || e->node == EX_PARAM ||
	    (e->node == EX_CALL && e->u.func->columns.n))
		e = sql_node_of(b, EX_COALESCE, e->type, &e, 1, 0);
	else
		e = arena_dup(b->arena, e, sizeof *e);
	e->typmod = -1;
	e->domain = call->domain;
	if (!b->places_rows)
		e->collation = call->collation;
	e->position = call->position;
	return e;
}

struct expr *
sql_inline(struct sql_bind *b, struct expr *call)
{
	const struct sql_callable *f = sql_callable_of(call);
	const struct sql_env *env = b->env;
	struct sql_bind inner = {.arena = b->arena,
	    .inline_all = b->inline_all,
	    .places_rows = b->places_rows};
	struct sql_rewrite how = {.before = substitute, .arg = call};
	uint32_t budget = CALLS_MAX;
	struct sql_body body = {.callable = f,
	    .up = env->body,
	    .budget =
		env->body && env->body->budget ? env->body->budget : &budget};
	const struct sql_expr *tree;
	struct expr *e, *inlined, *shown = call;
	bool takes;

	if (f->routine->returns_set || f->func.columns.n ||
	    ex_type_is_record(f->result.type) || !may_inline(b, f) ||
	    !*body.budget || b->effects & SQL_SETS_CONFIG)
		return call;
	--*body.budget;
	tree = single_expression(b->arena, f->routine);
	if (!tree)
		return call;
	inner.env = sql_body_env(
	    b->arena, env->stored ? env->stored->session : env, &body);
	e = bind_body(&inner, f, tree);
	if (e && f->routine->strict)
		e = make_strict(b, call, e);
	takes = e && takes_arguments(b, call, e);
	if (!e || (!takes && !env->simplified) ||
	    sql_expr_rewrite(b->arena, e, &how, &inlined))
		return call;
	if (takes) {
		adopt(b, &inner);
		shown = in_place_of(b, call, inlined);
	}
	if (env->simplified && repeats_cheaply(b, call, e))
		sql_note_inlined_typmod(b, call, e, inlined, shown);
	return shown;
}

/* ---- sets ---- */

static bool
is_slot(const struct expr *e, void *arg)
{
	const struct sql_bind *b = arg;

	return e->node == EX_PARAM && e->u.param > b->n_params;
}

struct expr *
sql_inlined_argument(struct sql_bind *b, uint32_t n)
{
	const struct sql_body *body = b->env->body;
	struct expr *arg = body->call->args[n - 1];

	arg = sql_expr_has(arg, EX_COLUMN) ? sql_capture(b, body->lateral, arg)
					   : in_place_of(b, arg, arg);
	return sql_with_collation(
	    b, arg, sql_collation_unpack(body->callable->collation));
}

/* A call tests domains and, if it is strict, NULLs. A subquery does neither. */
static bool
may_inline_set(struct sql_bind *b, const struct expr *call)
{
	const struct sql_callable *f = sql_callable_of(call);
	const struct cl_routine *r = f->routine;
	uint32_t n = 0;

	if (!r->returns_set || r->volatility == CL_VOLATILE || r->strict ||
	    sql_collation_unpack(f->collation).id || f->result.domain ||
	    b->effects & SQL_SETS_CONFIG || b->query_depth > SET_DEPTH_MAX ||
	    b->nest.n_queries > SET_QUERIES_MAX)
		return false;
	for (uint32_t k = 0; k < r->n_args; k++) {
		const struct expr *arg =
		    cl_arg_is_input(&r->args[k]) ? call->args[n++] : NULL;

		if (f->args[k].domain)
			return false;
		if (arg && (arg->type != f->args[k].type || arg->collation.id ||
			       arg->domain || ex_type_is_record(arg->type) ||
			       !is_repeatable(b, arg) ||
			       sql_expr_any(arg, is_slot, b)))
			return false;
	}
	return may_inline(b, f);
}

/* Gives the outputs the types of r's columns. Returns false if it cannot. */
static bool
fit_outputs(struct sql_bind *b, const struct sql_rel *r, struct sql_query **q)
{
	if ((*q)->n_visible != r->n_cols || sql_wrap_query(b, q))
		return false;
	for (uint32_t i = 0; i < r->n_cols; i++) {
		const struct sql_rel_col *c = &r->cols[i];
		struct expr **e = &(*q)->outs[i].expr;

		if (c->domain || ex_type_is_record((*e)->type))
			return false;
		/* A call rounds, pads or rejects what does not fit. */
		if (c->typmod >= 0 &&
		    ((*e)->type != c->type || (*e)->typmod != c->typmod))
			return false;
		if ((*e)->type != c->type &&
		    sql_coerce(b, *e, c->type, -1, EX_ASSIGNMENT, e))
			return false;
	}
	return true;
}

/* Keeps the caller's conditions from computing an output for rows that q
 * removes. Returns false if q reads an open table, whose keys compare
 * differently from the function's results. */
static bool
isolate(struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->table && q->rels[i]->table->open)
			return false;
	for (uint32_t i = 0; i < q->n_visible; i++)
		q->barrier |= !sql_is_leakproof(q->outs[i].expr);
	/* Their outputs hide the expressions of their keys. */
	q->barrier |= q->grouped || q->windows;
	return true;
}

/* `inner` continues the state of b. Returns NULL if the call has to stay. */
static struct sql_query *
bind_set(const struct sql_bind *b, struct sql_bind *inner,
    const struct sql_select *tree, const struct sql_rel *r)
{
	struct sql_query *q;

	if (sql_check_stack(b->arena, 0) ||
	    sql_bind_select(inner, NULL, tree, &q) ||
	    !fit_outputs(inner, r, &q) || inner->calls_volatile ||
	    inner->locks ||
	    inner->nest.found.n_searches > b->nest.found.n_searches)
		return NULL;
	/* A missing privilege is an error only if the call runs. */
	if (sql_needs_check(b->arena, inner->env, inner->needs))
		return NULL;
	for (uint32_t i = b->nest.n_queries; i < inner->nest.n_queries; i++)
		if (!isolate(inner->nest.queries[i]))
			return NULL;
	q->barrier = true;
	return q;
}

/* Binding the body may have moved the lists, so only their lengths go back. */
static void
discard_queries(struct sql_nesting *n, const struct sql_nesting *grown)
{
	struct sql_nested found = grown->found;

	found.n_subs = n->found.n_subs;
	found.n_ctes = n->found.n_ctes;
	found.n_searches = n->found.n_searches;
	n->found = found;
	n->queries = grown->queries;
	n->queries_cap = grown->queries_cap;
}

void
sql_inline_set(struct sql_bind *b, struct sql_scope *s, struct sql_rel *r)
{
	const struct sql_ectx place = {
	    .scope = s, .clause = "inlined functions"};
	const struct expr *call = r->calls[0].call;
	const struct sql_env *env = b->env;
	/* The body has the caller's role, but not its WITH queries. */
	struct sql_bind inner = {.arena = b->arena,
	    .n_params = b->n_params,
	    .params = b->params,
	    .query_depth = b->query_depth,
	    .nest = b->nest};
	const struct sql_select *tree;
	struct sql_body *body;
	struct sql_env *own;

	if (call->node != EX_CALL || !call->u.func->stored ||
	    !call->u.func->set || !may_inline_set(b, call))
		return;
	body = NEW(b->arena, struct sql_body);
	*body = (struct sql_body){sql_callable_of(call), env->body,
	    NEW(b->arena, uint32_t), call, sql_boundary_open(&inner, &place)};
	*body->budget = CALLS_MAX;
	inner.env = own = sql_body_env(
	    b->arena, env->stored ? env->stored->session : env, body);
	own->trigger = NULL; /* the body sees no transition tables */
	tree = single_query(b->arena, body->callable->routine);
	r->query = tree ? bind_set(b, &inner, tree, r) : NULL;
	if (!r->query) {
		discard_queries(&b->nest, &inner.nest);
		return;
	}
	sql_boundary_close(&inner);
	r->lateral = body->lateral->n_captures ? body->lateral : NULL;
	b->nest = inner.nest;
	b->n_subs += inner.n_subs;
	b->effects |= inner.effects;
	/* The list is not empty: the call itself needs EXECUTE. */
	b->last_need->next = inner.needs;
	b->last_need = inner.needs ? inner.last_need : b->last_need;
}
