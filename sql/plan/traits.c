/* Finds what a part of a bound statement does, and what it depends on. */
#include "sql/plan/traits.h"
#include "sql/plan/condition.h"
#include "sql/plan/methods.h"
#include "sql/routine/effects.h"

#define KNOWN 0x80u /* in sql_exec.traits */

/* Visits a query and the subqueries of its FROM. */
struct walk {
	struct sql_exec *x;
	bool (*expr)(const struct expr *e, void *walk);
	void (*rel)(struct walk *w, const struct sql_rel *r);
	unsigned found;
};

static void
walk_expr(struct walk *w, const struct expr *e)
{
	if (e)
		sql_expr_any(e, w->expr, w);
}

static void
walk_list(struct walk *w, struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		walk_expr(w, es[i]);
}

static void
walk_tree(struct walk *w, const struct sql_join_node *j)
{
	const struct sql_rel *r;

	for (; j->kind != SQL_FROM_REL; j = j->left) {
		walk_expr(w, j->on);
		walk_tree(w, j->right);
	}
	r = j->rel;
	walk_expr(w, r->security);
	for (uint32_t i = 0; i < r->n_calls; i++)
		walk_expr(w, r->calls[i].call);
	for (uint32_t i = 0; r->lateral && i < r->lateral->n_captures; i++)
		walk_expr(w, r->lateral->captures[i].expr);
	w->rel(w, r);
}

static void
walk_grouping(struct walk *w, const struct sql_query *q)
{
	walk_list(w, q->groups, q->n_groups);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		walk_list(w, q->aggs[i].args, q->aggs[i].n_args);
		walk_list(w, q->aggs[i].direct, q->aggs[i].n_direct);
		walk_expr(w, q->aggs[i].filter);
	}
}

static void walk_query(struct walk *w, const struct sql_query *q);

static void
walk_input(struct walk *w, const struct sql_query *q)
{
	const struct sql_windows *windows = q->windows;

	/* WITH queries can refer to each other to any depth. */
	if (sql_check_stack(w->x->arena, 0)) {
		w->found |= SQL_HAS_EFFECTS;
		return;
	}
	if (q->from)
		walk_tree(w, q->from);
	walk_expr(w, q->where);
	walk_grouping(w, q);
	walk_expr(w, q->having);
	for (uint32_t i = 0; i < q->n_rows; i++)
		walk_list(w, q->rows[i], q->width);
	for (uint32_t i = 0; q->setop && i < q->setop->n; i++)
		walk_query(w, q->setop->branches[i]);
	if (!windows)
		return;
	walk_list(w, windows->inputs, windows->n_inputs);
	for (uint32_t i = 0; i < windows->n_specs; i++)
		walk_list(w, windows->specs[i].offsets, 2);
	for (uint32_t i = 0; i < windows->n_calls; i++)
		walk_list(w, windows->calls[i].on_demand, EX_AGG_ARGS_MAX);
}

static void
walk_query(struct walk *w, const struct sql_query *q)
{
	if (q->n_locked || q->locking)
		w->found |= SQL_HAS_EFFECTS;
	walk_input(w, q);
	for (uint32_t i = 0; i < q->n_outs; i++)
		walk_expr(w, q->outs[i].expr);
	walk_expr(w, q->limit);
	walk_expr(w, q->offset);
}

/* ---- traits ---- */

/* Subqueries are numbered first, then WITH queries. */
static unsigned
cached_traits(struct sql_exec *x, uint32_t number, const struct sql_query *q)
{
	const struct sql_nested *n = &x->plan->nested;
	struct sql_exec *top = sql_home(x, NULL);

	if (!top->traits)
		top->traits = NEW_N(top->arena, uint8_t, n->n_subs + n->n_ctes);
	if (!top->traits[number])
		top->traits[number] = (uint8_t)(sql_query_traits(x, q) | KNOWN);
	return top->traits[number] & ~KNOWN;
}

static bool
is_column_or_slot(const struct expr *e, void *arg)
{
	const struct walk *w = arg;

	return e->node == EX_COLUMN ||
	       (e->node == EX_PARAM && e->u.param > w->x->plan->n_params);
}

/* The planner already runs uncorrelated subqueries and early calls ahead. */
static bool
note_call(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct walk *w = arg;

	if (sub) {
		unsigned traits = cached_traits(w->x, sub->number, sub->query);
		bool once = !sub->boundary->n_captures && !sub->boundary->needs;

		w->found |= once ? traits & SQL_HAS_EFFECTS : traits;
	} else if (e->node == EX_CALL) {
		if (e->u.func->volatility == EX_VOLATILE)
			w->found |= SQL_HAS_EFFECTS;
		if (e->u.func->stored &&
		    (!e->u.func->early ||
			sql_expr_any(e, is_column_or_slot, w)))
			w->found |= SQL_CALLS_ROUTINE;
	}
	return false;
}

static void
note_rel(struct walk *w, const struct sql_rel *r)
{
	if (r->kind == SQL_REL_TABLE)
		w->found |= SQL_READS_TABLE;
	else if (r->kind == SQL_REL_QUERY)
		walk_query(w, r->query);
	else if (r->kind == SQL_REL_CTE && r->with->change)
		w->found |= SQL_HAS_EFFECTS;
	else if (r->kind == SQL_REL_CTE)
		w->found |= (r->with->working ? SQL_RECURSES : 0u) |
			    cached_traits(w->x,
				w->x->plan->nested.n_subs + r->with->number,
				r->with->query);
}

/* A change normally runs to its end before it returns a row. Only the functions
 * of the statement could tell that it has started early. */
