#include "sql/plan/subquery.h"

#include <math.h>

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "sql/plan/condition.h"
#include "sql/plan/estimate.h"
#include "sql/plan/session_use.h"
#include "sql/plan/traits.h"
#include "sql/rewrite/leakproof.h"

#define LIST_ROWS_MAX  1000.0 /* of a subquery that is always read first */
#define LIST_TRIPS_MAX 3.0    /* the cost of such a subquery, in round trips */
#define REPEATS_MIN    8.0
#define REFS_MAX       4u   /* of a WITH query that each of them computes */
#define INLINE_BIAS    1.25 /* a shared run also stores and rereads its rows */
#define FEW_ROWS       100.0
#define DEPTH_MAX      8u /* of the subqueries in FROM of one that is joined */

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

bool
sql_is_repeated(const struct sql_exec *x)
{
	const struct sql_nested *n = &x->plan->nested;

	for (; x->parent; x = x->parent) {
		if (!x->boundary || x->boundary->n_captures ||
		    x->boundary->needs)
			return true;
		for (uint32_t i = 0; i < n->n_ctes; i++)
			if (n->ctes[i]->iteration == x->boundary)
				return true;
	}
	return false;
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

bool
sql_filters_scan(const struct sql_query *q, const struct sql_rel *r,
    const struct sql_sub *sub)
{
	uint32_t n;
	struct expr *const *es = conjuncts(q, &n);

	for (uint32_t i = 0; i < n; i++)
		if (sql_sub_of(es[i]) == sub)
			return is_preserved(q->from, r);
	return false;
}

static bool
is_never_null(
    const struct sql_exec *x, const struct sql_query *q, const struct expr *e)
{
	const struct sql_rel_col *c;
	const struct sql_rel *r = table_of(q, e, &c);
	const struct cl_column *column =
	    r ? cl_table_column_id(r->table, c->id) : NULL;
	uint32_t n;
	struct expr *const *es = conjuncts(q, &n);

	for (uint32_t i = 0; r && i < n; i++)
		if (es[i]->node == EX_IS_NOT_NULL &&
		    ex_equal(es[i]->args[0], e))
			return true;
	/* An inheritance child may drop its NOT NULL. */
	return column && column->flags & CL_COL_NOT_NULL &&
	       !cl_is_hierarchy(r->table) &&
	       (!x->env->old_snapshot || cl_table_in_key(r->table, c->id)) &&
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

bool
sql_list_repeats(struct sql_exec *x, const struct sql_sub *sub)
{
	const struct sql_query *q = sub->query;
	const struct sql_rel_col *c;
	const struct sql_rel *r;
	double rows;

	if (sub->kind != SQL_SUB_ANY || sub->boundary->n_captures ||
	    q->n_outs != 1 || !sql_query_is_simple(q) ||
	    !has_only_plain_tables(q) || sql_query_locks(q) ||
	    !sql_is_hashable(sub->test) ||
	    sub->test->args[1]->node != EX_COLUMN ||
	    !(r = table_of(q, q->outs[0].expr, &c)))
		return false;
	rows = sql_table_rows(x, r->table);
	return rows > LIST_ROWS_MAX && !sql_selects_few(x, q) &&
	       rows > REPEATS_MIN * sql_distinct_values(x, r, q->outs[0].expr);
}

/* The keys of an open table also find values of other types. */
static bool
may_read_open_table(const struct sql_query *q, unsigned depth)
{
	if (depth == DEPTH_MAX)
		return true;
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++)
		if (may_read_open_table(q->setop->branches[i], depth + 1))
			return true;
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		if (r->kind == SQL_REL_QUERY
			? may_read_open_table(r->query, depth + 1)
			: r->table && r->table->open)
			return true;
	}
	return false;
}

bool
sql_may_read_open_table(const struct sql_query *q)
{
	return may_read_open_table(q, 0);
}

/* Whether the estimate of its rows can be trusted. */
static bool
is_plain_list(const struct sql_query *q)
{
	return has_only_plain_tables(q) && sql_select_is_projection(q);
}

/* Returns the table that operand i of IN is computed from, or NULL. */
static const struct sql_rel *
operand_table(const struct sql_query *q, const struct expr *call, uint32_t i)
{
	return sql_only_table(q, sql_rels_of(q, call->args[i]));
}

