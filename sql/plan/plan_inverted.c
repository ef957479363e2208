/* The choice of an inverted index. The scan goes by primary key, and all its
 * conditions remain filters: the index only saves the nodes from reading rows.
 *
 * There are no statistics of terms at this point. So an inverted index is used
 * whenever the conditions ask for terms, unless a key names single rows or a
 * join may be looking rows up by it. */
#include "expr/inverted/inverted.h"
#include "sql/plan/plan_int.h"

static struct ex_term_query
query_of(const struct sql_key *k, struct expr *all)
{
	const struct expr *columns[CL_INDEX_COLUMNS_MAX] = {NULL};
	const struct sql_rel *r = k->rel;

	for (uint32_t i = 0; i < k->index->n_columns; i++) {
		const struct cl_column *col = k->cols[i].col;

		columns[i] = k->cols[i].tree;
		if (!col || col->flags & CL_COL_MIXED)
			continue;
		for (uint32_t n = 0; n < r->n_cols; n++)
			if (r->cols[n].id == col->id && r->cols[n].pos)
				columns[i] = ex_column(k->x->arena,
				    r->cols[n].pos - 1, col->type, col->typmod);
	}
	return ex_inverted_query(k->x->arena, k->index, columns, all);
}

/* More is better: a search index may also rank, and each term of an AND leaves
 * fewer rows. */
static uint32_t
merit(const struct cl_index *index, const struct ex_term_query *q)
{
	if (q->op == EX_TERM_ANY)
		return 0;
	if (q->op == EX_TERM_NONE)
		return UINT32_MAX;
	return (ex_index_is_search(index) ? 2 * EX_TERM_NODES_MAX : 0) +
	       (q->op == EX_TERM_AND ? 2 * q->n_args
				     : 1 + (q->op == EX_TERM_IS));
}

static bool
key_is_preferred(const struct sql_choice *c)
{
	return sql_key_is_exact(c->best) || c->best->empty ||
	       (c->best != c->pkey && c->best->cols[0].has_eq && c->query &&
		   c->query->n_rels > 1);
}

void
sql_plan_inverted(struct sql_choice *c, struct sql_reach *out)
{
	struct sql_exec *x = c->pkey->x;
	struct expr **conds = NULL;
	uint32_t best = 0;

	if (!c->n_inverted || !c->n || key_is_preferred(c))
		return;
	conds = NEW_N(x->arena, struct expr *, c->n);
	for (uint32_t i = 0; i < c->n; i++)
		conds[i] = c->conjs[i].e;
	for (uint32_t i = 0; i < c->n_inverted; i++) {
		const struct sql_key *k = c->inverted[i];
		struct ex_term_query q =
		    query_of(k, ex_op(x->arena, EX_AND, EX_BOOL, conds, c->n));

		if (merit(k->index, &q) <= best)
			continue;
		best = merit(k->index, &q);
		out->inverted = k->index;
		out->terms = arena_dup(x->arena, &q, sizeof q);
		c->best = c->pkey;
	}
}
