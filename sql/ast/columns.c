#include "sql/ast/columns.h"

#include <string.h>

/* The nodes that a walk has yet to visit. */
struct pending {
	struct sql_expr **items;
	uint32_t n, cap;
};

/* Returns a copy of e, which the walk will visit. */
static struct sql_expr *
push(struct arena *a, struct pending *p, const struct sql_expr *e)
{
	p->items =
	    arena_more(a, p->items, p->n, &p->cap, sizeof(struct sql_expr *));
	return p->items[p->n++] = arena_dup(a, e, sizeof *e);
}

/* Returns the next node, with copies of its arguments, or NULL at the end. */
static struct sql_expr *
visit(struct arena *a, struct pending *p)
{
	struct sql_expr *e = p->n ? p->items[--p->n] : NULL;

	if (!e || !e->n_args)
		return e;
	e->args = arena_dup(a, e->args, e->n_args * sizeof(struct sql_expr *));
	for (uint32_t i = e->n_args; i-- > 0;)
		e->args[i] = push(a, p, e->args[i]);
	return e;
}

static const char *
column_name(const struct sql_expr *e)
{
	if (e->kind != SQL_E_COLUMN || e->u.column.star)
		return NULL;
	return e->u.column.parts[e->u.column.n - 1];
}

const struct sql_expr *
sql_expr_find_column(
    struct arena *a, const struct sql_expr *e, const char *name)
{
	struct pending p = {0};
	const struct sql_expr *node;

	(void)push(a, &p, e);
	while ((node = visit(a, &p)))
		if (column_name(node) && strcmp(column_name(node), name) == 0)
			break;
	return node;
}

bool
sql_expr_has_star(struct arena *a, const struct sql_expr *e)
{
	struct pending p = {0};
	const struct sql_expr *node;

	(void)push(a, &p, e);
	while ((node = visit(a, &p)))
		if (node->kind == SQL_E_COLUMN && node->u.column.star)
			return true;
	return false;
}
