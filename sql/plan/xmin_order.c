#include "sql/plan/xmin_order.h"

#include "cluster/system_column.h"
#include "expr/scalar/system_types.h"
#include "sql/exec/nested.h"

/* Subqueries can use each column of the next one many times. */
#define VISITS_MAX 256u

/* The row that an expression is over. */
struct row {
	const struct sql_query *query;
	bool grouped;
	uint32_t *visits;
};

static bool is_xmin(struct row row, const struct expr *e);

static bool
output_is_xmin(const struct sql_query *q, uint32_t i, uint32_t *visits)
{
	if (!q || ++*visits > VISITS_MAX)
		return false;
	for (uint32_t k = 0; q->setop && k < q->setop->n; k++)
		if (output_is_xmin(q->setop->branches[k], i, visits))
			return true;
	return !q->setop && !q->windows && q->outs && i < q->n_outs &&
	       is_xmin((struct row){q, q->grouped, visits}, q->outs[i].expr);
}

static bool
column_is_xmin(struct row row, uint32_t position)
{
	const struct sql_query *q = row.query;

	if (row.grouped)
		return position >= q->n_aggs &&
		       position - q->n_aggs < q->n_groups &&
		       is_xmin((struct row){q, false, row.visits},
			   q->groups[position - q->n_aggs]);
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		for (uint32_t k = 0; k < r->n_cols; k++) {
			if (r->cols[k].pos != position + 1)
				continue;
			if (r->table)
				return r->cols[k].id == CL_COLUMN_XMIN;
			return output_is_xmin(
			    r->with ? r->with->query : r->query, k, row.visits);
		}
	}
	return false;
}

/* Whether e is an xmin behind casts and arithmetic. Other functions, such as
 * age(), give values with an order of their own. */
static bool
is_xmin(struct row row, const struct expr *e)
{
	const struct ex_func *cast = NULL;

	if (++*row.visits > VISITS_MAX || e->type == EX_BOOL)
		return false;
	if (e->node == EX_COLUMN)
		return column_is_xmin(row, e->u.col);
	if (e->node == EX_CALL && !sql_op_name(e->u.func) &&
	    !(e->n_args &&
		ex_find_cast(e->args[0]->type, e->type, EX_EXPLICIT, &cast) &&
		cast == e->u.func))
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (is_xmin(row, e->args[i]))
			return true;
	return false;
}

static bool
any_is_xmin(struct row row, struct expr *const *es, uint32_t n)
{
	uint32_t visits = 0;

	row.visits = &visits;
	for (uint32_t i = 0; i < n; i++)
		if (is_xmin(row, es[i]))
			return true;
	return false;
}

static bool
is_inequality(const struct expr *e)
{
	const char *op = e->node == EX_CALL ? sql_op_name(e->u.func) : NULL;

	return op && (op[0] == '<' || op[0] == '>') && (!op[1] || op[1] == '=');
}

static bool
compares_bound_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return is_inequality(e) &&
	       (e->args[0]->node == EX_BOUND || e->args[1]->node == EX_BOUND);
}

/* BETWEEN and ANY bind their operand for the expression that comes last. */
static bool
compares_ev(const struct expr *e, void *row)
{
	bool binds =
	    e->node == EX_LET || e->node == EX_ANY_OF || e->node == EX_ALL_OF;

	if (!binds && !is_inequality(e) && e->node != EX_GREATEST &&
	    e->node != EX_LEAST)
		return false;
	return any_is_xmin(*(const struct row *)row, e->args, e->n_args) &&
	       (!binds || sql_expr_any(
			      e->args[e->n_args - 1], compares_bound_ev, NULL));
}

static bool
compares(struct row row, const struct expr *e)
{
	return e && sql_expr_any(e, compares_ev, &row);
}

static bool
join_compares(struct row row, const struct sql_join_node *j)
{
	for (; j && j->kind != SQL_FROM_REL; j = j->left)
		if (compares(row, j->on) || join_compares(row, j->right))
			return true;
	return false;
}

static bool
aggregate_compares(struct row row, const struct sql_agg_call *c)
{
	for (uint32_t i = 0; i < c->n_args; i++)
		if (compares(row, c->args[i]))
			return true;
	return compares(row, c->filter) ||
	       ((strcmp(c->agg->name, "min") == 0 ||
		    strcmp(c->agg->name, "max") == 0) &&
		   any_is_xmin(row, c->args, c->n_args));
}

static bool
uses_order(const struct sql_query *q)
{
	const struct row base = {q, false, NULL},
			 result = {q, q->grouped, NULL};

	for (uint32_t i = q->n_distinct_on; i < q->n_sort; i++)
		if (output_is_xmin(q, q->sort[i].out, &(uint32_t){0}))
			return true;
	for (uint32_t i = 0; i < q->n_aggs; i++)
		if (aggregate_compares(base, &q->aggs[i]))
			return true;
	for (uint32_t i = 0; q->outs && !q->windows && i < q->n_outs; i++)
		if (compares(result, q->outs[i].expr))
			return true;
	return compares(base, q->where) || compares(result, q->having) ||
	       join_compares(base, q->from);
}

struct err *
sql_check_xmin_order(const struct sql_bind *b, const struct sql_plan *plan)
{
	const struct sql_nested *nested = &b->nest.found;
	bool found;

	if (!nested->system_columns)
		return NULL;
	found = plan->change && uses_order(plan->change->query);
	for (uint32_t i = 0; !found && i < nested->n_ctes; i++)
		found = nested->ctes[i]->change &&
			uses_order(nested->ctes[i]->change->query);
	for (uint32_t i = 0; !found && i < b->nest.n_queries; i++)
		found = uses_order(b->nest.queries[i]);
	if (!found)
		return NULL;
	return err_hint(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "values of xmin can only be compared for equality"),
	    "Sort by age(xmin). To find changed rows, store "
	    "pg_current_xact_id() in a column, or use logical replication.");
}
