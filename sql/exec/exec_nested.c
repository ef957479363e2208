/* Runs inside runs. */
#include "expr/scalar/system_types.h"
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/nested.h"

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
sql_nested_close(struct sql_exec *run, struct err *e)
{
	if (!run)
		return e;
	if (e && !(run->trial && sql_trial_keeps(run, e)))
		e = err_copy(run->parent->arena, e);
	run->parent->ticks = run->ticks;
	sql_exec_close(run);
	return e;
}

struct err *
sql_nested_end(struct sql_exec *run, const struct sql_node *plan,
    struct sql_node **shown, struct err *e)
{
	if (run && !e) {
		/* Runs inside it that are still open report when they close. */
		sql_close_nodes(run);
		sql_explain_keep(run->parent, shown, plan);
	}
	return sql_nested_close(run, e);
}

struct sql_exec *
sql_home(struct sql_exec *x, const struct sql_boundary *needs)
{
	while (x->parent && (!needs || x->boundary != needs))
		x = x->parent;
	ASSERT(x->boundary == needs || x->explain);
	return x;
}

struct sql_states *
sql_states_of(struct sql_exec *x)
{
	const struct sql_nested *n = &x->plan->nested;
	struct sql_states *s = x->states;

	if (s)
		return s;
	s = x->states = NEW(x->arena, struct sql_states);
	s->subs = NEW_N(x->arena, struct sql_sub_state *, n->n_subs + 1);
	s->ctes = NEW_N(x->arena, struct sql_cte_state *, n->n_ctes + 1);
	if (x->parent)
		return s;
	s->shown_subs = NEW_N(x->arena, struct sql_node *, n->n_subs + 1);
	s->shown_ctes = NEW_N(x->arena, struct sql_node *, n->n_ctes + 1);
	return s;
}

/* ---- samples ---- */

struct expr *
sql_sample(struct sql_exec *x, uint32_t type, uint32_t number)
{
	/* Every common type reads one of these. */
	static const char *const texts[] = {"0", "2000-01-01 00:00",
	    "00000000000000000000000000000000", "{}", "0.0.0.0", "empty"};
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
	struct err *failed = sql_expr_rewrite(x->arena, e, &how, &e);

	ASSERT(!failed);
	return e;
}
