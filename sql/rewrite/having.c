#include "sql/rewrite/having.h"

#include "sql/rewrite/leakproof.h"
#include "sql/rewrite/operands.h"

static bool
needs_group(const struct expr *e, void *arg)
{
	const struct sql_query *q = arg;

	return sql_sub_of(e) ||
	       (e->node == EX_COLUMN &&
		   (e->u.col < q->n_aggs ||
		       !sql_may_substitute(q->groups[e->u.col - q->n_aggs])));
}

/* A subquery's output may fail, and a key of several types finds more values.
 */
static bool
is_unsafe_column(const struct expr *e, void *arg)
{
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	return e->node == EX_COLUMN &&
	       (!sql_query_column(arg, e->u.col, &r, &col) ||
		   r->kind != SQL_REL_TABLE || col->mixed);
}

/* Returns a conjunct of HAVING over the base row, or NULL if it has to stay. It
 * may only compare the keys, because a function could tell the rows of a group
 * apart. It must not fail, because it meets rows that WHERE removes. */
static struct expr *
over_base_row(struct arena *a, struct sql_query *q, struct expr *const *row,
    struct expr *e)
{
	if (sql_expr_any(e, needs_group, q) || sql_expr_volatile(e) ||
	    !sql_is_leakproof(e))
		return NULL;
	e = sql_substitute(a, e, row);
	if (!sql_expr_has(e, EX_COLUMN) ||
	    sql_expr_any(e, is_unsafe_column, q) || sql_has_subquery(e) ||
	    sql_expr_returns_set(e))
		return NULL;
	return sql_is_leakproof(e) ? e : NULL;
}

void
sql_move_having(struct arena *a, struct sql_query *q)
{
	struct sql_operands all, kept = {0}, moved = {0};
	struct expr **row;

	if (!q->having || q->n_sets)
		return;
	/* The only group exists without rows, and no aggregate reads any. */
	if (!q->n_groups && !q->n_aggs)
		q->where = ex_const(a, val_bool(false));
	if (!q->n_groups)
		return;
	row = NEW_N(a, struct expr *, q->n_aggs + q->n_groups);
	memcpy(row + q->n_aggs, q->groups, q->n_groups * sizeof *row);
	all = sql_operands_of(a, q->having, EX_AND);
	for (uint32_t i = 0; i < all.n; i++) {
		struct expr *e = over_base_row(a, q, row, all.items[i]);

		sql_operands_add(a, e ? &moved : &kept, e ? e : all.items[i]);
	}
	q->where = sql_both(a, q->where, sql_operands_expr(a, &moved, EX_AND));
	q->having = sql_operands_expr(a, &kept, EX_AND);
}
