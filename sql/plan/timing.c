#include "sql/plan/timing.h"

#include "base/mutate.h"
#include "expr/sample/table_sample.h"
#include "sql/bind/match.h"
#include "sql/partition/tree.h"
#include "sql/plan/condition.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/subquery.h"

bool
sql_is_never_true(const struct expr *e)
{
	return e->node == EX_CONST && (e->u.con.null || !e->u.con.u.b);
}

struct operand {
	struct sql_exec *x;
	const struct sql_query *q;
	bool bare; /* it is a column, not an expression over columns */
};

static bool is_key(struct operand o, const struct expr *e);

static bool
is_indexed(const struct operand *o, const struct cl_table *t, uint32_t column)
{
	const struct cl_index *ix;

	for (size_t at = 0;
	     (ix = cl_index_each(o->x->env->catalog, t->id, &at));) {
		for (uint32_t i = 0; i < ix->n_inputs; i++)
			if (ix->inputs[i] == column)
				return true;
		for (uint32_t i = 0; o->bare && i < ix->n_columns; i++)
			if (ix->columns[i].column == column)
				return true;
	}
	return o->bare && cl_table_in_key(t, column);
}

/* A condition may move into a subquery and find a key there. Groups and windows
 * read their input at once, so their outputs count as keys too. */
static bool
is_key_output(struct sql_exec *x, const struct sql_query *q, uint32_t column)
{
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++)
		if (is_key_output(x, q->setop->branches[i], column))
			return true;
	if (q->kind != SQL_SELECT_PLAIN || column >= q->n_outs)
		return false;
	return q->grouped || q->windows ||
	       is_key((struct operand){.x = x, .q = q}, q->outs[column].expr);
}

static bool
is_key_column(const struct expr *e, void *arg)
{
	const struct operand *o = arg;
	const struct sql_rel_col *c;
	const struct sql_rel *r;

	if (e->node != EX_COLUMN || !sql_query_column(o->q, e->u.col, &r, &c) ||
	    c == &r->mark)
		return false;
	if (r->kind == SQL_REL_TABLE)
		return is_indexed(o, r->table, c->id) ||
		       sql_part_key_reads(o->x->arena, r->table, c->name);
	if (r->kind != SQL_REL_QUERY)
		return r->virtual != NULL;
	return is_key_output(o->x, r->query, (uint32_t)(c - r->cols));
}

static bool
is_key(struct operand o, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);

	o.bare = (inner ? inner : e)->node == EX_COLUMN;
	return sql_expr_any(e, is_key_column, &o);
}

static bool
compares_key(const struct expr *e, void *arg)
{
	for (uint32_t i = 0; e->type == EX_BOOL && i < e->n_args; i++)
		if (e->args[i]->type != EX_BOOL &&
		    is_key(*(struct operand *)arg, e->args[i]))
			return true;
	return false;
}

static bool
wants_no_rows(struct sql_exec *x, const struct sql_query *q)
{
	const struct expr *n = q->limit ? sql_fold(x, q->limit) : NULL;

	return n && n->node == EX_CONST && !n->u.con.null && !n->u.con.u.i;
}

/* Grouping and sorting read their whole input before the reader can pause. */
static bool
reads_input_at_once(struct operand o)
{
	const struct sql_query *q = o.q;
	const struct expr *first;

	if (q->grouped || !q->n_sort || q->windows)
		return q->grouped;
	first = q->outs[q->sort[0].out].expr;
	return sql_rels_of(q, first) && !is_key(o, first);
}

/* PostgreSQL computes the bounds of an index scan once, and also a condition
 * without columns. It computes any other condition for each row. */
struct expr *
sql_compute_early(struct sql_exec *x, const struct sql_query *q, struct expr *e)
{
	bool varies = sql_filters_vary(x->plan);
	bool observed = x->plan->nested.n_subs &&
			sql_expr_any(e, sql_is_volatile_subquery, NULL);
	struct operand o = {.x = x, .q = q};
	bool once;

	if (!varies && !observed)
		return x->plan->nested.n_subs
			   ? x->services->run_arms_ahead(x, q, e)
			   : e;
	once = !sql_rels_of(q, e) || sql_has_search(e) ||
	       sql_is_call_of(e, EX_FN_IN_SAMPLE) ||
	       sql_is_call_of(e, EX_FN_IN_BLOCK_SAMPLE) ||
	       sql_expr_any(e, compares_key, &o);
	if (!observed && once && !mutate("cursor_arms_wait"))
		e = x->services->run_arms_ahead(x, q, e);
	else if (!observed || (once && !wants_no_rows(x, q)))
		e = x->services->run_ahead(x, e);
	return varies && (once || reads_input_at_once(o)) ? sql_fold_now(x, e)
							  : e;
}