static void
note_input_rel(struct walk *w, const struct sql_rel *r)
{
	if (r->kind != SQL_REL_CTE || !r->with->change || w->x->plan->effects)
		note_rel(w, r);
}

unsigned
sql_expr_traits(struct sql_exec *x, const struct expr *e)
{
	struct walk w = {x, note_call, note_rel, 0};

	walk_expr(&w, e);
	return w.found;
}

unsigned
sql_input_traits(struct sql_exec *x, const struct sql_query *q)
{
	struct walk w = {x, note_call, note_input_rel, 0};

	walk_input(&w, q);
	return w.found;
}

unsigned
sql_where_traits(struct sql_exec *x, const struct sql_query *q)
{
	struct walk w = {x, note_call, note_rel, 0};

	if (q->from)
		walk_tree(&w, q->from);
	walk_expr(&w, q->where);
	return w.found;
}

unsigned
sql_query_traits(struct sql_exec *x, const struct sql_query *q)
{
	struct walk w = {x, note_call, note_rel, 0};

	walk_query(&w, q);
	return w.found;
}

bool
sql_suits_trial(unsigned traits)
{
	return (traits & ~(unsigned)SQL_RECURSES) == SQL_READS_TABLE;
}

/* ---- dependencies ---- */

static bool
is_bound_value(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_BOUND;
}

bool
sql_reads_bound_value(const struct expr *e)
{
	return sql_expr_any(e, is_bound_value, NULL);
}

static bool
is_running(const struct sql_exec *x, const struct sql_boundary *b)
{
	while (x && x->boundary != b)
		x = x->parent;
	return x || !b;
}

static bool
note_varying(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct walk *w = arg;
	const struct sql_exec *x = w->x;

	if (sub) {
		w->found |= !is_running(x, sub->boundary->needs);
	} else if (e->node == EX_PARAM && e->u.param > x->plan->n_params) {
		while (x && !(x->boundary && sql_reads_slots(x->boundary, e)))
			x = x->parent;
		w->found |= !x;
	}
	return w->found;
}

static void
note_varying_rel(struct walk *w, const struct sql_rel *r)
{
	if (r->lateral)
		w->found |= !is_running(w->x, r->lateral->needs);
	else if (r->kind == SQL_REL_QUERY)
		walk_query(w, r->query);
	else if (r->kind == SQL_REL_CTE)
		w->found |= !is_running(w->x, r->with->boundary->needs);
	else if (r->kind == SQL_REL_WORKING)
		w->found |= !is_running(w->x, r->with->iteration);
}

bool
sql_expr_varies(struct sql_exec *x, const struct expr *e)
{
	struct walk w = {x, note_varying, note_varying_rel, 0};

	walk_expr(&w, e);
	return w.found;
}

bool
sql_tree_varies(struct sql_exec *x, const struct sql_join_node *j)
{
	struct walk w = {x, note_varying, note_varying_rel, 0};

	walk_tree(&w, j);
	return w.found;
}

bool
sql_grouping_varies(struct sql_exec *x, const struct sql_query *q)
{
	struct walk w = {x, note_varying, note_varying_rel, 0};

	walk_grouping(&w, q);
	return w.found;
}

/* ---- whether rows may be read ahead ---- */

/* Deeper queries and joins count as volatile. */
#define DEPTH_MAX 16

static bool query_is_volatile(const struct sql_query *q, int depth);

static bool
is_volatile(const struct expr *e)
{
	return e && sql_expr_volatile(e);
}

static bool
from_is_volatile(const struct sql_join_node *j, int depth)
{
	const struct sql_rel *r = j->rel;

	if (depth > DEPTH_MAX)
		return true;
	if (j->kind != SQL_FROM_REL)
		return is_volatile(j->on) ||
		       from_is_volatile(j->left, depth + 1) ||
		       from_is_volatile(j->right, depth + 1);
	for (uint32_t i = 0; i < r->n_calls; i++)
		if (is_volatile(r->calls[i].call))
			return true;
	if (r->kind == SQL_REL_CTE)
		return r->with->boundary->volatile_;
	return r->kind == SQL_REL_QUERY &&
	       query_is_volatile(r->query, depth + 1);
}

static bool
input_is_volatile(const struct sql_query *q, int depth)
{
	return q->kind != SQL_SELECT_PLAIN || is_volatile(q->where) ||
	       is_volatile(q->having) || q->returns_sets ||
	       (q->from && from_is_volatile(q->from, depth));
}

static bool
query_is_volatile(const struct sql_query *q, int depth)
{
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (is_volatile(q->outs[i].expr))
			return true;
	for (uint32_t i = 0; i < q->n_rows * q->width; i++)
		if (is_volatile(q->rows[i / q->width][i % q->width]))
			return true;
	return q->kind != SQL_SELECT_VALUES && input_is_volatile(q, depth);
}

bool
sql_input_is_volatile(const struct sql_query *q)
{
	return input_is_volatile(q, 0);
}

bool
sql_settings_stay(const struct sql_exec *x)
{
	return !(x->plan->effects & (SQL_SETS_CONFIG | SQL_OTHERS_SET_CONFIG));
}

bool
sql_may_run_ahead(const struct sql_exec *x)
{
	const struct sql_plan *p = x->plan;

	return p->nested.n_slots && !p->nested.n_searches && !x->explain &&
	       x->src && !x->src->stepwise && sql_settings_stay(x);
}

bool
sql_may_prefetch(const struct sql_exec *x)
{
	return x->trial || (sql_may_run_ahead(x) &&
			       !(x->env->disabled & SQL_METHOD_MATERIAL));
}