/* NOT IN is an anti join only where neither side can be NULL. */
static bool
may_join(struct sql_exec *x, const struct sql_query *q, const struct expr *call,
    bool negated)
{
	const struct sql_sub *sub = sql_sub_of(call);
	uint32_t n = call->n_args;
	const struct sql_query *s;

	if (!sub || sub->kind != SQL_SUB_ANY || !n || n != sub->n_left ||
	    (n > 1 && (sub->test->node != EX_AND || sub->test->n_args != n)) ||
	    q->n_rels == SQL_RELS_MAX)
		return false;
	s = sub->query;
	if (sql_may_read_open_table(s) || s->limit || s->offset ||
	    (negated && !is_plain_list(s)))
		return false;
	for (uint32_t i = 0; i < n; i++) {
		const struct sql_rel *r = operand_table(q, call, i);
		const struct expr *e = call->args[i];

		if (!r || r->table->open || sql_has_subquery(e) ||
		    sql_expr_volatile(e) ||
		    !sql_is_hashable(n > 1 ? sub->test->args[i] : sub->test) ||
		    sql_output_is_guarded(s, i) ||
		    (negated && !(is_never_null(x, q, e) &&
				    is_never_null(x, s, s->outs[i].expr))))
			return false;
	}
	return sql_suits_trial(sql_query_traits(x, s));
}

/* Returns a copy of q that joins the subquery as its last relation. */
static struct sql_query *
with_join(struct arena *a, const struct sql_query *from,
    const struct expr *call, bool negated)
{
	const struct sql_sub *sub = sql_sub_of(call);
	const uint32_t n = sub->n_left;
	struct sql_query *q = arena_dup(a, from, sizeof *q);
	struct expr **pair = NEW_N(a, struct expr *, 2 * n);
	struct sql_join_node *j = NEW_N(a, struct sql_join_node, 2);
	struct sql_rel *r = NEW(a, struct sql_rel);

	*r = (struct sql_rel){.kind = SQL_REL_QUERY,
	    .name = "ANY_subquery",
	    .query = sub->query,
	    .n_cols = n,
	    .cols = NEW_N(a, struct sql_rel_col, n),
	    .n_used = n,
	    .used = NEW_N(a, uint32_t, n)};
	for (uint32_t i = 0; i < n; i++) {
		const struct sql_out *out = &sub->query->outs[i];

		pair[i] = call->args[i];
		pair[n + i] = sql_column_for(a, q->width, out->expr);
		r->cols[i] = sql_column_like(out->name, out->expr, i);
		r->cols[i].pos = ++q->width;
		r->used[i] = i;
	}
	q->rels = NEW_N(a, struct sql_rel *, q->n_rels + 1);
	memcpy(q->rels, from->rels, q->n_rels * sizeof *q->rels);
	q->rels[q->n_rels++] = r;
	j[1] = (struct sql_join_node){.kind = SQL_FROM_REL, .rel = r};
	j[0] = (struct sql_join_node){negated ? SQL_FROM_ANTI : SQL_FROM_SEMI,
	    NULL, q->from, &j[1], sql_substitute(a, sub->test, pair)};
	q->from = j;
	return q;
}

/* Whether this node, apart from its arguments, may fail for some row. */
static bool
may_fail(const struct expr *e, void *arg)
{
	struct expr node = *e, columns[2], *args[2] = {columns, columns + 1};

	if ((e->node != EX_CALL && e->node != EX_TYPMOD) ||
	    !sql_expr_any(e, sql_is_variable, arg))
		return false;
	if (e->n_args > 2)
		return true;
	for (uint32_t i = 0; i < e->n_args; i++)
		columns[i] =
		    (struct expr){.node = EX_COLUMN, .type = e->args[i]->type};
	node.args = args;
	return !sql_is_leakproof(&node) && sql_node_may_fail(e);
}

/* Removes the joined condition from WHERE. A list keeps rows from the other
 * conditions, so those that may fail move into the join, behind its equality.
 * Returns false if that is impossible. */
static bool
move_conditions(
    struct sql_exec *x, struct sql_query *q, const struct expr *joined)
{
	struct expr *moved = NULL;
	struct sql_join_node *j = q->from;
	uint32_t n;
	struct expr *const *es = conjuncts(q, &n);
	struct sql_operands safe = {0};
	bool key_may_fail = false;

