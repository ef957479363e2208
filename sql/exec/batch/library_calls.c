/* Most calls of some functions need no library, so a dry run starts only after
 * a real call has gone to the sandbox. It covers a *window* of rows. A call
 * that needs the result of another one misses again, and gets a further pass.
 */
#include "sql/exec/batch/library_calls.h"

#include "base/sandbox_batch.h"
#include "expr/by_host.h"
#include "expr/guarded.h"
#include "expr/property.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/sub_int.h"

#define DEPTH_MAX    16u
#define PASSES_MAX   8u
#define WINDOW_FIRST 64u
#define WINDOW_MIN   4u
#define BACKOFF_MAX  (64 * SQL_PREFETCH_ROWS)

struct sql_library_calls {
	struct sql_exec *x;
	struct sql_operands exprs;
	struct sandbox_batch *batch;
	struct arena *scratch; /* NULL before the first dry run */
	bool missed, ever_missed;
	uint32_t window;        /* the most rows of the next one */
	uint32_t left, passes;  /* of the current window; `left` counts rows */
	uint32_t skip, backoff; /* rows that get no dry run after a loss */
	/* Of the dry run in progress: */
	struct sql_operands ready; /* the `exprs` whose subqueries have run */
	const struct sql_held_rows *rows;
	uint32_t at, end, tried;
};

/* A subquery or a routine would keep, or act on, the failure of a dry call. A
 * subquery without arguments is only a value once it has run. */
static bool
must_run_once(const struct expr *e, void *arg)
{
	(void)arg;
	if (sql_sub_of(e))
		return e->n_args > 0;
	return e->node == EX_CALL &&
	       (e->u.func->set || !ex_only_computes(e->u.func));
}

static bool
is_yet_to_run(const struct expr *e, void *x)
{
	const struct sql_sub *sub = sql_sub_of(e);

	return sub && !sql_sub_state_of(x, sub)->value;
}

/* Takes each outermost call, or the conditional expression around it. If that
 * must run once, only its first operand is sure to be evaluated. */
static void
collect(
    struct arena *a, struct sql_operands *to, struct expr *e, unsigned depth)
{
	bool is_call = e->node == EX_CALL;

	if (!ex_is_sandboxed(e) || e->node == EX_SPREAD || sql_sub_of(e))
		return;
	if ((is_call ? e->u.func->properties & EX_SANDBOXED : e->n_args > 1) &&
	    !sql_expr_any(e, must_run_once, NULL))
		sql_operands_add(a, to, e);
	else if (depth < DEPTH_MAX && (is_call || e->n_args == 1))
		for (uint32_t i = 0; i < e->n_args; i++)
			collect(a, to, e->args[i], depth + 1);
	else if (depth < DEPTH_MAX &&
		 (e->node == EX_AND || e->node == EX_OR || e->node == EX_CASE ||
		     e->node == EX_COALESCE))
		collect(a, to, e->args[0], depth + 1);
}

struct sql_library_calls *
sql_library_calls_add(
    struct sql_exec *x, struct sql_library_calls *c, struct expr *e)
{
	struct sql_operands exprs = c ? c->exprs : (struct sql_operands){0};

	if (x->trial || x->explain || !x->src || x->plan->nested.n_searches)
		return c;
	collect(x->arena, &exprs, e, 0);
	if (!exprs.n)
		return NULL;
	if (!c) {
		c = NEW(x->arena, struct sql_library_calls);
		c->x = x;
		c->batch = sandbox_batch_new(x->arena);
		c->window = WINDOW_FIRST;
	}
	c->exprs = exprs;
	return c;
}

bool
sql_library_calls_want_rows(struct sql_library_calls *c)
{
	c->missed |= sandbox_batch_enter(c->batch);
	c->ever_missed |= c->missed;
	return c->ever_missed;
}

static struct err *
step_ev(void *arg, bool *more)
{
	struct sql_library_calls *c = arg;
	const struct val *row = c->rows->row(c->rows->arg, c->at++);
	struct ex_ctx ctx = sql_ctx(c->x, c->scratch, row, c->rows->width);
	struct val v;

	*more = c->at < c->end;
	if (!row)
		return NULL;
	c->tried++;
	arena_reset(c->scratch);
	for (uint32_t i = 0; i < c->ready.n; i++) {
		struct err *e = ex_eval(&ctx, c->ready.items[i], &v);

		if (e && !sql_is_local_error(e))
			return e;
	}
	return sql_tick(c->x);
}

static uint32_t
at_most(uint64_t n, uint32_t limit)
{
	return n < limit ? (uint32_t)n : limit;
}

static void
adapt(struct sql_library_calls *c, const struct sandbox_fill *fill)
{
	c->left = c->tried;
	if (!fill->paid) {
		/* A batch without any answer costs much more than a dry run. */
		bool failed = fill->noted > 1 && !fill->answered;

		c->skip = c->backoff = at_most(
		    2 * c->backoff + (failed ? SQL_PREFETCH_ROWS : c->tried),
		    BACKOFF_MAX);
		return;
	}
	c->backoff /= 2;
	if (fill->answered < fill->noted) {
		c->left = (uint32_t)((uint64_t)c->tried * fill->answered /
				     fill->noted);
		c->window = c->left > WINDOW_MIN ? c->left : WINDOW_MIN;
	} else if (c->passes == 1) {
		c->window = at_most(2 * c->window, SQL_PREFETCH_ROWS);
	}
}

static struct err *
run_pass(struct sql_library_calls *c, const struct sql_held_rows *rows,
    uint32_t i, uint32_t n)
{
	struct sandbox_fill fill;

	if (!c->scratch)
		c->scratch = arena_new(c->x->arena, "dry run");
	if (!c->left) {
		sandbox_batch_clear(c->batch);
		c->passes = 0;
		c->left = c->window;
	}
	c->passes++;
	c->ready.n = 0;
	for (uint32_t k = 0; k < c->exprs.n; k++)
		if (!sql_expr_any(c->exprs.items[k], is_yet_to_run, c->x))
			sql_operands_add(
			    c->x->arena, &c->ready, c->exprs.items[k]);
	c->rows = rows;
	c->at = i;
	c->end = i + at_most(n - i, c->left);
	c->tried = 0;
	TRY(sandbox_batch_fill(c->batch, step_ev, c, &fill));
	adapt(c, &fill);
	return NULL;
}

struct err *
sql_library_calls_prepare(struct sql_library_calls *c,
    const struct sql_held_rows *rows, uint32_t i, uint32_t n)
{
	(void)sql_library_calls_want_rows(c);
	if (c->missed && !c->skip && n - i > 1 &&
	    (!c->left || (c->left > 1 && c->passes < PASSES_MAX)))
		TRY(run_pass(c, rows, i, n));
	c->missed = false;
	c->left -= c->left > 0;
	c->skip -= c->skip > 0;
	return NULL;
}
