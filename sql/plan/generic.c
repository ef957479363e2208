#include "sql/plan/generic.h"

#include "expr/fold.h"
#include "expr/routines.h"
#include "sql/plan/condition.h"
#include "sql/rewrite/replace.h"

/* Larger expressions are sampled in parts, so that the work stays linear. */
#define NODES_MAX 256u

struct sampling {
	struct sql_exec *run;
	bool stable_per_row;
	uint32_t nodes; /* of the expression that is being tested */
};

bool
sql_calls_are_unknown(const struct sql_exec *x)
{
	const struct ex_env *env = x->env->ex;

	return x->explain && x->plan->calls_routines && env && env->routines &&
	       !env->routines->call;
}

static bool
lacks_value(const struct expr *e, void *run)
{
	if (e->node == EX_CALL)
		return e->u.func->stored && sql_calls_are_unknown(run);
	return e->node == EX_PARAM && e->position >= 0;
}

static bool
varies_or_is_large(const struct expr *e, void *arg)
{
	const struct ex_func *f = e->node == EX_CALL ? e->u.func : NULL;
	struct sampling *s = arg;

	return ++s->nodes > NODES_MAX || e->node == EX_COLUMN ||
	       sql_sub_of(e) ||
	       (f && (f->volatility == EX_VOLATILE || f->set ||
			 (f->stored && !f->early) ||
			 (s->stable_per_row && ex_may_read_settings(f))));
}

/* Whether e reads a value that a node above it binds. */
static bool
reads_bound_value(const struct expr *e)
{
	bool binds =
	    e->node == EX_LET || e->node == EX_ANY_OF || e->node == EX_ALL_OF;

	for (uint32_t i = 0; i + binds < e->n_args; i++)
		if (sql_expr_has(e->args[i], EX_BOUND))
			return true;
	return false;
}

/* Whether e would fold to a constant if its slots and calls had values. */
static bool
is_unknown(struct sampling *s, const struct expr *e)
{
	s->nodes = 0;
	return e->node != EX_SPREAD &&
	       !sql_expr_any(e, varies_or_is_large, s) &&
	       sql_expr_any(e, lacks_value, s->run) && !reads_bound_value(e);
}

static bool
is_in_unknown_array(struct sampling *s, const struct expr *e)
{
	const struct expr *test = e->node == EX_ANY_OF ? e->args[2] : NULL;
	const char *op =
	    test && test->node == EX_CALL ? sql_op_name(test->u.func) : NULL;

	return op && strcmp(op, "=") == 0 && is_unknown(s, e->args[1]);
}

static struct err *
replace(struct expr *e, void *arg, struct expr **out)
{
	struct sampling *s = arg;
	struct sql_exec *x = s->run;

	*out = NULL;
	if (is_unknown(s, e)) {
		*out = sql_sample(
		    x, e->type, e->node == EX_PARAM ? e->u.param : 0);
		/* A truth value would decide AND, OR and CASE. This form of a
		 * sample cannot be evaluated. */
		if (e->type == EX_BOOL) {
			(*out)->node = EX_PARAM;
			(*out)->u.param = UINT32_MAX;
		}
	} else if (is_in_unknown_array(s, e)) {
		/* With a value it becomes a list, which an index can serve. */
		*out = sql_sample_condition(x, sql_sample_slots(x, e->args[0]));
	}
	return NULL;
}

struct expr *
sql_sample_unknowns(struct sql_exec *x, struct expr *e, bool stable_per_row)
{
	struct sampling s = {x, stable_per_row, 0};
	struct sql_rewrite how = {.before = replace, .arg = &s};

	return sql_rewritten(x->arena, e, &how);
}