	for (uint32_t i = 0; i < n; i++) {
		if (!sql_expr_any(es[i], may_fail, NULL)) {
			if (es[i] != joined)
				sql_operands_add(x->arena, &safe, es[i]);
		} else if (es[i] == joined && q->n_rels == 2) {
			key_may_fail = true;
		} else if (j->kind != SQL_FROM_SEMI || q->n_rels > 2 ||
			   sql_has_subquery(es[i]) ||
			   sql_expr_volatile(es[i])) {
			return false;
		} else {
			moved = sql_both(x->arena, moved, es[i]);
		}
	}
	q->where = sql_join_and(x, safe.items, safe.n);
	if (moved)
		j->on = sql_behind(x->arena, j->on, moved);
	return !(moved && key_may_fail);
}

/* Whether a join may replace a long list even if it reads all of its rows. A
 * list serves every run, and locks rows in key order. The estimate of a list
 * knows nothing of the values of its own subqueries. */
static bool
may_join_whole(const struct sql_exec *x, const struct sql_query *q,
    const struct sql_query *list)
{
	return is_plain_list(list) && !sql_is_repeated(x) &&
	       (!list->where || !sql_has_subquery(list->where) ||
		   mutate("nested_list_counts_as_long")) &&
	       (!q->n_locked || q->limit);
}

/* Joins the subquery of a condition if it has many rows, or if lookups make the
 * whole query cheaper than the subquery alone. Repeated runs look up until they
 * have spent the cost of the list, and then share it. */
static struct err *
try_join(struct sql_exec *x, const struct sql_query **q, const struct expr *e,
    bool fallible)
{
	bool negated = e->node == EX_NOT, looks_up = false;
	const struct expr *call = negated ? e->args[0] : e;
	const struct sql_sub *sub = sql_sub_of(call);
	const struct sql_planning p = {.x = x, .q = *q};
	struct sql_path list = {0}, join = {0};
	struct sql_query *with;
	struct sql_rel *r;
	double spent;

	if (!may_join(x, *q, call, negated))
		return NULL;
	spent = sql_is_repeated(x) ? x->services->cost_of_joins(x, sub) : 0;
	if (isinf(spent))
		return NULL;
	with = with_join(x->arena, *q, call, negated);
	if (!move_conditions(x, with, e))
		return NULL;
	r = with->rels[with->n_rels - 1];
	TRY(sql_price_subquery(&p, r->query, &list));
	if (list.cost >
	    LIST_TRIPS_MAX *
		sql_round_trip_cost(x, operand_table(*q, call, 0)->table)) {
		TRY(sql_price_subquery(&p, with, &join));
		looks_up = spent + join.cost < list.cost;
	}
	if (!looks_up && (fallible || list.rows <= LIST_ROWS_MAX ||
			     !may_join_whole(x, *q, r->query)))
		return NULL;
	/* The nodes can then skip all rows of a value but the first. */
	if (sql_list_repeats(x, sub) &&
	    (looks_up || !mutate("joined_list_repeats"))) {
		r->query = arena_dup(x->arena, r->query, sizeof *r->query);
		r->query->distinct = true;
	}
	x->services->note_joined(x, sub, join.cost);
	*q = with;
	return NULL;
}

/* Conditions that may fail can follow only one of several joins. */
static struct err *
join_large_lists(struct sql_exec *x, const struct sql_query **q)
{
	const struct sql_query *written = *q;
	uint32_t n;
	struct expr *const *es = conjuncts(written, &n);
	bool fallible = n && sql_expr_any(written->where, may_fail, NULL);

	for (uint32_t i = 0; i < n && !(fallible && *q != written); i++)
		TRY(try_join(x, q, es[i], fallible));
	return NULL;
}

/* ---- WITH ---- */

/* Whether each run of the query returns the same rows. */
static bool
is_repeatable(struct sql_exec *x, const struct sql_bound_cte *cte)
{
	const struct sql_query *q = cte->query;

	if (x->plan->calls_routines || cte->change || cte->ast->materialized ||
	    x->plan->change || x->plan->writing_ctes ||
	    (x->plan->settings_vary && sql_query_reads_settings(q)) ||
	    x->src->lags || !sql_query_is_simple(q) ||
	    !has_only_plain_tables(q) ||
	    (q->where && sql_has_subquery(q->where)))
		return false;
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (sql_has_subquery(q->outs[i].expr))
			return false;
	return sql_suits_trial(sql_query_traits(x, q));
}

