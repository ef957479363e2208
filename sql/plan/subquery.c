#include "sql/plan/subquery.h"

#include "sql/exec/batch/prefetch.h"
#include "sql/exec/nested.h"
#include "sql/plan/estimate.h"
#include "sql/rewrite/leakproof.h"

#define LIST_ROWS_MAX 1000.0 /* of a subquery that is always read first */
#define FEW_ROWS      100.0

static struct expr *const *
conjuncts(const struct sql_query *q, uint32_t *n)
{
	*n = q->where && q->where->node == EX_AND ? q->where->n_args
						  : q->where != NULL;
	return q->where && q->where->node == EX_AND ? q->where->args
						    : &q->where;
}

/* Returns the table that e is a column of, or NULL. */
static const struct sql_rel *
table_of(const struct sql_query *q, const struct expr *e,
    const struct sql_rel_col **c)
{
	const struct sql_rel *r;

	return e->node == EX_COLUMN && sql_query_column(q, e->u.col, &r, c) &&
		       r->kind == SQL_REL_TABLE && *c != &r->mark
		   ? r
		   : NULL;
}

bool
sql_selects_few(struct sql_exec *x, const struct sql_query *q)
{
	uint32_t n;
	struct expr *const *es = conjuncts(q, &n);

	for (uint32_t i = 0; i < 2 * n; i++) {
		const struct expr *e = es[i / 2];
		const struct sql_rel_col *c;
		const struct sql_rel *r;

		if (!sql_is_hashable(e) || sql_rels_of(q, e->args[!(i % 2)]))
			continue;
		r = table_of(q, e->args[i % 2], &c);
		if (r &&
		    sql_table_rows(x, r->table) <
			FEW_ROWS * sql_distinct_values(x, r, e->args[i % 2]))
			return true;
	}
	return false;
}

const struct sql_path *
sql_postpone_subqueries(const struct sql_planning *p, const struct sql_path *j)
{
	struct sql_conjs on = {0}, filter = {0};
	struct sql_path *copy;
	struct expr *sides[2];

	if (!sql_may_prefetch(p->x) || !j->inner || j->join != SQL_FROM_INNER ||
	    j->keeps_inner || j->by_terms)
		return j;
	for (uint32_t i = 0; i < j->on.n; i++) {
		const struct sql_conj *c = &j->on.items[i];
		bool late =
		    filter.n || sql_suits_trial(sql_expr_traits(p->x, c->e));

		late &= !sql_join_key(p->q, c, j->inner->rels, sides);
		sql_conjs_add(p->x, late ? &filter : &on, *c);
	}
	if (!filter.n)
		return j;
	for (uint32_t i = 0; i < j->filter.n; i++)
		sql_conjs_add(p->x, &filter, j->filter.items[i]);
	copy = arena_dup(p->x->arena, j, sizeof *j);
	copy->on = on;
	copy->filter = filter;
	return copy;
}

/* ---- IN and NOT IN ---- */

/* Whether r is in the tree, and no outer join there can leave it out. */
static bool
is_preserved(const struct sql_join_node *j, const struct sql_rel *r)
{
	for (; j->kind != SQL_FROM_REL; j = j->left) {
		if (j->kind == SQL_FROM_FULL)
			return false;
		if (j->kind == SQL_FROM_INNER && is_preserved(j->right, r))
			return true;
	}
	return j->rel == r;
}

static bool
is_never_null(const struct sql_query *q, const struct expr *e)
{
	const struct sql_rel_col *c;
	const struct sql_rel *r = table_of(q, e, &c);
	const struct cl_column *column =
	    r ? cl_table_column_id(r->table, c->id) : NULL;

	return column && column->flags & CL_COL_NOT_NULL &&
	       is_preserved(q->from, r);
}

static bool
has_only_plain_tables(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->kind != SQL_REL_TABLE ||
		    q->rels[i]->table->open)
			return false;
	return q->n_rels > 0;
}

/* The rows of a grouped subquery are too hard to estimate. NOT IN is an anti
 * join only where neither side can be NULL. */
static bool
may_join(struct sql_exec *x, const struct sql_query *q, const struct expr *call,
    bool negated)
{
	const struct sql_sub *sub = sql_sub_of(call);
	const struct sql_rel_col *c;
	const struct sql_query *s;
	const struct sql_rel *r;

	if (!sub || sub->kind != SQL_SUB_ANY || call->n_args != 1 ||
	    !sql_is_hashable(sub->test) || q->n_rels == SQL_RELS_MAX)
		return false;
	s = sub->query;
	r = table_of(q, call->args[0], &c);
	if (!r || r->table->open || !has_only_plain_tables(s) || s->limit ||
	    s->offset || !sql_select_is_projection(s) ||
	    !sql_suits_trial(sql_query_traits(x, s)))
		return false;
	return !negated || (is_never_null(q, call->args[0]) &&
			       is_never_null(s, s->outs[0].expr));
}

