#include "sql/rewrite/leakproof.h"

#include "expr/property.h"

/* Deeper expressions count as leaking. */
#define DEPTH_MAX 64

static bool
is_column_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN || e->node == EX_BOUND;
}

static bool
is_leakproof(const struct expr *e, unsigned depth)
{
	const struct sql_sub *sub = sql_sub_of(e);
	/* IN with an uncorrelated subquery only compares. */
	bool compares = sub && sub->kind == SQL_SUB_ANY &&
			e->n_args == sub->n_left && depth < DEPTH_MAX &&
			is_leakproof(sub->test, depth + 1);

	if (depth >= DEPTH_MAX || !sql_expr_any(e, is_column_ev, NULL))
		return depth < DEPTH_MAX;
	if (!compares && !ex_node_is(e, EX_LEAKPROOF))
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!is_leakproof(e->args[i], depth + 1))
			return false;
	return true;
}

bool
sql_is_leakproof(const struct expr *e)
{
	return is_leakproof(e, 0);
}

static struct expr *
guard_one(struct arena *a, struct expr *security, struct expr *e)
{
	struct expr *args[2] = {security, e};

	return sql_is_leakproof(e) ? e
				   : ex_op(a, EX_CASE, EX_BOOL,
					 arena_dup(a, args, sizeof args), 2);
}

struct expr *
sql_guard(struct arena *a, struct expr *security, struct expr *e)
{
	struct expr **args;

	if (!security || !e)
		return e;
	if (e->node != EX_AND)
		return guard_one(a, security, e);
	args = NEW_N(a, struct expr *, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++)
		args[i] = guard_one(a, security, e->args[i]);
	return ex_op(a, EX_AND, EX_BOOL, args, e->n_args);
}

struct expr *
sql_behind(struct arena *a, struct expr *security, struct expr *e)
{
	return sql_both(a, security, sql_guard(a, security, e));
}