static struct sql_join_node *
tree_with(struct arena *a, const struct sql_join_node *from,
    const struct sql_rel *old, struct sql_rel *r)
{
	struct sql_join_node *j = arena_dup(a, from, sizeof *j);

	if (j->kind != SQL_FROM_REL) {
		j->left = tree_with(a, j->left, old, r);
		j->right = tree_with(a, j->right, old, r);
	} else if (j->rel == old) {
		j->rel = r;
	}
	return j;
}

/* Inlines relation i if most of its cost is that of sending its rows, which the
 * conditions of q may avoid. It becomes a barrier, because these conditions
 * could fail on the rows that it leaves out. Adds to *share this reference's
 * part of the cost of one shared run, less the cost of sending the rows, which
 * sql_price_rel charges to every reference. */
static struct err *
inline_large_cte(
    struct sql_exec *x, const struct sql_query **q, uint32_t i, double *share)
{
	const struct sql_rel *old = (*q)->rels[i];
	struct arena *a = x->arena;
	struct sql_path path = {0};
	struct sql_query *copy;

	if (old->kind != SQL_REL_CTE || old->with->n_refs > REFS_MAX ||
	    !(*q)->where || !is_repeatable(x, old->with))
		return NULL;
	path.rel = arena_dup(a, old, sizeof *old);
	path.rel->kind = SQL_REL_QUERY;
	path.rel->query = arena_dup(a, old->with->query, sizeof *copy);
	path.rel->query->barrier = true;
	copy = arena_dup(a, *q, sizeof *copy);
	copy->rels =
	    arena_dup(a, copy->rels, copy->n_rels * sizeof *copy->rels);
	copy->rels[i] = path.rel;
	copy->from = tree_with(a, copy->from, old, path.rel);
	TRY(sql_price_rel(&(struct sql_planning){.x = x, .q = copy}, &path));
	if (path.rows <= LIST_ROWS_MAX ||
	    path.cost >= 4 * SQL_COST_ROW_SENT * path.rows)
		return NULL;
	*share += path.cost / old->with->n_refs - SQL_COST_ROW_SENT * path.rows;
	*q = copy;
	return NULL;
}

static bool
ignores_duplicates(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_aggs; i++)
		if (!q->aggs[i].distinct && !ex_agg_extreme(q->aggs[i].agg))
			return false;
	return q->grouped || q->distinct || q->n_distinct_on;
}

/* Whether q may read far fewer rows than its price assumes. The price ignores
 * LIMIT, the values of subqueries that run while q is planned, and the plans
 * that skip rows for min, max and DISTINCT. */
static bool
may_beat_price(const struct sql_query *q)
{
	return q->limit || sql_has_subquery(q->where) ||
	       (q->n_rels == 1 && ignores_duplicates(q));
}

/* Inlines the large WITH queries of *q, unless its conditions leave so many
 * rows that one shared run is cheaper. The references are priced together,
 * because one that is filtered can supply the keys for another. */
static struct err *
inline_large_ctes(struct sql_exec *x, const struct sql_query **q)
{
	const struct sql_planning p = {.x = x, .q = *q};
	const struct sql_query *inlined = *q;
	struct sql_path shared = {0}, apart = {0};
	double share = 0;

	for (uint32_t i = 0; i < inlined->n_rels; i++)
		TRY(inline_large_cte(x, &inlined, i, &share));
	if (inlined != *q && !may_beat_price(*q)) {
		TRY(sql_price_subquery(&p, *q, &shared));
		TRY(sql_price_subquery(&p, inlined, &apart));
		if (apart.cost > INLINE_BIAS * (shared.cost + share))
			return NULL;
	}
	*q = inlined;
	return NULL;
}

/* BEGIN ATOMIC PARTITION needs the values of a list. A trial run knows its
 * query by its address. */
struct err *
sql_unnest_large(struct sql_exec *x, const struct sql_query **q)
{
	const struct sql_nested *n = &x->plan->nested;

	if ((!n->n_subs && !n->n_ctes) || n->n_searches || x->trial ||
	    !x->src || (x->src->ops->reach && !x->src->ignores_reach) ||
	    sql_observes_own_effects(x->plan))
		return NULL;
	if (n->n_ctes && !sql_is_repeated(x))
		TRY(inline_large_ctes(x, q));
	return join_large_lists(x, q);
}
