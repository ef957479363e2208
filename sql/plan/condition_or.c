/* The conditions that follow from a disjunction: the conjuncts that all its
 * arms share, and what its arms require of one relation. */
#include "sql/plan/condition.h"
#include "sql/plan/plan_int.h"

#define OUTPUT_NODES_MAX                                                       \
	256u /* that are visited behind a subquery's column                    \
	      */
#define DEPTH_MAX     16
#define CONJUNCTS_MAX 32u /* of the first arm that are sought in the others */

/* ---- operands of AND and OR ---- */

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

/* ---- expressions that cannot fail ---- */

bool
sql_is_one_of(const char *name, const char *names)
{
	size_t len = strlen(name);

	for (const char *at = names; (at = strstr(at, name)); at++)
		if ((at == names || at[-1] == ' ') &&
		    (at[len] == ' ' || !at[len]))
			return true;
	return false;
}

/* LIKE rejects a pattern that ends with the escape character. */
static bool
is_valid_pattern(const struct expr *e)
{
	const struct val *v = &e->u.con;

	return e->node == EX_CONST &&
	       (v->null || !v->u.s.len || v->u.s.p[v->u.s.len - 1] != '\\');
}

static bool
call_may_fail(const struct expr *e)
{
	const struct ex_func *f = e->u.func;
	const char *op;

	if (f->stored || sql_sub_of(e) || f->volatility == EX_VOLATILE)
		return true;
	if (sql_behind_cast(e))
		return e->type != EX_INT4 && e->type != EX_INT8 &&
		       e->type != EX_NUMERIC && e->type != EX_TEXT;
	op = sql_op_name(f);
	if (!op)
		return !sql_is_one_of(f->name, "lower upper starts_with");
	if (ex_type_is_record(e->args[0]->type) || e->args[0]->type == EX_JSON)
		return true;
	if (sql_is_one_of(op, "= <> < <= > >= && @> <@ ? ?| ?& -> ->>"))
		return false;
	return !sql_is_one_of(op, "~~ ~~* !~~ !~~*") ||
	       !is_valid_pattern(e->args[1]);
}

static bool
node_may_fail(const struct expr *e)
{
	return e->node == EX_CALL ? call_may_fail(e)
				  : e->node == EX_TYPMOD && e->typmod >= 0;
}

/* Follows an output of a query down to the columns of tables. */
struct descent {
	const struct sql_query *q;
	bool above_windows, above_groups;
	uint32_t *visited;
};

static bool output_is_guarded(
    const struct sql_query *q, uint32_t out, uint32_t *visited);

static bool
column_is_guarded(
    const struct sql_query *q, const struct expr *e, uint32_t *visited)
{
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	return e->node == EX_COLUMN &&
	       sql_query_column(q, e->u.col, &r, &col) &&
	       r->kind == SQL_REL_QUERY && col != &r->mark &&
	       output_is_guarded(r->query, col->id, visited);
}

static bool
node_is_guarded(const struct expr *e, void *arg)
{
	struct descent d = *(const struct descent *)arg;
	const struct sql_query *q = d.q;
	uint32_t group;

	if (++*d.visited > OUTPUT_NODES_MAX)
		return true;
	if (e->node != EX_COLUMN)
		return node_may_fail(e) &&
		       (q->where || q->having ||
			   !sql_only_table(q, q->n_rels == 1));
	if (d.above_windows) {
		d.above_windows = false;
		return e->u.col < q->windows->n_inputs &&
		       sql_expr_any(
			   q->windows->inputs[e->u.col], node_is_guarded, &d);
	}
	if (!d.above_groups)
		return column_is_guarded(q, e, d.visited);
	d.above_groups = false;
	group = q->partial ? e->u.col : e->u.col - q->n_aggs;
	return group < q->n_groups &&
	       sql_expr_any(q->groups[group], node_is_guarded, &d);
}

static bool
output_is_guarded(const struct sql_query *q, uint32_t out, uint32_t *visited)
{
	struct descent d = {q, q->windows != NULL, q->grouped, visited};

	/* No condition is pushed into such a query. */
	if (q->limit || q->offset)
		return false;
	/* Each level counts more than a node, because it takes more stack. */
	if (q->from && !sql_only_table(q, q->n_rels == 1))
		*visited += OUTPUT_NODES_MAX / DEPTH_MAX;
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++)
		if (++*visited > OUTPUT_NODES_MAX ||
		    output_is_guarded(q->setop->branches[i], out, visited))
			return true;
	return q->from && sql_expr_any(q->outs[out].expr, node_is_guarded, &d);
}

