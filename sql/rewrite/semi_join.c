/* Turns EXISTS, NOT EXISTS and IN conditions of WHERE into semi and anti joins,
 * so that the planner can batch their lookups or hash their rows instead of
 * running a subquery for each row. */
#include "base/mutate.h"
#include "expr/op.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/new_refusal.h"
#include "sql/rewrite/leakproof.h"
#include "sql/rewrite/operands.h"
#include "sql/rewrite/truth_test.h"
#include "sql/rewrite/walk.h"

static bool
reads_table(const struct sql_query *q)
{
	if (q->setop)
		return true;
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->kind != SQL_REL_FUNCTION &&
		    !(q->rels[i]->query &&
			q->rels[i]->query->kind == SQL_SELECT_VALUES))
			return true;
	return false;
}

struct slot_search {
	struct sql_walk walk;
	const struct sql_boundary *boundary;
};

static bool
reads_slot(const struct expr *e, void *arg)
{
	const struct slot_search *s = arg;

	return !e->n_args && sql_reads_slots(s->boundary, e);
}

/* A subquery of FROM reads the slots without a boundary of its own. */
static bool
from_reads_slots(const struct sql_boundary *x, const struct sql_join_node *j)
{
	struct slot_search s = {.walk.expr = reads_slot, .boundary = x};

	if (x->n_captures)
		sql_walk_tree(&s.walk, j);
	return s.walk.matched;
}

/* Whether a join could change which rows are locked. No condition passes a
 * LIMIT, so a subquery that has one locks the same rows for any partner. It may
 * do so even if there is none, which programs of 0.5.0 do not expect. */
static bool
locks_depend_on_join(const struct sql_bind *b, const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		if (r->lock ||
		    (r->query && sql_query_locks(r->query) &&
			(r->lateral || !r->query->limit ||
			    sql_session_is_for_11(b->arena, b->env))))
			return true;
	}
	return false;
}

static bool
may_fail(const struct expr *e, void *arg)
{
	(void)arg;
	return !sql_is_leakproof(e);
}

static bool
has_correlated_equality(struct arena *a, const struct sql_sub *sub)
{
	struct sql_operands all = {0};

	if (sub->query->where)
		all = sql_operands_of(a, sub->query->where, EX_AND);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct expr *e = all.items[i];
		const struct ex_op *op = e->node == EX_CALL && e->n_args == 2
					     ? ex_op_of(e->u.func)
					     : NULL;

		if (op && strcmp(op->name, "=") == 0 &&
		    sql_reads_slots(sub->boundary, e->args[0]) !=
			sql_reads_slots(sub->boundary, e->args[1]))
			return true;
	}
	return false;
}

/* A run for one outer row gives its values to the subqueries of FROM, and stops
 * at its first match. A join may compute all their rows. So these must not
 * fail, unless a LIMIT keeps the values out anyway, and the join needs a key.
 */
static bool
needs_own_runs(struct arena *a, const struct sql_sub *sub)
{
	const struct sql_query *q = sub->query;

	for (uint32_t i = 0; sub->boundary->n_captures && i < q->n_rels; i++) {
		const struct sql_query *from = q->rels[i]->query;
		struct sql_walk w = {.expr = may_fail};

		if (!from ||
		    (from->kind == SQL_SELECT_VALUES && !q->rels[i]->lateral))
			continue;
		if (!from->limit)
			sql_walk_query(&w, from);
		if (w.matched || q->rels[i]->lateral ||
		    mutate("batch_not_joined") ||
		    !has_correlated_equality(a, sub))
			return true;
	}
	return false;
}

static bool
is_true_limit(const struct expr *e)
{
	while (e->node == EX_CALL && e->n_args == 1 && e->type == EX_INT8 &&
	       e->args[0]->type == EX_INT4 &&
	       strcmp(e->u.func->name, "int8") == 0)
		e = e->args[0];
	return e->node == EX_CONST && (e->u.con.null || e->u.con.u.i > 0);
}

/* Whether the relations of a subquery can move into q. */
static bool
may_flatten(const struct sql_bind *b, const struct sql_query *q,
    const struct sql_sub *sub)
{
	struct sql_query shape = *sub->query;
	const struct sql_boundary *x = sub->boundary;

	/* Neither duplicates nor order matter, nor a LIMIT for EXISTS. */
	shape.distinct = false;
	shape.n_sort = 0;
	if (sub->kind == SQL_SUB_EXISTS && shape.limit &&
	    is_true_limit(shape.limit))
		shape.limit = NULL;
	return shape.from && sql_query_is_simple(&shape) && !x->needed &&
	       !shape.absorbed && !locks_depend_on_join(b, &shape) &&
	       q->n_rels + shape.n_rels <= SQL_RELS_MAX &&
	       !from_reads_slots(x, shape.from) &&
	       !needs_own_runs(b->arena, sub);
}

/* Returns the test of an IN over the base row of q, given its right side. */
static struct expr *
test_over(
    struct sql_bind *b, const struct expr *call, struct expr *const *right)
{
	const struct sql_sub *sub = sql_sub_of(call);
	struct expr **row = NEW_N(b->arena, struct expr *, 2 * sub->n_left);

