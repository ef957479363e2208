#include "sql/exec/batch/calls_ahead.h"

#include "sql/exec/batch/batch_int.h"
#include "sql/exec/batch/memo.h"
#include "sql/routine/call.h"
#include "sql/routine/steps.h"

#define DEPTH_MAX 16u

struct sql_calls_ahead {
	struct sql_call_results results; /* first: for find_ev */
	struct sql_exec *x;
	struct sql_operands calls;
	struct sql_pace pace;
	struct arena *batch; /* of `found` */
	struct map *found;   /* struct val, by key_of */
	struct arena *scratch;
	const struct sql_held_rows *rows;
	uint32_t at, first, end;
};

static struct str
key_of(struct arena *a, const struct ex_func *f, const struct val *args,
    uint32_t n)
{
	struct buf key;

	buf_init(&key, a);
	buf_put(&key, &f, sizeof(const struct ex_func *));
	buf_str(&key, sql_memo_key(a, args, n));
	return buf_view(&key);
}

static bool
find_ev(const struct sql_call_results *results, const struct ex_ctx *ctx,
    const struct val *args, uint32_t n, struct val *out)
{
	const struct sql_calls_ahead *c = (const void *)results;
	const struct val *v;

	if (ctx->env != c->x->env->ex || !c->found)
		return false;
	v = map_get(c->found, key_of(ctx->arena, ctx->call->u.func, args, n));
	if (v)
		*out = val_copy(ctx->arena, *v);
	return v != NULL;
}

static void
withdraw_ev(void *arg)
{
	const struct sql_calls_ahead *c = arg;

	for (uint32_t i = 0; i < c->calls.n; i++) {
		const struct sql_callable *f =
		    sql_callable_of(c->calls.items[i]);

		if (*f->results == &c->results)
			*f->results = NULL;
	}
}

static bool
may_run_ahead(struct sql_exec *x, const struct expr *e)
{
	if (e->node != EX_CALL || !e->u.func->stored || e->u.func->set ||
	    sql_expr_traits(x, e) != SQL_CALLS_ROUTINE)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (sql_expr_traits(x, e->args[i]) ||
		    sql_has_subquery(e->args[i]) ||
		    sql_expr_returns_set(e->args[i]) ||
		    e->args[i]->node == EX_SPREAD)
			return false;
	return true;
}

/* Leaves out the calls in conditional expressions. */
static void
collect(struct sql_exec *x, struct sql_operands *calls, struct expr *e,
    unsigned depth)
{
	if (may_run_ahead(x, e))
		sql_operands_add(x->arena, calls, e);
	else if (depth < DEPTH_MAX && !sql_sub_of(e) &&
		 (e->node == EX_CALL || e->n_args == 1))
		for (uint32_t i = 0; i < e->n_args; i++)
			collect(x, calls, e->args[i], depth + 1);
}

struct sql_calls_ahead *
sql_calls_ahead_new(struct sql_exec *x, const struct sql_query *q,
    struct expr *const *es, uint32_t n)
{
	const struct sql_plan *plan = x->plan;
	struct sql_operands calls = {0};
	struct sql_calls_ahead *c;

	if (!plan->calls_routines || plan->effects || plan->change ||
	    plan->writing_ctes || plan->nested.n_searches || x->parent ||
	    x->trial || x->explain || !x->src || !x->env->run_steps || !q->from)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		collect(x, &calls, es[i], 0);
	/* Routines in the input would send their notices early. */
	if (!calls.n ||
	    (sql_where_traits(x, q) | sql_expr_traits(x, q->having)) &
		(SQL_HAS_EFFECTS | SQL_CALLS_ROUTINE))
		return NULL;
	c = NEW(x->arena, struct sql_calls_ahead);
	c->results.find = find_ev;
	c->x = x;
	c->calls = calls;
	c->batch = arena_new(x->arena, "results of calls");
	c->scratch = arena_new(x->arena, "call");
	arena_cleanup(x->arena, withdraw_ev, c);
	return c;
}

static struct err *
call(struct sql_calls_ahead *c, const struct expr *e, const struct val *row)
{
	struct ex_ctx ctx = sql_ctx(c->x, c->scratch, row, c->rows->width);
	struct val *args = NEW_N(c->scratch, struct val, e->n_args + 1), v;

	for (uint32_t i = 0; i < e->n_args; i++)
		TRY(ex_eval(&ctx, e->args[i], &args[i]));
	TRY(ex_eval(&ctx, e, &v));
	v = val_copy(c->batch, v);
	map_put(c->found, key_of(c->scratch, e->u.func, args, e->n_args),
	    arena_dup(c->batch, &v, sizeof v));
	return NULL;
}

static struct err *
step_ev(void *arg, bool *more)
{
	struct sql_calls_ahead *c = arg;
	const struct val *row = c->rows->row(c->rows->arg, c->at++);

	arena_reset(c->scratch);
	for (uint32_t i = 0; i < c->calls.n; i++)
		TRY(call(c, c->calls.items[i], row));
	*more =
	    c->at < c->end && arena_bytes(c->batch) < sql_batch_memory(c->x);
	return NULL;
}

static void
restore_ev(void *arg)
{
	struct sql_calls_ahead *c = arg;

	arena_reset(c->batch);
	c->found = map_new(c->batch);
	c->at = c->first;
}

static void
save_ev(void *arg, struct arena *a)
{
	(void)a;
	restore_ev(arg);
}

struct err *
sql_calls_ahead_run(struct sql_calls_ahead *c, struct sql_held_rows *rows,
    uint32_t first, uint32_t n)
{
	const struct sql_env *env = c->x->env;
	const struct sql_steps steps = {step_ev, save_ev, restore_ev, c,
	    n - first, &c->pace, .optional = true};

	withdraw_ev(c);
	c->rows = rows;
	c->at = c->first = first;
	c->end = n;
	TRY(env->run_steps(env->ex->arg, c->x->arena, &steps));
	rows->prepared = c->at > first ? c->at : first + 1;
	for (uint32_t i = 0; c->at > first && i < c->calls.n; i++)
		*sql_callable_of(c->calls.items[i])->results = &c->results;
	return NULL;
}
