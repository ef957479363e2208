#include "sql/plan/long_overlap.h"

#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/array/syntax.h"

#define ELEMENTS_MIN 64u
#define DEPTH_MAX    8u

static bool
is_long_array(const struct expr *e)
{
	uint32_t element = ex_type_elem(e->type), n;

	if (e->node != EX_CONST || e->u.con.null ||
	    ex_type_kind(element) != EX_KIND_BUILTIN ||
	    ex_type_is_record(element) || !ex_type(element)->cmp)
		return false;
	n = ex_array_open(e->u.con).n;
	return n >= ELEMENTS_MIN && n < EX_NODES_MAX;
}

/* Returns ANY (element of `array` IN (constants)), whose left side is unused.
 */
static struct expr *
any_listed(struct sql_exec *x, struct expr *array, struct val constants)
{
	struct arena *a = x->arena;
	struct ex_array r = ex_array_open(constants);
	struct expr **list = NEW_N(a, struct expr *, r.n + 1);
	struct expr **args = NEW_N(a, struct expr *, 3);
	uint32_t n = 0;
	struct val v;

	list[n++] = ex_bound(a, 1, r.elem, -1);
	while (ex_array_next(&r, &v))
		list[n++] = ex_const(a, v);
	args[0] = ex_const(a, val_bool(true));
	args[1] = array;
	args[2] = sql_fold_condition(x, ex_op(a, EX_IN, EX_BOOL, list, n));
	return ex_op(a, EX_ANY_OF, EX_BOOL, args, 3);
}

static struct expr *
rewritten(struct sql_exec *x, struct expr *e, uint32_t depth)
{
	struct expr *copy = e;

	if (e->node == EX_CALL && !e->u.func->stored &&
	    e->u.func->id == EX_FN_ARRAY_OVERLAP &&
	    e->args[0]->type == e->args[1]->type)
		for (uint32_t i = 0; i < 2; i++)
			if (is_long_array(e->args[i]))
				return any_listed(
				    x, e->args[!i], e->args[i]->u.con);
	if ((e->node != EX_AND && e->node != EX_OR) || depth == DEPTH_MAX)
		return e;
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *arg = rewritten(x, e->args[i], depth + 1);

		if (arg == e->args[i])
			continue;
		if (copy == e) {
			copy = arena_dup(x->arena, e, sizeof *e);
			copy->args = arena_dup(
			    x->arena, e->args, e->n_args * sizeof *e->args);
		}
		copy->args[i] = arg;
	}
	return copy;
}

struct expr *
sql_with_overlap_lists(struct sql_exec *x, struct expr *e)
{
	struct expr *lists = e ? rewritten(x, e, 0) : NULL;

	return lists != e && ex_can_travel(lists) &&
		       !mutate("overlap_is_no_list")
		   ? lists
		   : e;
}
