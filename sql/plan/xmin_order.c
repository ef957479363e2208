#include "sql/plan/xmin_order.h"

#include "cluster/system_column.h"
#include "expr/scalar/system_types.h"
#include "sql/bind/compatibility.h"
#include "sql/plan/condition.h"

/* Subqueries can use each column of the next one many times. */
#define VISITS_MAX 256u

/* The row that an expression is over. */
struct row {
	const struct sql_bind *bind;
	const struct sql_query *query;
	bool grouped, windowed;
	uint32_t *visits;
};

static bool is_xmin(struct row row, const struct expr *e);

static struct row
base_row(struct row from, const struct sql_query *q)
{
	return (struct row){from.bind, q, false, false, from.visits};
}

static struct row
result_row(struct row from, const struct sql_query *q)
{
	return (struct row){
	    from.bind, q, q->grouped, q->windows != NULL, from.visits};
}

static bool
is_number(uint32_t type)
{
	return type == EX_XID || type == EX_XID8 ||
	       (ex_type(type) && ex_type(type)->category == 'N');
}

static bool
output_is_xmin(struct row from, const struct sql_query *q, uint32_t i)
{
	if (!q || ++*from.visits > VISITS_MAX)
		return false;
	for (uint32_t k = 0; q->setop && k < q->setop->n; k++)
		if (output_is_xmin(from, q->setop->branches[k], i))
			return true;
	return !q->setop && q->outs && i < q->n_outs &&
	       is_xmin(result_row(from, q), q->outs[i].expr);
}

static bool
window_column_is_xmin(struct row row, uint32_t position)
{
	const struct sql_windows *w = row.query->windows;
	const struct sql_window_call *c;

	row.windowed = false;
	if (position < w->n_inputs)
		return is_xmin(row, w->inputs[position]);
	c = &w->calls[position - w->n_inputs];
	return sql_is_one_of(
		   c->agg->name, "lag lead first_value last_value nth_value") &&
	       c->n_args && !c->on_demand[0] &&
	       is_xmin(row, w->inputs[c->inputs[0]]);
}

static bool
column_is_xmin(struct row row, uint32_t position)
{
	const struct sql_query *q = row.query;

	if (row.windowed)
		return window_column_is_xmin(row, position);
	if (row.grouped)
		return position >= q->n_aggs &&
		       position - q->n_aggs < q->n_groups &&
		       is_xmin(
			   base_row(row, q), q->groups[position - q->n_aggs]);
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		for (uint32_t k = 0; k < r->n_cols; k++) {
			if (r->cols[k].pos != position + 1)
				continue;
			if (r->table)
				return r->cols[k].id == CL_COLUMN_XMIN;
			return output_is_xmin(
			    row, r->with ? r->with->query : r->query, k);
		}
	}
	return false;
}

static bool
captures_xmin(struct row row, const struct sql_query *outer,
    const struct sql_boundary *x, uint32_t slot)
{
	for (uint32_t i = 0; outer && x && i < x->n_captures; i++)
		if (x->captures[i].slot == slot)
			return is_xmin(
			    base_row(row, outer), x->captures[i].expr);
	return false;
}

/* A parameter is a column of an outer query, or else a variable or an argument.
 * Of the latter only the type is known. */
static bool
parameter_is_xmin(struct row row, const struct expr *e)
{
	const struct sql_nesting *nest = &row.bind->nest;

	if (e->u.param <= row.bind->n_params)
		return e->type == EX_XID;
	for (uint32_t i = 0; i < nest->found.n_subs; i++) {
		const struct sql_boundary *x = nest->found.subs[i]->boundary;

		if (x && captures_xmin(row, x->outer, x, e->u.param))
			return true;
	}
	for (uint32_t i = 0; i < nest->n_queries; i++) {
		const struct sql_query *q = nest->queries[i];

		for (uint32_t k = 0; k < q->n_rels; k++)
			if (captures_xmin(
				row, q, q->rels[k]->lateral, e->u.param))
				return true;
	}
	return false;
}

/* Other functions, such as age(), give values with an order of their own. */
static bool
converts(const struct expr *call)
{
	const struct ex_func *f = call->u.func, *cast;

	if (f->stored && call->n_args == 1 && call->args[0]->type == EX_XID &&
	    is_number(call->type))
		return true;
	return sql_op_name(f) ||
	       (!f->stored && sql_is_one_of(f->name,
				  "abs lpad to_number skaidb_order_key")) ||
	       (call->n_args &&
		   ex_find_cast(
		       call->args[0]->type, call->type, EX_EXPLICIT, &cast) &&
		   cast == f);
}

/* Whether e is an xmin behind conversions and arithmetic. */
static bool
is_xmin(struct row row, const struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);

	if (++*row.visits > VISITS_MAX || e->type == EX_BOOL)
		return false;
	if (e->node == EX_COLUMN)
		return column_is_xmin(row, e->u.col);
	if (e->node == EX_PARAM)
		return parameter_is_xmin(row, e);
	if (sub)
		return output_is_xmin(row, sub->query, 0);
	if (e->node == EX_CALL && !converts(e))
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

