#include "sql/rewrite/operands.h"

void
sql_operands_add(struct arena *a, struct sql_operands *to, struct expr *e)
{
	to->items = arena_more(a, to->items, to->n, &to->cap, sizeof e);
	to->items[to->n++] = e;
}

static bool
has_argument(const struct expr *e, enum ex_node node)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		if (e->args[i]->node == node)
			return true;
	return false;
}

static struct sql_operands
copy_of(struct arena *a, struct expr *const *items, uint32_t n)
{
	return (struct sql_operands){
	    arena_dup(a, items, n * sizeof *items), n, n};
}

struct sql_operands
sql_operands_of(struct arena *a, struct expr *e, enum ex_node node)
{
	struct sql_operands all = {0}, stack = {0};

	if (e->node != node)
		return copy_of(a, &e, 1);
	if (!has_argument(e, node))
		return copy_of(a, e->args, e->n_args);
	for (sql_operands_add(a, &stack, e); stack.n;) {
		e = stack.items[--stack.n];
		if (e->node != node)
			sql_operands_add(a, &all, e);
		for (uint32_t i = e->n_args; e->node == node && i-- > 0;)
			sql_operands_add(a, &stack, e->args[i]);
	}
	return all;
}

struct expr *
sql_operands_expr(
    struct arena *a, const struct sql_operands *all, enum ex_node node)
{
	if (all->n < 2)
		return all->n ? all->items[0] : NULL;
	return ex_op(a, node, EX_BOOL, all->items, all->n);
}
