#include "sql/rewrite/leakproof.h"

#include "expr/func.h"
#include "expr/property.h"

/* Deeper expressions count as leaking. */
#define DEPTH_MAX 64
#define FN_TID_EQ 1292u

static bool
is_leakproof(const struct expr *e, unsigned depth)
{
	const struct sql_sub *sub = sql_sub_of(e);
	/* IN with an uncorrelated subquery only compares. */
	bool compares = sub && sub->kind == SQL_SUB_ANY &&
			e->n_args == sub->n_left && depth < DEPTH_MAX &&
			is_leakproof(sub->test, depth + 1);

	if (depth >= DEPTH_MAX || !sql_expr_any(e, sql_is_variable, NULL))
		return depth < DEPTH_MAX;
	if (!compares && !ex_node_is(e, EX_LEAKPROOF))
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!is_leakproof(e->args[i], depth + 1))
			return false;
	return true;
}

static bool
is_tid_equality(const struct expr *e)
{
	return e->node == EX_CALL && e->u.func->id == FN_TID_EQ &&
	       is_leakproof(e->args[0], 1) && is_leakproof(e->args[1], 1);
}

/* A comparison with a stale row id fails. But this condition chooses the rows
 * to read (plan/plan_tid.h), so it fails before any row has been read. */
static bool
is_tid_lookup(const struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);

	if (e->node == EX_ANY_OF)
		return e->args[0]->node == EX_COLUMN &&
		       is_tid_equality(e->args[2]) &&
		       !sql_expr_any(e->args[1], sql_is_variable, NULL);
	if (sub)
		return sub->kind == SQL_SUB_ANY && e->n_args == 1 &&
		       e->args[0]->node == EX_COLUMN &&
		       is_tid_equality(sub->test);
	for (int i = 0; i < 2 && is_tid_equality(e); i++)
		if (e->args[i]->node == EX_COLUMN &&
		    !sql_expr_any(e->args[1 - i], sql_is_variable, NULL))
			return true;
	return false;
}

bool
sql_is_leakproof(const struct expr *e)
{
	bool looks_up = e->node == EX_OR || is_tid_lookup(e);

	for (uint32_t i = 0; looks_up && e->node == EX_OR && i < e->n_args; i++)
		looks_up = is_tid_lookup(e->args[i]);
	return looks_up || is_leakproof(e, 0);
}

static struct expr *
guard_one(struct arena *a, struct expr *security, struct expr *e)
{
	struct expr *args[2] = {security, e};

	if (sql_is_leakproof(e))
		return e;
	e = ex_op(a, EX_CASE, EX_BOOL, arena_dup(a, args, sizeof args), 2);
	e->position = SQL_GUARD_POSITION;
	return e;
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