/* Whether the call places a value on a scale. */
static bool
is_inequality(const struct expr *e)
{
	const char *op = e->node == EX_CALL ? sql_op_name(e->u.func) : NULL;

	return op && (sql_is_one_of(op, "< <= > >=") ||
			 sql_is_one_of(e->u.func->name,
			     "range_contains_elem elem_contained_by_range"));
}

/* These functions need all 64 bits of a transaction id. */
static bool
looks_up_xmin(struct row row, const struct expr *e)
{
	return e->node == EX_CALL && !e->u.func->stored &&
	       sql_is_one_of(e->u.func->name,
		   "pg_visible_in_snapshot txid_visible_in_snapshot "
		   "pg_xact_status txid_status") &&
	       any_is_xmin(row, e->args, 1);
}

static bool
subquery_compares(struct row row, const struct expr *e)
{
	const struct sql_sub *sub = sql_sub_of(e);

	row.visits = &(uint32_t){0};
	return sub && sub->n_left == 1 && sub->test &&
	       is_inequality(sub->test) &&
	       (is_xmin(row, e->args[0]) || output_is_xmin(row, sub->query, 0));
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
compares_ev(const struct expr *e, void *arg)
{
	const struct row row = *(const struct row *)arg;
	bool binds =
	    e->node == EX_LET || e->node == EX_ANY_OF || e->node == EX_ALL_OF;

	if (!binds && !is_inequality(e) && e->node != EX_GREATEST &&
	    e->node != EX_LEAST)
		return subquery_compares(row, e) || looks_up_xmin(row, e);
	return any_is_xmin(row, e->args, e->n_args) &&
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

/* Sorting by the text form only makes a digest of versions repeatable. */
static bool
sorts(struct row row, struct expr *const *es, const struct sql_sort_key *keys,
    uint32_t from, uint32_t n)
{
	for (uint32_t i = from; i < from + n; i++)
		if (is_number(es[keys[i].out]->type) &&
		    any_is_xmin(row, &es[keys[i].out], 1))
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
	       (!c->distinct && sorts(row, c->args, c->order, 0, c->n_order)) ||
	       (sql_is_one_of(c->agg->name, "min max") &&
		   any_is_xmin(row, c->args, c->n_args));
}

static bool
windows_compare(struct row row, const struct sql_windows *w)
{
	for (uint32_t i = 0; i < w->n_inputs; i++)
		if (compares(row, w->inputs[i]))
			return true;
	for (uint32_t i = 0; i < w->n_specs; i++)
		if (sorts(row, w->inputs, w->specs[i].keys,
			w->specs[i].n_partition, w->specs[i].n_order))
			return true;
	for (uint32_t i = 0; i < w->n_calls; i++) {
		const struct sql_window_call *c = &w->calls[i];

		if (sql_is_one_of(c->agg->name, "min max") && c->n_args &&
		    !c->on_demand[0] &&
		    any_is_xmin(row, &w->inputs[c->inputs[0]], 1))
			return true;
	}
	return false;
}

static bool
uses_order(const struct sql_bind *b, const struct sql_query *q)
{
	uint32_t visits = 0;
	const struct row base = {b, q, false, false, &visits},
			 group = {b, q, q->grouped, false, &visits};

	for (uint32_t i = q->n_distinct_on; i < q->n_sort; i++, visits = 0)
		if (output_is_xmin(base, q, q->sort[i].out))
			return true;
	for (uint32_t i = 0; i < q->n_aggs; i++)
		if (aggregate_compares(base, &q->aggs[i]))
			return true;
	for (uint32_t i = 0; q->outs && i < q->n_outs; i++)
		if (compares(result_row(base, q), q->outs[i].expr))
			return true;
	return compares(base, q->where) || compares(group, q->having) ||
	       join_compares(base, q->from) ||
	       (q->windows && windows_compare(group, q->windows));
}

/* The check changes no meaning, so stored SQL follows the session too. */
static bool
predates_check(const struct sql_bind *b)
{
	struct sql_env env = *b->env;

	env.stored = NULL;
	return sql_written_for(b->arena, &env, SQL_RELEASE_9);
}

struct err *
sql_check_xmin_order(const struct sql_bind *b, const struct sql_plan *plan)
{
	const struct sql_nested *nested = &b->nest.found;
	bool possible = nested->system_columns, found;

	for (uint32_t i = 0; i < b->n_params; i++)
		possible |= b->params[i].type == EX_XID;
	if (!possible)
		return NULL;
	found = plan->change ? uses_order(b, plan->change->query)
			     : plan->query && uses_order(b, plan->query);
	for (uint32_t i = 0; !found && i < nested->n_ctes; i++)
		found = nested->ctes[i]->change &&
			uses_order(b, nested->ctes[i]->change->query);
	for (uint32_t i = 0; !found && i < b->nest.n_queries; i++)
		found = uses_order(b, b->nest.queries[i]);
	if (!found || predates_check(b))
		return NULL;
	return err_hint(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "values of xmin can only be compared for equality"),
	    "Sort by age(xmin). To find changed rows, store "
	    "pg_current_xact_id() in a column, or use logical replication.");
}
