/* Pushes conditions into the subqueries of FROM that were not merged. The bound
 * query stays as it is; the plan gets a shallow copy. */
#include "expr/user_type.h"
#include "sql/plan/condition.h"
#include "sql/plan/fallible.h"
#include "sql/plan/goal.h"
#include "sql/rewrite/leakproof.h"

#define SETOP_DEPTH_MAX 8
#define EXPR_DEPTH_MAX  32

/* Rewrites expressions over one row into expressions over another. */
struct mapping {
	struct expr **to; /* by position; NULL: the column has no equivalent */
	uint32_t n;
};

static bool
is_unmapped(const struct expr *e, void *arg)
{
	const struct mapping *m = arg;

	return e->node == EX_COLUMN &&
	       (e->u.col >= m->n || !m->to[e->u.col] ||
		   !sql_may_substitute(m->to[e->u.col]));
}

/* Returns NULL if e has no equivalent. */
static struct expr *
map_expr(struct sql_exec *x, struct expr *e, struct mapping m)
{
	if (!e || sql_expr_any(e, is_unmapped, &m))
		return NULL;
	return sql_substitute(x->arena, e, m.to);
}

static struct mapping
mapping_new(struct sql_exec *x, uint32_t n)
{
	return (struct mapping){NEW_N(x->arena, struct expr *, n + 1), n};
}

/* Whether equal values of the type are the same in every respect. A condition
 * could split a partition between others, such as 1.0 and 1.00. */
static bool
has_one_form(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8 ||
	       type == EX_BOOL || type == EX_TEXT || type == EX_VARCHAR ||
	       type == EX_UUID || type == EX_BYTEA || type == EX_DATE ||
	       type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ ||
	       (ex_type_kind(type) == EX_KIND_ENUM && !ex_type_elem(type));
}

static bool
is_partition_key(const struct sql_windows *w, uint32_t input)
{
	for (uint32_t k = 0; k < w->n_specs; k++)
		if (!sql_sorts_by(
			w->specs[k].keys, w->specs[k].n_partition, input))
			return false;
	return has_one_form(w->inputs[input]->type);
}

/* Whether e reads columns only within the keys of every PARTITION BY. */
static bool
is_same_in_partition(
    const struct sql_windows *w, const struct expr *e, unsigned depth)
{
	for (uint32_t i = 0; i < w->n_inputs; i++)
		if (ex_equal(e, w->inputs[i]) && is_partition_key(w, i))
			return true;
	if (e->node == EX_COLUMN || depth == EXPR_DEPTH_MAX)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (e->args[i]->node != EX_CONST &&
		    !is_same_in_partition(w, e->args[i], depth + 1))
			return false;
	return true;
}

/* A condition may go below the windows if it removes whole partitions. */
static struct expr *
below_windows(struct sql_exec *x, const struct sql_windows *w, struct expr *e)
{
	e = map_expr(x, e, (struct mapping){w->inputs, w->n_inputs});
	return e && is_same_in_partition(w, e, 0) ? e : NULL;
}

static bool
is_in_all_sets(const struct sql_query *q, uint32_t group)
{
	for (uint32_t i = 0; i < q->n_sets; i++)
		if (!sql_set_has_group(&q->sets[i], group))
			return false;
	return true;
}

/* Returns e, which is over the outputs of q, over its base row; or NULL. */
static struct expr *
below_select(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	struct mapping outs = mapping_new(x, q->n_visible), groups;
	bool only_safe =
	    q->windows || q->n_distinct_on || q->returns_sets || q->n_sets;

	if (q->grouped && !q->n_groups)
		return NULL;
	/* An empty grouping set has a row even if WHERE is false. */
	for (uint32_t i = 0; i < q->n_sets; i++)
		if (!q->sets[i].n)
			return NULL;
	if (q->returns_sets && q->windows)
		return NULL;
	/* The condition would also be tested for rows that WHERE removes. */
	if (only_safe && (!sql_is_leakproof(e) || sql_has_volatile_output(q)))
		return NULL;
	for (uint32_t i = 0; i < q->n_visible; i++) {
		if (only_safe && (sql_output_is_guarded(q, i) ||
				     sql_expr_returns_set(q->outs[i].expr)))
			continue;
		if (!q->n_distinct_on ||
		    (sql_sorts_by(q->sort, q->n_distinct_on, i) &&
			has_one_form(q->outs[i].expr->type)))
			outs.to[i] = q->outs[i].expr;
	}
	e = map_expr(x, e, outs);
	if (q->windows)
		e = below_windows(x, q->windows, e);
	if (!q->grouped)
		return e;
	groups = mapping_new(x, q->n_aggs + q->n_groups);
	for (uint32_t i = 0; i < q->n_groups; i++)
		if (is_in_all_sets(q, i) && !sql_expr_returns_set(q->groups[i]))
			groups.to[q->partial ? i : q->n_aggs + i] =
			    q->groups[i];
	return map_expr(x, e, groups);
}

/* Replaces *q by a copy with the condition e over its outputs. Returns whether
 * all rows of the copy satisfy e. */
