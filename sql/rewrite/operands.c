#include "sql/rewrite/operands.h"

#define DEPTH_MAX 16

void
sql_operands_add(struct arena *a, struct sql_operands *to, struct expr *e)
{
	to->items = arena_more(a, to->items, to->n, &to->cap, sizeof e);
	to->items[to->n++] = e;
}

static void
collect(struct arena *a, struct expr *e, enum ex_node node, unsigned depth,
    struct sql_operands *to)
{
	if (e->node != node || depth == DEPTH_MAX) {
		sql_operands_add(a, to, e);
		return;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		collect(a, e->args[i], node, depth + 1, to);
}

struct sql_operands
sql_operands_of(struct arena *a, struct expr *e, enum ex_node node)
{
	struct sql_operands all = {0};

	collect(a, e, node, 0, &all);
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
