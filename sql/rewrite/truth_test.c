#include "sql/rewrite/truth_test.h"

#include <string.h>

#include "expr/op.h"

/* EXPLAIN's stand-ins for unknown values have a negative position. */
static bool
is_flag(const struct expr *e)
{
	return e->node == EX_CONST && e->position >= 0 && !e->u.con.null &&
	       (e->type == EX_BOOL || e->type == EX_INT4);
}

/* Whether e is CASE WHEN c THEN flag ELSE another flag END. */
static bool
is_indicator(const struct expr *e)
{
	return e->node == EX_CASE && e->n_args == 3 && is_flag(e->args[1]) &&
	       is_flag(e->args[2]) && !ex_equal(e->args[1], e->args[2]);
}

static struct expr *
compared_with_flag(const struct expr *e, bool *wanted)
{
	bool first = is_flag(e->args[0]), equals;
	struct expr *flag = e->args[!first], *c = e->args[first];
	const struct ex_op *op;

	if (!is_flag(flag) || c->type != flag->type ||
	    (c->type != EX_BOOL && !is_indicator(c)) ||
	    !(op = ex_op_of(e->u.func)))
		return NULL;
	equals = strcmp(op->name, "=") == 0;
	if (!equals && strcmp(op->name, "<>") != 0)
		return NULL;
	if (c->type != EX_BOOL)
		return ex_equal(flag, c->args[equals ? 1 : 2]) ? c->args[0]
							       : NULL;
	*wanted = flag->u.con.u.b == equals;
	return c;
}

struct expr *
sql_truth_test(const struct expr *e, bool *wanted)
{
	*wanted = e->node != EX_NOT && e->node != EX_IS_FALSE;
	if (e->type != EX_BOOL)
		return NULL;
	if (!*wanted || e->node == EX_IS_TRUE ||
	    (is_indicator(e) && e->args[1]->u.con.u.b))
		return e->args[0];
	return e->node == EX_CALL && e->n_args == 2 && e->u.func->n_args == 2
		   ? compared_with_flag(e, wanted)
		   : NULL;
}
