#include "sql/plan/quantified.h"

#include "expr/array/array.h"
#include "expr/op.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"
#include "expr/quantifier.h"
#include "expr/scalar/integer.h"
#include "expr/scalar/tid.h"
#include "sql/plan/condition.h"
#include "sql/plan/plan_int.h"

static bool
share_order(uint32_t x, uint32_t y)
{
	if (x != y)
		return ex_is_integer(x) && ex_is_integer(y);
	return ex_is_int_ordered(x) || ex_is_bytewise(x) || x == EX_NUMERIC ||
	       x == EX_FLOAT8;
}

bool
sql_quantified_begin(
    struct sql_quantified *c, const struct expr *test, bool all)
{
	const char *op = test->node == EX_CALL && !test->u.func->stored
			     ? sql_op_name(test->u.func)
			     : NULL;

	if (!op || !sql_is_one_of(op, "< <= > >=") ||
	    !share_order(test->args[0]->type, test->args[1]->type))
		return false;
	*c = (struct sql_quantified){.test = test,
	    .all = all,
	    .greatest = (op[0] == '>') == all,
	    .bound = val_null(test->args[1]->type)};
	return true;
}

bool
sql_quantified_add(struct sql_quantified *c, struct val v)
{
	c->has_null |= v.null;
	if (v.null)
		return false;
	if (!c->bound.null &&
	    (ex_type(v.type)->cmp(v, c->bound) > 0) != c->greatest)
		return false;
	c->bound = v;
	return true;
}

/* ALL is never true with a NULL, and always true without values. */
struct expr *
sql_quantified_end(
    struct arena *a, const struct sql_quantified *c, struct expr *left)
{
	struct expr **args;

	if (c->bound.null || (c->all && c->has_null))
		return ex_const(a, val_bool(c->all && !c->has_null));
	args = NEW_N(a, struct expr *, 2);
	args[0] = left;
	args[1] = ex_const(a, val_copy(a, c->bound));
	return ex_call(a, c->test->u.func, args, 2);
}

/* EXPLAIN's stand-ins for unknown values have a negative position. */
struct expr *
sql_quantified_array(struct arena *a, struct expr *e)
{
	const struct expr *values = e->args[1], *test = e->args[2];
	struct sql_quantified c;
	struct ex_array array;
	struct val v;

	if (!ex_is_constant_array(values) || values->position < 0 ||
	    !sql_quantified_begin(&c, test, e->node == EX_ALL_OF) ||
	    !ex_are_quantified(test->args[0], test->args[1]) ||
	    sql_expr_volatile(e) || sql_has_subquery(e))
		return e;
	array = ex_array_open(values->u.con);
	while (ex_array_next(&array, &v))
		sql_quantified_add(&c, v);
	return sql_quantified_end(a, &c, e->args[0]);
}

const struct ex_func *
sql_array_equality(uint32_t left, uint32_t right)
{
	const struct ex_op *op = ex_op_exact(STR("="), left, right);
	const struct ex_func *f = op ? ex_func(op->func) : NULL;

	return f && f->strict && sql_op_name(f) && right != EX_TID &&
		       ex_type_kind(right) == EX_KIND_BUILTIN &&
		       !ex_type_is_record(right) && !ex_type_elem(right) &&
		       ex_type_array(right)
		   ? f
		   : NULL;
}

struct expr *
sql_equals_any(struct arena *a, struct expr *left, struct val array)
{
	uint32_t right = ex_type_elem(array.type);
	const struct ex_func *f = sql_array_equality(left->type, right);
	struct expr **args = NEW_N(a, struct expr *, 5);

	ASSERT(f);
	args[3] = ex_bound(a, 0, left->type, -1);
	args[4] = ex_bound(a, 1, right, -1);
	args[0] = left;
	args[1] = ex_const(a, array);
	args[2] = ex_call(a, f, args + 3, 2);
	return ex_op(a, EX_ANY_OF, EX_BOOL, args, 3);
}
