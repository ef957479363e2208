/* Decides whether an expression can raise an error. A plan may evaluate only
 * those that cannot for rows that the query as written would not reach. */
#include "expr/property.h"
#include "expr/pushdown/encodable.h"
#include "expr/record/layout.h"
#include "sql/plan/condition.h"
#include "sql/plan/fallible.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/pushdown.h"
#include "sql/routine/effects.h"

/* The expression nodes that are visited behind a subquery's column. */
#define OUTPUT_NODES_MAX 256u
#define DEPTH_MAX        16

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

bool
sql_node_may_fail(const struct expr *e)
{
	return !ex_node_is(e, EX_INFALLIBLE);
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
		return sql_node_may_fail(e) &&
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
	return sql_node_may_fail(e) ||
	       sql_is_mixed(*(const struct sql_query **)arg, e) ||
	       is_guarded_column(e, arg);
}

bool
sql_may_test_early(const struct sql_query *q, const struct expr *e)
{
	return !sql_expr_any(e, must_stay, &q);
}

/* ---- failures that depend on ordinary values ---- */

bool
sql_is_fallible(const struct expr *e)
{
	return !ex_tree_is(e, EX_RARELY_FAILS);
}

bool
sql_is_fallible_in_join(const struct expr *e)
{
	return !ex_tree_is(e, EX_RARELY_FAILS | EX_OVERFLOWS);
}

bool
sql_may_test_twice(const struct sql_exec *x, const struct expr *e)
{
	if (x->plan->effects & (SQL_SETS_CONFIG | SQL_OTHERS_SET_CONFIG))
		return ex_is_encodable(e);
	return !sql_expr_volatile(e) &&
	       !sql_expr_any(e, sql_is_volatile_subquery, NULL);
}

/* A condition that is lenient already has its check further up. */
bool
sql_wants_check(const struct sql_exec *x, const struct sql_conj *c)
{
	return c->rels && !ex_is_lenient(c->e) && !sql_is_hint(c->e) &&
	       (c->rels & (c->rels - 1) ? sql_is_fallible_in_join(c->e)
					: sql_is_fallible(c->e)) &&
	       sql_may_test_twice(x, c->e);
}

static bool
is_record_column(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN && ex_may_hold_records(e->type);
}

bool
sql_nodes_can_test(const struct sql_exec *x, const struct expr *e)
{
	/* Nodes would not notice a change of the fields during a pause. */
	if (x->plan && x->plan->effects & SQL_READER_PAUSES &&
	    sql_expr_any(e, is_record_column, NULL))
		return false;
	return ex_can_travel(e) &&
	       (!ex_is_lenient(e) || sql_has_extended_programs(x));
}
