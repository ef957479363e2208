#include "sql/plan/tree.h"

struct sql_plan_node *
sql_plan_new(struct sql_exec *x, const struct sql_plan_node *node)
{
	struct sql_plan_node *n = arena_dup(x->arena, node, sizeof *n);

	n->x = x;
	return n;
}

struct sql_plan_node *
sql_filter_plan(struct sql_exec *x, const struct sql_query *q,
    struct sql_plan_node *child, struct expr *cond, uint32_t width)
{
	return SQL_PLAN(x, FILTER, .left = child, .width = width, .query = q,
	    .u.filter.cond = cond);
}

struct sql_plan_node *
sql_select_plan(struct sql_exec *x, struct sql_plan_node *child, uint32_t width,
    struct expr **es, uint32_t n)
{
	return SQL_PLAN(x, SELECT, .left = child, .width = width,
	    .u.select = {.es = es, .n = n});
}

struct sql_plan_node *
sql_agg_plan(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node *child)
{
	return SQL_PLAN(x, AGG, .left = child, .query = q, .u.agg.named = q);
}

struct sql_plan_node *
sql_partial_plan(struct sql_plan_node *child, const struct sql_query *q,
    const struct ex_program *p, bool at_nodes)
{
	return SQL_PLAN(child->x, PARTIAL, .left = child, .width = q->width,
	    .query = q, .u.partial = {p, at_nodes});
}

struct sql_plan_node *
sql_sort_plan(struct sql_exec *x, struct sql_plan_node *child, uint32_t width,
    const struct sql_sort_key *keys, uint32_t n, uint64_t top)
{
	return SQL_PLAN(x, SORT, .left = child, .width = width, .keys = keys,
	    .n_keys = n, .u.sort.top = top);
}

void
sql_sort_per_group(
    struct sql_plan_node *sort, uint32_t n, uint64_t rows, enum ex_ties ties)
{
	ASSERT(sort->kind == SQL_PLAN_SORT);
	ASSERT(n <= sort->n_keys && !sort->u.sort.top);
	sort->u.sort.n_group = n;
	sort->u.sort.per_group = rows;
	sort->u.sort.ties = ties;
}

struct sql_plan_node *
sql_limit_plan(struct sql_exec *x, struct sql_plan_node *child, uint64_t skip,
    uint64_t count, const struct sql_sort_key *ties, uint32_t n_ties)
{
	return SQL_PLAN(x, LIMIT, .left = child, .keys = ties, .n_keys = n_ties,
	    .u.limit = {skip, count});
}

struct err *
sql_subquery_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_query *query, struct val *flat,
    struct sql_plan_node **out)
{
	*out = SQL_PLAN(x, RELATION, .query = q, .flat = flat,
	    .u.rel = {.rel = r, .query = query});
	return r->lateral && !x->explain
		   ? NULL
		   : sql_plan_query(x, query, &(*out)->left);
}

struct err *
sql_plan_setop(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	const struct sql_setop *op = q->setop;
	struct sql_plan_node **in =
	    NEW_N(x->arena, struct sql_plan_node *, op->n);
	/* The plan of an iteration depends on the size of its working table. */
	uint32_t n = op->recursion && !x->explain ? 1 : op->n;

	TRY(sql_check_stack(x->arena, 0));
	for (uint32_t i = 0; i < n; i++) {
		TRY(sql_plan_query(x, op->branches[i], &in[i]));
		TRY(arena_check(x->arena));
	}
	*out = SQL_PLAN(x, UNION, .query = q, .u.inputs = {in, n});
	if (q->kind == SQL_SELECT_UNION && !op->recursion)
		return NULL;
	(*out)->kind = op->recursion ? SQL_PLAN_RECURSION : SQL_PLAN_SETOP;
	(*out)->left = in[0];
	(*out)->right = in[1];
	return NULL;
}

/* ---- notes ---- */

struct sql_plan_notes *
sql_notes_of(struct sql_plan_node *n)
{
	if (!n->notes)
		n->notes = NEW(n->x->arena, struct sql_plan_notes);
	return n->notes;
}

void
sql_note_sort(
    struct sql_plan_node *n, const struct sql_query *q, struct expr *const *es)
{
	if (!n->x->plan->explain)
		return;
	sql_notes_of(n)->sort_query = arena_dup(n->x->arena, q, sizeof *q);
	n->notes->sort_exprs = es;
}

void
sql_note_groups(struct sql_plan_node *n, const struct sql_query *q,
    struct expr *const *es, uint32_t count, bool streams)
{
	if (!n->x->plan->explain)
		return;
	sql_notes_of(n)->grouped = q;
	n->notes->groups = es;
	n->notes->n_groups = count;
	n->notes->streams = streams;
}