static bool
push(struct sql_exec *x, struct sql_query **q, struct expr *e, unsigned depth)
{
	struct sql_setop *op = (*q)->setop;
	bool complete = true;

	if ((*q)->limit || (*q)->offset || (*q)->kind == SQL_SELECT_VALUES)
		return false;
	if (op ? op->recursion || depth > SETOP_DEPTH_MAX
	       : !(e = below_select(x, *q, e)))
		return false;
	if ((*q)->barrier && !sql_is_leakproof(e))
		return false;
	*q = arena_dup(x->arena, *q, sizeof **q);
	if (!op) {
		(*q)->where = sql_both(x->arena, (*q)->where, e);
		return true;
	}
	op = (*q)->setop = arena_dup(x->arena, op, sizeof *op);
	op->branches =
	    arena_dup(x->arena, op->branches, op->n * sizeof *op->branches);
	/* The right side of EXCEPT needs no condition to be right, and the left
	 * side still has it from outside if it cannot take it. */
	for (uint32_t i = 0; i < op->n; i++)
		complete &= push(x, &op->branches[i], e, depth + 1);
	return complete;
}

/* ---- bounds on ranks ---- */

/* Whether a row's results depend only on the rows before it in one window. */
static bool
only_ranks(const struct sql_query *q)
{
	const struct sql_windows *w = q->windows;

	if (!w || q->limit || q->offset || q->n_distinct_on ||
	    sql_has_volatile_output(q))
		return false;
	for (uint32_t i = 0; i < w->n_calls; i++)
		if (w->calls[i].spec != w->calls[0].spec ||
		    w->calls[i].agg->kind != EX_AGG_WINDOW ||
		    w->calls[i].agg->variant > EX_DENSE_RANK)
			return false;
	return true;
}

/* Returns k if e implies `column <= k` for an integer k > 0; else 0. */
static uint64_t
upper_bound(const struct expr *e, uint32_t *column)
{
	const char *op = e->node == EX_CALL && e->n_args == 2
			     ? sql_op_name(e->u.func)
			     : NULL;
	const struct expr *bound;
	bool flipped;

	if (!op)
		return 0;
	flipped = e->args[0]->node == EX_CONST;
	bound = e->args[!flipped];
	if (e->args[flipped]->node != EX_COLUMN || bound->node != EX_CONST ||
	    (bound->type != EX_INT2 && bound->type != EX_INT4 &&
		bound->type != EX_INT8) ||
	    bound->u.con.null || bound->u.con.u.i < 1)
		return 0;
	*column = e->args[flipped]->u.col;
	if (strcmp(op, flipped ? ">" : "<") == 0)
		return (uint64_t)bound->u.con.u.i - 1;
	return strcmp(op, "=") == 0 || strcmp(op, flipped ? ">=" : "<=") == 0
		   ? (uint64_t)bound->u.con.u.i
		   : 0;
}

/* Replaces *q by a copy that may omit rows whose rank fails the condition e
 * over its outputs. The caller still tests e. */
static void
bound_rank(struct sql_exec *x, struct sql_query **q, const struct expr *e)
{
	const struct sql_windows *w = (*q)->windows;
	uint32_t column = 0, kind;
	uint64_t rank = only_ranks(*q) ? upper_bound(e, &column) : 0;

	if (!rank || ((*q)->demand && (*q)->demand->rank <= rank))
		return;
	e = (*q)->outs[column].expr;
	if (e->node != EX_COLUMN || e->u.col < w->n_inputs)
		return;
	kind = w->calls[e->u.col - w->n_inputs].agg->variant;
	if (kind == EX_DENSE_RANK && rank > EX_PROGRAM_DENSE_MAX)
		return;
	*q = sql_with_demand(x->arena, *q);
	(*q)->demand->rank = rank;
	(*q)->demand->ties = kind == EX_ROW_NUMBER               ? EX_TIES_NONE
			     : kind == EX_DENSE_RANK && rank > 1 ? EX_TIES_DENSE
								 : EX_TIES_LAST;
}

const struct sql_query *
sql_push_down(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conjs *conjs)
{
	struct sql_query *query = r->query;
	struct mapping outputs;

	if (conjs->n == 0)
		return query;
	outputs = mapping_new(x, q->width);
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		outputs.to[c->pos - 1] =
		    ex_column(x->arena, c->id, c->type, c->typmod);
	}
	for (uint32_t i = 0; i < conjs->n; i++) {
		struct sql_conj *c = &conjs->items[i];
		struct expr *e =
		    sql_expr_volatile(c->e) ? NULL : map_expr(x, c->e, outputs);

		/* A WITH query with several references hides the rows that it
		 * removes, whether it is inlined or not. */
		if (e && r->with && r->with->n_refs > 1 &&
		    (sql_is_fallible(e) || sql_reads_guarded_output(q, c->e))) {
			if (sql_may_test_twice(x, e))
				push(x, &query, ex_lenient(x->arena, e), 0);
			continue;
		}
		c->taken = e && push(x, &query, e, 0);
		if (e && !c->taken)
			bound_rank(x, &query, e);
	}
	return query;
}