	for (uint32_t i = 0; i < sub->n_left; i++) {
		row[i] = call->args[i];
		row[sub->n_left + i] = right[i];
	}
	return sql_substitute(b->arena, sub->test, row);
}

static struct err *
flatten(struct sql_bind *b, struct sql_query *q, const struct expr *call,
    struct sql_join_node *j)
{
	const struct sql_sub *sub = sql_sub_of(call);
	struct sql_query *inner = sub->query;
	struct expr **right = NEW_N(b->arena, struct expr *, sub->n_left + 1);

	TRY(sql_absorb_query(b, q, inner));
	j->right = inner->from;
	j->on = inner->where;
	for (uint32_t i = 0; i < sub->n_left; i++)
		right[i] = inner->outs[i].expr;
	if (sub->n_left)
		j->on = sql_both(b->arena, j->on, test_over(b, call, right));
	if (j->on)
		j->on = sql_fill_slots(
		    b->arena, sub->boundary, call->args + sub->n_left, j->on);
	return NULL;
}

/* The subquery of an IN becomes a relation as it is. */
static void
join_whole(struct sql_bind *b, struct sql_query *q, const struct expr *call,
    struct sql_join_node *j)
{
	const struct sql_sub *sub = sql_sub_of(call);
	struct sql_rel *r = sql_rel_query(b, sub->query, "ANY_subquery");
	struct expr **right = NEW_N(b->arena, struct expr *, sub->n_left);

	sql_rel_append(b, q, r);
	for (uint32_t i = 0; i < sub->n_left; i++)
		right[i] = sql_rel_expr(b, q, r, i, 0);
	j->right = sql_leaf_of(b, r);
	j->on = test_over(b, call, right);
}

/* Whether e is a column that places the rows of its table. */
static bool
is_placing(const struct sql_query *q, const struct expr *e)
{
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	if (e->node != EX_COLUMN || !sql_query_column(q, e->u.col, &r, &col) ||
	    r->kind != SQL_REL_TABLE)
		return false;
	for (uint32_t i = 0; i < cl_table_placing(r->table); i++)
		if (r->table->pkey[i] == col->id)
			return true;
	return false;
}

/* Whether the values of an IN are better computed first, so that they select
 * keys as a list of constants does. BEGIN ATOMIC PARTITION relies on this for
 * the columns that place rows. */
static bool
is_list(const struct sql_query *q, const struct expr *call)
{
	const struct sql_sub *sub = sql_sub_of(call);

	return sub->query->limit || !reads_table(sub->query) ||
	       (call->n_args == 1 && is_placing(q, call->args[0]));
}

/* A test that is asked to be false may differ from its operand in NULL, so it
 * stays. */
static const struct expr *
without_truth_tests(const struct expr *e, bool *negated)
{
	const struct expr *inner;
	bool wanted;

	for (*negated = false;
	     !*negated && (inner = sql_truth_test(e, &wanted)); e = inner)
		*negated = !wanted;
	return e;
}

/* Replaces a condition by a join, if it can be one. */
static struct err *
convert(struct sql_bind *b, struct sql_query *q, struct expr *e, bool *done)
{
	bool negated;
	const struct expr *call = without_truth_tests(e, &negated);
	const struct sql_sub *sub = sql_sub_of(call);
	struct sql_join_node j = {
	    .kind = negated ? SQL_FROM_ANTI : SQL_FROM_SEMI, .left = q->from};

	*done = false;
	if (!sub || sub->boundary->volatile_ || sql_expr_volatile(call) ||
	    !sql_expr_has(call, EX_COLUMN))
		return NULL;
	/* NOT IN treats NULL differently from an anti join. */
	if (sub->kind != SQL_SUB_EXISTS &&
	    (sub->kind != SQL_SUB_ANY || negated || is_list(q, call)))
		return NULL;
	if (may_flatten(b, q, sub))
		TRY(flatten(b, q, call, &j));
	else if (sub->n_left && !sub->boundary->n_captures &&
		 q->n_rels < SQL_RELS_MAX && !sql_query_locks(sub->query))
		join_whole(b, q, call, &j);
	else
		return NULL;
	q->from = arena_dup(b->arena, &j, sizeof j);
	b->nest.found.subs[sub->number]->joined = true;
	*done = true;
	return NULL;
}

struct err *
sql_make_semi_joins(struct sql_bind *b, struct sql_query *q)
{
	struct sql_operands all, kept = {0};

	if (!q->where || !b->nest.found.n_subs)
		return NULL;
	all = sql_operands_of(b->arena, q->where, EX_AND);
	for (uint32_t i = 0; i < all.n; i++) {
		bool done;

		TRY(convert(b, q, all.items[i], &done));
		if (!done)
			sql_operands_add(b->arena, &kept, all.items[i]);
	}
	q->where = sql_operands_expr(b->arena, &kept, EX_AND);
	return NULL;
}