/* Returns a copy of q that joins the subquery as its last relation. */
static struct sql_query *
with_join(struct arena *a, const struct sql_query *from,
    const struct expr *call, bool negated)
{
	const struct sql_sub *sub = sql_sub_of(call);
	const struct expr *out = sub->query->outs[0].expr;
	struct sql_query *q = arena_dup(a, from, sizeof *q);
	struct expr *pair[2] = {
	    call->args[0], sql_column_for(a, q->width, out)};
	struct sql_join_node *j = NEW_N(a, struct sql_join_node, 2);
	struct sql_rel *r = NEW(a, struct sql_rel);

	*r = (struct sql_rel){.kind = SQL_REL_QUERY,
	    .name = "ANY_subquery",
	    .query = sub->query,
	    .n_cols = 1,
	    .cols = NEW(a, struct sql_rel_col),
	    .n_used = 1,
	    .used = NEW(a, uint32_t)};
	r->cols[0] = sql_column_like(sub->query->outs[0].name, out, 0);
	r->cols[0].pos = ++q->width;
	q->rels = NEW_N(a, struct sql_rel *, q->n_rels + 1);
	memcpy(q->rels, from->rels, q->n_rels * sizeof *q->rels);
	q->rels[q->n_rels++] = r;
	j[1] = (struct sql_join_node){.kind = SQL_FROM_REL, .rel = r};
	j[0] = (struct sql_join_node){negated ? SQL_FROM_ANTI : SQL_FROM_SEMI,
	    NULL, q->from, &j[1], sql_substitute(a, sub->test, pair)};
	q->from = j;
	return q;
}

/* A nested run reuses the list of the run before it. BEGIN ATOMIC PARTITION
 * needs the list, and a recheck of a locked row needs the condition. */
struct err *
sql_join_large_lists(struct sql_exec *x, const struct sql_query **q)
{
	struct sql_query *joined = NULL;
	struct expr *const *es, **kept;
	uint32_t n, n_kept = 0;

	if (!x->plan->nested.n_subs || x->parent || !x->src ||
	    !x->src->ignores_reach || (*q)->n_locked || (*q)->locking ||
	    x->plan->effects || x->env->for_cursor)
		return NULL;
	es = conjuncts(*q, &n);
	kept = NEW_N(x->arena, struct expr *, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		bool negated = es[i]->node == EX_NOT;
		const struct expr *call = negated ? es[i]->args[0] : es[i];
		struct sql_path path = {0};
		struct sql_query *with;

		kept[n_kept++] = es[i];
		if (!may_join(x, *q, call, negated))
			continue;
		with = with_join(x->arena, *q, call, negated);
		path.rel = with->rels[with->n_rels - 1];
		TRY(sql_price_rel(
		    &(struct sql_planning){.x = x, .q = with}, &path));
		if (path.rows <= LIST_ROWS_MAX)
			continue;
		sql_note_joined(x, sql_sub_of(call));
		*q = joined = with;
		n_kept--;
	}
	if (joined)
		joined->where = sql_join_and(x, kept, n_kept);
	return NULL;
}

/* ---- WITH ---- */

/* Whether each run of the query returns the same rows. */
static bool
is_repeatable(struct sql_exec *x, const struct sql_bound_cte *cte)
{
	const struct sql_query *q = cte->query;

	if (cte->change || cte->ast->materialized || x->plan->change ||
	    x->plan->writing_ctes || x->plan->settings_vary || !x->src ||
	    x->src->lags || !sql_query_is_simple(q) ||
	    !has_only_plain_tables(q) ||
	    (q->where && sql_has_subquery(q->where)))
		return false;
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_has_subquery(q->outs[i].expr))
			return false;
	return sql_suits_trial(sql_query_traits(x, q));
}

/* Only leakproof conditions move into the query, since others could fail on the
 * rows that it leaves out. */
struct err *
sql_cte_reference(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct sql_node **out)
{
	struct sql_exec *x = p->x;
	struct sql_path whole = {0}, part = {0};

	if (!conjs->n || x->parent || !is_repeatable(x, r->with))
		return sql_cte_node(x, r, p->flat, out);
	whole.rel = part.rel = arena_dup(x->arena, r, sizeof *r);
	part.rel->kind = SQL_REL_QUERY;
	part.rel->query = r->with->query;
	for (uint32_t i = 0; i < conjs->n; i++)
		if (sql_is_leakproof(conjs->items[i].e))
			sql_conjs_add(x, &part.filter, conjs->items[i]);
	TRY(sql_price_rel(p, &whole));
	TRY(sql_price_rel(p, &part));
	if (2 * r->with->n_refs * part.cost > whole.cost)
		return sql_cte_node(x, r, p->flat, out);
	return sql_subquery_node(x, p->q, r,
	    sql_push_down(x, p->q, part.rel, &part.filter), p->flat, out);
}
