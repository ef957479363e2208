#include "sql/plan/run.h"

#include "base/guard.h"
#include "base/spill.h"
#include "expr/fold.h"
#include "expr/scalar/system_types.h"
#include "sql/bind/match.h"
#include "sql/plan/conceal.h"
#include "sql/plan/generic.h"
#include "sql/plan/traits.h"
#include "sql/rewrite/replace.h"
#include "sql/routine/effects.h"

#define TICKS 16

struct ex_ctx
sql_ctx(const struct sql_exec *x, struct arena *a, const struct val *row,
    uint32_t n)
{
	return (struct ex_ctx){
	    .arena = a,
	    .env = x->env->ex,
	    .row = row,
	    .n_row = n,
	    .params = x->params,
	    .n_params = x->n_params,
	    .executor = (void *)(uintptr_t)x,
	};
}

/* ---- folding ---- */

static struct expr *
fold(struct sql_exec *x, struct expr *e, bool settings_vary)
{
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	/* A sample in place of such a call would select a key that no run uses.
	 */
	bool stable_per_row = settings_vary && !sql_settings_stay(x);

	if (e->node == EX_COLUMN || e->node == EX_CONST)
		return e;
	/* A subquery runs when its value is needed, not before. */
	ctx.executor = NULL;
	if (x->plan->generic || sql_calls_are_unknown(x))
		e = sql_sample_unknowns(x, e, stable_per_row);
	else if (x->explain && x->plan->nested.n_slots)
		e = sql_sample_slots(x, e);
	if (x->concealed)
		e = sql_conceal_calls(x, e, stable_per_row);
	e = settings_vary ? ex_fold_invariant(&ctx, e) : ex_fold(&ctx, e);
	return x->plan->nested.n_searches ? sql_fold_searches(x, e) : e;
}

struct expr *
sql_fold(struct sql_exec *x, struct expr *e)
{
	return fold(x, e, x->plan->settings_vary);
}

struct expr *
sql_fold_now(struct sql_exec *x, struct expr *e)
{
	return fold(x, e, false);
}

bool
sql_filters_vary(const struct sql_plan *p)
{
	return p->effects & SQL_OTHERS_SET_CONFIG &&
	       !(p->effects & SQL_SETS_CONFIG);
}

struct expr *
sql_fold_condition(struct sql_exec *x, struct expr *e)
{
	return fold(x, e,
	    x->plan->effects & SQL_SETS_CONFIG || sql_filters_vary(x->plan));
}

/* ---- limits ---- */

struct err *
sql_tick(struct sql_exec *x)
{
	/* A few large rows take as long as many small ones. */
	guard_poll();
	if ((++x->ticks % TICKS && guard_state.ticks_seen < 2) || !x->src ||
	    !x->src->ops->check)
		return NULL;
	return x->src->ops->check(x->src, x->arena);
}

size_t
sql_memory_limit(const struct sql_env *env)
{
	size_t limit = env->memory_max ? env->memory_max : SQL_MEMORY_DEFAULT;
	const struct spill *s = env->spill;

	/* s->memory is a fraction of the memory limit of the session. */
	return s && s->dir && s->memory && s->memory < limit / 4 ? 4 * s->memory
								 : limit;
}

size_t
sql_work_mem(const struct sql_env *env)
{
	size_t bytes = env->work_mem ? env->work_mem : SQL_WORK_MEM_DEFAULT;

	if (bytes > sql_memory_limit(env) / 4)
		bytes = sql_memory_limit(env) / 4;
	return bytes < SQL_WORK_MEM_MIN ? SQL_WORK_MEM_MIN : bytes;
}

/* ---- nested runs ---- */

struct sql_exec *
sql_nested_open(struct sql_exec *x, const struct sql_boundary *boundary,
    const struct val *values)
{
	struct arena *arena = arena_new(x->arena, "nested run");
	struct sql_exec *run = arena_dup(arena, x, sizeof *x);

	run->arena = arena;
	run->work = arena_new(x->work, "nested run memory");
	run->parent = x;
	run->boundary = boundary;
	run->states = NULL;
	run->nodes = NULL;
	run->asked = 0;
	/* One array of parameters serves all runs: a boundary has at most one
	 * run at a time. */
	for (uint32_t i = 0; boundary && i < boundary->n_captures; i++)
		x->params[boundary->captures[i].slot - 1] =
		    val_copy(arena, values[i]);
	return run;
}

struct err *
sql_nested_free(struct sql_exec *run, struct err *e)
{
	ASSERT(!run->nodes);
	if (e)
		e = err_copy(run->parent->arena, e);
	run->parent->ticks = run->ticks;
	arena_free(run->work);
	arena_free(run->arena);
	return e;
}

struct sql_exec *
sql_home(struct sql_exec *x, const struct sql_boundary *needs)
{
	while (x->parent && (!needs || x->boundary != needs))
		x = x->parent;
	ASSERT(x->boundary == needs || x->explain);
	return x;
}

/* ---- samples ---- */

struct expr *
sql_sample(struct sql_exec *x, uint32_t type, uint32_t number)
{
	/* Every common type reads one of these. */
	static const char *const texts[] = {"0", "2000-01-01 00:00",
	    "00000000000000000000000000000000", "{}", "0.0.0.0", "empty", "0,0",
	    "0,0,0", "0,0,0,0", "[1]", "POINT(0 0)"};
	struct val v = val_null(type);
	struct expr *e;

	for (size_t i = 0; i < sizeof texts / sizeof *texts && v.null; i++)
		if (ex_in(x->arena, x->env->ex, type, -1,
			str_c(type == EX_TID ? "(0,0)" : texts[i]), &v))
			v = val_null(type);
	e = ex_const(x->arena, v);
	if (v.null) {
		e->node = EX_PARAM;
		e->u.param = UINT32_MAX;
	}
	e->position = -1 - (int)number;
	return e;
}

static struct err *
sample_slot(struct expr *e, void *arg, struct expr **out)
{
	struct sql_exec *x = arg;

	*out = NULL;
	if (e->node == EX_PARAM && e->u.param > x->plan->n_params &&
	    e->position >= 0)
		*out = sql_sample(x, e->type, e->u.param);
	return NULL;
}

struct expr *
sql_sample_slots(struct sql_exec *x, struct expr *e)
{
	struct sql_rewrite how = {.before = sample_slot, .arg = x};

	return sql_rewritten(x->arena, e, &how);
}