bool
sql_output_is_guarded(const struct sql_query *q, uint32_t out)
{
	return output_is_guarded(q, out, &(uint32_t){0});
}

static bool
is_guarded_column(const struct expr *e, void *arg)
{
	return column_is_guarded(
	    *(const struct sql_query **)arg, e, &(uint32_t){0});
}

bool
sql_reads_guarded_output(const struct sql_query *q, const struct expr *e)
{
	return sql_expr_any(e, is_guarded_column, &q);
}

static bool
must_stay(const struct expr *e, void *arg)
{
	return node_may_fail(e) ||
	       sql_is_mixed(*(const struct sql_query **)arg, e) ||
	       is_guarded_column(e, arg);
}

bool
sql_may_test_early(const struct sql_query *q, const struct expr *e)
{
	return !sql_expr_any(e, must_stay, &q);
}

/* ---- common conjuncts ---- */

bool
sql_same_condition(const struct expr *x, const struct expr *y)
{
	return ex_equal(x, y) || (x->n_args == 2 && y->n_args == 2 &&
				     ex_equal(x->args[0], y->args[1]) &&
				     ex_equal(x->args[1], y->args[0]) &&
				     sql_is_hashable(x) && sql_is_hashable(y));
}

/* Whether every arm of e has the conjunct. */
static bool
requires_conjunct(const struct expr *e, const struct expr *c, unsigned depth)
{
	bool is_and = e->node == EX_AND;

	if (sql_same_condition(e, c))
		return true;
	if ((!is_and && e->node != EX_OR) || depth == DEPTH_MAX)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (requires_conjunct(e->args[i], c, depth + 1) == is_and)
			return is_and;
	return !is_and;
}

static bool
has_condition(const struct sql_operands *all, const struct expr *e)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (sql_same_condition(all->items[i], e))
			return true;
	return false;
}

/* Removes the common conjuncts from the arms, unless one arm has no others. */
static struct expr *
without(struct arena *a, struct expr *e, const struct sql_operands *common)
{
	struct sql_operands arms = sql_operands_of(a, e, EX_OR);

	for (uint32_t i = 0; i < arms.n; i++) {
		struct sql_operands arm =
		    sql_operands_of(a, arms.items[i], EX_AND);
		uint32_t n = 0;

		for (uint32_t k = 0; k < arm.n; k++)
			if (!has_condition(common, arm.items[k]))
				arm.items[n++] = arm.items[k];
		if (n == 0)
			return e;
		arm.n = n;
		arms.items[i] = sql_operands_expr(a, &arm, EX_AND);
	}
	return sql_operands_expr(a, &arms, EX_OR);
}

struct sql_operands
sql_factor_or(struct arena *a, const struct sql_query *q, struct expr **e)
{
	struct sql_operands first, common = {0};
	struct expr *arm = *e;

	while (arm->node == EX_OR)
		arm = arm->args[0];
	first = sql_operands_of(a, arm, EX_AND);
	for (uint32_t i = 0; i < first.n && i < CONJUNCTS_MAX; i++) {
		struct expr *c = first.items[i];

		if (!requires_conjunct(*e, c, 0))
			continue;
		/* The first conjunct is tested on every pair of rows anyway. */
		if (sql_may_test_early(q, c) ||
		    (i == 0 && sql_is_hashable(c) &&
			__builtin_popcountll(sql_rels_of(q, c)) > 1))
			sql_operands_add(a, &common, c);
	}
	/* A common conjunct may be what keeps the rest of its arm from failing.
	 */
	if (common.n && sql_may_test_early(q, *e))
		*e = without(a, *e, &common);
	return common;
}

/* ---- conditions on one relation ---- */

static struct expr *
restriction(struct arena *a, const struct sql_query *q, struct expr *e,
    uint64_t rels, unsigned depth)
{
	struct sql_operands parts = {0};

	if ((e->node != EX_AND && e->node != EX_OR) || depth == DEPTH_MAX) {
		uint64_t read = sql_rels_of(q, e);

		return read && !(read & ~rels) && sql_may_test_early(q, e)
			   ? e
			   : NULL;
	}
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *part =
		    restriction(a, q, e->args[i], rels, depth + 1);

		if (part)
			collect(a, part, e->node, 0, &parts);
		else if (e->node == EX_OR)
			return NULL;
	}
	return sql_operands_expr(a, &parts, e->node);
}

struct expr *
sql_restriction_of(
    struct arena *a, const struct sql_query *q, struct expr *e, uint64_t rels)
{
	return restriction(a, q, e, rels, 0);
}
