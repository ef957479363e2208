/* Plans the steps of a query above FROM and WHERE, in this order: grouping,
 * HAVING, windows, the select list, DISTINCT, ORDER BY, DISTINCT ON, the
 * postponed part of the select list, row locks, and LIMIT. */
#include <math.h>

#include "base/mutate.h"
#include "expr/search/search.h"
#include "sql/bind/match.h"
#include "sql/plan/append.h"
#include "sql/plan/estimate.h"
#include "sql/plan/goal.h"
#include "sql/plan/methods.h"
#include "sql/plan/nearest.h"
#include "sql/plan/plan_vector.h"
#include "sql/plan/repartition.h"
#include "sql/plan/session_use.h"
#include "sql/plan/simplify.h"
#include "sql/plan/subquery.h"
#include "sql/plan/timing.h"
#include "sql/plan/traits.h"
#include "sql/rewrite/replace.h"
#include "sql/routine/effects.h"

/* With LIMIT, an output with more calls than this is computed after the sort.
 */
#define CHEAP_CALLS_MAX 10
/* A cursor is planned for at least so many rows. */
#define FETCHED_ROWS_MIN 50.0

struct planning {
	struct sql_exec *x;
	const struct sql_query *q;
	const struct sql_query
	    *written;               /* of which q may be a rewritten copy */
	struct sql_plan_node *node; /* the top of the plan so far */
	uint32_t width;             /* of its rows */
	uint64_t skip, count;       /* OFFSET and LIMIT */
	bool sorted;                /* its rows are in the order of q->sort */
	uint32_t
	    presorted; /* keys of the next sort that they are in order of */
	struct sql_demand demand;
	bool has_goal;
	struct sql_goal goal;
	struct sql_input input;
	struct expr **outs; /* folded */
	/* The outputs over the sorted rows; NULL if none is postponed. */
	struct expr **late;
};

/* ---- LIMIT ---- */

static struct err *
eval_count(struct sql_exec *x, struct expr *e, const char *what,
    const char *sqlstate, uint64_t *out)
{
	struct ex_ctx ctx;
	struct val v;

	if (!e)
		return NULL;
	ctx = sql_ctx(x, x->arena, NULL, 0);
	TRY(ex_eval(&ctx, sql_fold(x, e), &v));
	if (v.null)
		return NULL;
	if (v.u.i < 0)
		return ERR(x->arena, sqlstate, "%s must not be negative", what);
	*out = (uint64_t)v.u.i;
	return NULL;
}

/* How many rows LIMIT reads at most; 0: no bound is known. */
static uint64_t
wanted(const struct planning *p)
{
	return p->count == UINT64_MAX || p->q->n_ties ? 0 : p->skip + p->count;
}

/* ---- FROM and GROUP BY ---- */

/* Returns how many rows LIMIT reads apart from ties; 0: no bound is known. */
static uint64_t
untied(const struct planning *p)
{
	return p->count == UINT64_MAX ? 0 : p->skip + p->count;
}

static struct err *
try_goal(struct planning *p)
{
	TRY(sql_try_skip_scan(p->x, p->q, &p->goal, &p->input));
	return sql_try_driver(p->x, p->q, &p->goal, &p->input);
}

/* Continues with p->input in place of the plain plan. */
static void
take_input(struct planning *p)
{
	p->node = p->input.node;
	p->presorted = p->input.n_sorted;
	if (p->has_goal && p->presorted > p->goal.n_terms)
		p->presorted = p->goal.n_terms;
	p->sorted =
	    !p->q->n_sort || (!p->q->windows && p->presorted == p->q->n_sort);
	if (p->input.offset_done)
		p->skip = 0;
}

static bool
may_push(const struct sql_query *q)
{
	return !q->windows && !q->returns_sets;
}

/* Plans FROM and WHERE, and lets a scan take over ORDER BY. */
static struct err *
plan_plain(struct planning *p)
{
	const struct sql_query *q = p->q;

	TRY(sql_plan_base(p->x, q, &p->node));
	if ((may_push(q) || sql_sets_follow_sort(q)) && !p->sorted &&
	    q->n_rels == 1)
		p->sorted = sql_is_scan_plan(p->node)
				? sql_scan_order(p->node, q)
				: p->node->sorted;
	return NULL;
}

/* Whether the query is that of a cursor that may be closed before its end. */
static bool
starts_fast(const struct planning *p)
{
	return p->x->plan->unfetched > 0 && p->written == p->x->plan->query &&
	       !p->q->limit;
}

/* Lets the scan of the plain plan omit the rows that the query discards. */
static void
push_into_scan(struct planning *p)
{
	const struct sql_query *q = p->q;
	const struct sql_goal *g = &p->goal;

	if (p->has_goal && (g->n_groups || g->ties || q->windows))
		sql_push_first_rows(p->node, q, g);
	if (may_push(q) && sql_is_append_plan(p->node))
		sql_append_take_limit(p->node, q, wanted(p));
	if (!may_push(q) || !sql_is_scan_plan(p->node))
		return;
	if (p->sorted && (starts_fast(p) || (q->n_locked && wanted(p) > 0)))
		sql_scan_expect_few(p->node);
	if (q->n_locked && q->n_rels == 1)
		sql_scan_lock_key(p->node);
	if (q->distinct || q->n_distinct_on || q->n_locked)
		return;
	if (p->sorted && p->has_goal && g->offset >= SQL_OFFSET_BY_KEYS_MIN &&
	    sql_scan_offset(p->node, g->offset))
		p->skip = 0;
	if (p->sorted)
		sql_scan_limit(p->node, wanted(p));
	else
		sql_push_top(p->node, q, wanted(p));
}

static bool
is_list(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_IN || e->node == EX_ANY_OF;
}

/* Whether the plain plan weighs the goal itself, as a scan does for ORDER BY
 * and LIMIT. Such statements are the most frequent, and are planned only once.
 */
static bool
is_simple_goal(const struct planning *p)
{
	const struct sql_query *q = p->q;

	return q->n_rels == 1 && q->rels[0]->kind == SQL_REL_TABLE &&
	       !sql_may_be_nearest(&p->goal) && !q->windows &&
	       !sql_is_secured_vector_goal(&p->goal, q->rels[0]) &&
	       !p->goal.n_groups && !(p->demand.rows > 0);
}

/* Looks for what a scan does not consider. */
static struct err *
improve_scan(struct planning *p)
{
	const struct sql_query *q = p->q;

	if (p->goal.exact ||
	    !(sql_is_scan_plan(p->node) || sql_is_append_plan(p->node)))
		return NULL;
	if (!p->sorted || (q->where && sql_expr_any(q->where, is_list, NULL)))
		TRY(sql_try_skip_scan(p->x, q, &p->goal, &p->input));
	if (p->input.node || ((!p->sorted || sql_append_sorts(p->node)) &&
				 (q->n_sort > 1 || (q->n_locked && q->limit) ||
				     p->goal.offset >= SQL_OFFSET_BY_KEYS_MIN ||
				     p->x->env->disabled & SQL_METHOD_SORT)))
		TRY(sql_try_driver(p->x, q, &p->goal, &p->input));
	if (!p->input.node && !p->sorted)
		TRY(sql_try_deep_page(p->x, q, &p->goal, &p->input));
	return NULL;
}

static struct err *
plan_base_rows(struct planning *p)
{
	bool simple = p->has_goal && is_simple_goal(p);

	if (p->x->trial) {
		TRY(p->x->services->trial_rows(
		    p->x, p->q, wanted(p), &p->node));
		p->sorted |= p->node->sorted;
		return NULL;
	}
	if (p->has_goal && !simple)
		TRY(try_goal(p));
	if (!p->input.node)
		TRY(plan_plain(p));
	if (simple)
		TRY(improve_scan(p));
	if (p->input.node)
		take_input(p);
	else
		push_into_scan(p);
	return NULL;
}

static struct err *
plan_rows(struct planning *p)
{
	double rows = p->demand.rows > 0 ? p->demand.rows + (double)p->skip
					 : (double)untied(p);

	p->width = p->q->width;
	if (p->q->kind == SQL_SELECT_PLAIN)
		return plan_base_rows(p);
	if (p->q->kind == SQL_SELECT_VALUES) {
		p->node = SQL_PLAN(p->x, VALUES, .query = p->q);
		return NULL;
	}
	if (!p->x->trial)
		TRY(sql_try_branches(p->x, p->q, rows, wanted(p), &p->input));
	if (!p->input.node)
		return sql_plan_setop(p->x, p->q, &p->node);
	take_input(p);
	return NULL;
}

/* Groups the rows of p->input, one run at a time if they have an order. */
static void
group_input(struct planning *p)
{
	const struct sql_query *q = p->q;
	uint32_t n = p->input.n_sorted;
	struct expr **keys = NEW_N(p->x->arena, struct expr *, n + 1);
	bool complete = true;

	take_input(p);
	for (uint32_t i = 0; i < n; i++)
		keys[i] = p->input.terms[i].e;
	for (uint32_t i = 0; i < q->n_groups - q->n_dependent; i++)
		complete &= sql_is_among(q->groups[i], keys, n);
	for (uint32_t i = 0; i < n; i++)
		keys[i] = sql_fold(p->x, keys[i]);
	ASSERT(!n || (q->n_groups && !q->n_sets));
	p->node = sql_agg_plan(p->x, q, p->node);
	p->node->u.agg.run_keys = keys;
	p->node->u.agg.n_run_keys = n;
	p->node->u.agg.complete = n && complete;
}

/* Lets the nodes take over the top of the plan. Their fallback is the plain
 * plan, so the input must be that too. */
static void
repartition_top(struct planning *p)
{
	if (!p->input.node)
		p->node = sql_repartition_above(p->q, p->node);
}

static struct err *
plan_group(struct planning *p)
{
	const struct sql_query *q = p->q;
	struct expr *having;

	TRY(sql_try_deciding_rows(p->x, q, &p->input));
	if (p->has_goal)
		TRY(sql_try_driver(p->x, q, &p->goal, &p->input));
	if (p->input.node)
		group_input(p);
	else if (p->x->trial)
		TRY(p->x->services->trial_rows(p->x, q, 0, &p->node));
	else
		TRY(sql_plan_groups(p->x, q, &p->node));
	if (!q->partial)
		sql_note_groups(p->node, q, q->groups,
		    q->n_groups - q->n_dependent, p->input.n_sorted > 0);
	p->width = q->n_aggs + q->n_groups;
	if (!q->having)
		return NULL;
	having = sql_fold(p->x, q->having);
	p->node =
	    sql_is_never_true(having) && !p->x->explain
		? sql_limit_plan(p->x, p->node, 0, 0, NULL, 0)
		: SQL_PLAN(p->x, HAVING, .left = p->node, .width = p->width,
		      .query = q, .u.filter.cond = having);
	repartition_top(p);
	return NULL;
}

static void
project(struct planning *p, struct expr **es, uint32_t n)
{
	p->node = sql_select_plan(p->x, p->node, p->width, es, n);
	p->node->query = p->q; /* its subqueries may run in batches */
	p->width = n;
}

/* ---- windows ---- */

static void
sort(struct planning *p, const struct sql_sort_key *keys, uint32_t n,
    uint64_t top)
{
	if (p->x->env->disabled & SQL_METHOD_INCREMENTAL_SORT)
		p->presorted = 0;
	p->node = sql_sort_plan(p->x, p->node, p->width, keys, n, top);
	ASSERT(p->presorted < n);
	p->node->u.sort.presorted = p->presorted;
}

/* Gives the rows the order of a window. They have that of `last`, or else of
 * the goal. Returns whether they get a new order. */
static bool
sort_for_window(struct planning *p, const struct sql_window_spec *s,
    const struct sql_window_spec *last)
{
	uint32_t n = s->n_partition + s->n_order;

	if (last)
		p->presorted = sql_shared_window_keys(s, last);
	if (p->presorted >= n)
		return !last && n;
	sort(p, s->keys, n, 0);
	if (p->demand.rank)
		sql_sort_per_group(
		    p->node, s->n_partition, p->demand.rank, p->demand.ties);
	else if (p->has_goal)
		sql_sort_per_group(p->node, 0, p->goal.first, EX_TIES_LAST);
	sql_note_sort(p->node, p->q, p->q->windows->inputs);
	return true;
}

static void
plan_windows(struct planning *p)
{
	struct sql_exec *x = p->x;
	const struct sql_windows *w = p->q->windows;
	struct expr **row =
	    NEW_N(x->arena, struct expr *, w->n_inputs + w->n_calls);
	bool *pending = NEW_N(x->arena, bool, w->n_specs);
	const struct sql_window_spec *order = NULL;
	uint32_t i;

	for (i = 0; i < w->n_inputs; i++)
		row[i] = sql_fold(x, w->inputs[i]);
	for (i = 0; i < w->n_calls; i++) {
		row[w->n_inputs + i] =
		    ex_const(x->arena, val_null(w->calls[i].type));
		pending[w->calls[i].spec] = true;
	}
	project(p, row, w->n_inputs + w->n_calls);
	while ((i = sql_next_window(w, pending)) < w->n_specs) {
		const struct sql_window_spec *s = &w->specs[i];

		pending[i] = false;
		if (sort_for_window(p, s, order))
			order = s;
		if (p->demand.rank && !s->n_partition &&
		    p->demand.ties != EX_TIES_DENSE &&
		    (s->n_order || !p->demand.ties))
			p->node = sql_limit_plan(x, p->node, 0, p->demand.rank,
			    s->keys, p->demand.ties ? s->n_order : 0);
		p->node = SQL_PLAN(x, WINDOW, .left = p->node, .query = p->q,
		    .u.window = {i, SQL_WHOLE_PARTITION});
		if (p->input.node)
			p->node->u.window.reach = sql_window_reach(x, w, i);
	}
	p->presorted = order ? sql_window_presorts(p->q, order) : 0;
	p->sorted = p->presorted == p->q->n_sort;
	if (!p->has_goal)
		p->presorted = 0;
}

/* For EXPLAIN: replaces a column of the window row by what it stands for. */
static struct err *
name_window_column(struct expr *e, void *arg, struct expr **out)
{
	const struct planning *p = arg;
	const struct sql_windows *w = p->q->windows;
	struct arena *a = p->x->arena;
	const struct sql_window_call *call;
	struct expr **args;
	struct ex_func *f;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	if (e->u.col < w->n_inputs) {
		*out = w->inputs[e->u.col];
		return NULL;
	}
	call = &w->calls[e->u.col - w->n_inputs];
	f = NEW(a, struct ex_func);
	*f = (struct ex_func){
	    .id = call->agg->id, .name = call->agg->name, .ret = call->type};
	args = NEW_N(a, struct expr *, call->n_args + 1);
	for (uint32_t i = 0; i < call->n_args; i++)
		args[i] = w->inputs[call->inputs[i]];
	*out = ex_call(a, f, args, call->n_args);
	return NULL;
}

static void
explain_order(struct planning *p)
{
	const struct sql_query *q = p->q;
	struct arena *a = p->x->arena;
	struct expr **es;
	struct sql_rewrite how = {.before = name_window_column, .arg = p};

	if (!p->x->plan->explain)
		return;
	es = NEW_N(a, struct expr *, q->n_outs);
	for (uint32_t i = 0; i < q->n_outs; i++) {
		es[i] = q->outs[i].expr;
		if (q->windows)
			es[i] = sql_rewritten(a, es[i], &how);
	}
	sql_note_sort(p->node, q, es);
}

/* ---- the select list ---- */

static bool
count_call(const struct expr *e, void *arg)
{
	uint32_t *calls = arg;

	return sql_sub_of(e) || sql_is_call_of(e, EX_FN_SEARCH_HIGHLIGHT) ||
	       (e->node == EX_CALL && ++*calls > CHEAP_CALLS_MAX);
}

static bool
sorts_by_set(const struct planning *p)
{
	for (uint32_t i = 0; p->q->returns_sets && i < p->q->n_sort; i++)
		if (sql_expr_returns_set(p->outs[p->q->sort[i].out]))
			return true;
	return false;
}

/* Volatile outputs and set-returning calls are computed in the final order of
 * the rows, and expensive outputs only for the rows that LIMIT reads. */
static bool
is_postponed(const struct planning *p, uint32_t i, bool early_sets)
{
	const struct sql_query *q = p->q;
	uint32_t calls = 0;

	if (p->outs[i]->node == EX_COLUMN)
		return false;
	if (sql_sorts_by(q->sort, q->n_sort, i))
		return false;
	if (q->returns_sets && sql_expr_returns_set(p->outs[i]))
		return !early_sets;
	return sql_expr_volatile(p->outs[i]) ||
	       (q->limit && !q->n_locked &&
		   sql_expr_any(p->outs[i], count_call, &calls));
}

/* Reserves sequence values in batches, if it is known which rows `es` will be
 * computed for. `thinned` says that duplicates are removed before LIMIT. */
static void
reserve_draws(struct planning *p, struct expr **es, uint32_t n, bool thinned)
{
	const struct sql_query *q = p->q;
	const struct sql_plan *plan = p->x->plan;
	bool inserts =
	    plan->kind == SQL_STMT_INSERT && plan->change->query == p->written;
	bool streams = p->sorted; /* else a sort reads all rows */
	uint32_t i = 0;

	while (i < n && !ex_draws(es[i]))
		i++;
	if (i == n || sql_input_is_volatile(q))
		return;
	if (streams && (thinned || q->n_ties || q->n_locked ||
			   (!inserts && plan->query != p->written)))
		return;
	p->node = SQL_PLAN(p->x, RESERVE, .left = p->node, .width = p->width,
	    .u.select = {es, n, .to_client = streams && !inserts,
		.limit = streams ? wanted(p) : 0});
}

struct carrying {
	struct arena *arena;
	struct expr **early; /* what is computed before the sort */
	uint32_t n;
	uint32_t *places; /* by input column: 1 + its index in `early` */
};

static struct err *
carry_column(struct expr *e, void *arg, struct expr **out)
{
	struct carrying *c = arg;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	if (!c->places[e->u.col]) {
		c->early[c->n++] = e;
		c->places[e->u.col] = c->n;
	}
	*out = sql_column_for(c->arena, c->places[e->u.col] - 1, e);
	return NULL;
}

/* Computes what precedes the sort. The columns that postponed outputs need
 * follow the outputs in the row. */
static void
project_early(struct planning *p)
{
	const struct sql_query *q = p->q;
	struct arena *a = p->x->arena;
	struct carrying c = {a, p->outs, q->n_outs, NULL};
	struct sql_rewrite how = {.before = carry_column, .arg = &c};
	bool early_sets = sorts_by_set(p);
	bool may_postpone = q->n_sort && !q->sort[0].implied && !q->distinct &&
			    (!p->sorted || q->n_distinct_on);

	for (uint32_t i = 0; i < q->n_outs; i++) {
		if (!may_postpone || !is_postponed(p, i, early_sets))
			continue;
		if (!p->late) {
			p->late = NEW_N(a, struct expr *, q->n_outs);
			c.places = NEW_N(a, uint32_t, p->width + 1);
		}
		p->late[i] = sql_rewritten(a, p->outs[i], &how);
		p->outs[i] = ex_const(a, val_null(p->outs[i]->type));
	}
	for (uint32_t i = 0; p->late && i < q->n_outs; i++)
		if (!p->late[i])
			p->late[i] = sql_column_for(a, i, p->outs[i]);
	reserve_draws(
	    p, p->outs, c.n, p->sorted && (q->distinct || q->n_distinct_on));
	/* A sort reads all rows, so the nodes compute nothing in excess. */
	if (!p->sorted && !p->presorted && !q->returns_sets)
		sql_keep_vectors_at_nodes(
		    q, &p->node, &p->width, &p->outs, c.n);
	project(p, p->outs, c.n);
}

static void
plan_select_list(struct planning *p)
{
	const struct sql_query *q = p->q;
	bool same = q->kind != SQL_SELECT_PLAIN && q->n_outs == p->width;

	p->outs = NEW_N(p->x->arena, struct expr *, q->n_outs + p->width + 1);
	for (uint32_t i = 0; i < q->n_outs; i++) {
		p->outs[i] = sql_fold(p->x, q->outs[i].expr);
		same &= p->outs[i]->node == EX_COLUMN && p->outs[i]->u.col == i;
	}
	if (!same)
		project_early(p);
}

/* ---- readers that pause ---- */

/* Returns the keys of ORDER BY, followed by the rows' own keys if the query may
 * wait for their locks. Shards answer in varying order, so two such queries
 * would deadlock unless these decide what ORDER BY leaves open. The base row
 * starts at column `base`. */
static const struct sql_sort_key *
keys_for_locks(const struct planning *p, uint32_t base, uint32_t *n)
{
	const struct sql_query *q = p->q;
	struct sql_sort_key *keys;

	*n = q->n_sort;
	if (!q->n_locked)
		return q->sort;
	keys = NEW_N(p->x->arena, struct sql_sort_key, q->n_sort + q->n_rels);
	for (uint32_t i = 0; i < q->n_sort; i++)
		keys[i] = q->sort[i];
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock && q->rels[i]->lock_wait == SQL_ROW_WAIT)
			keys[(*n)++] = (struct sql_sort_key){
			    .out = base + q->rels[i]->lock_pos, .hidden = true};
	return keys;
}

/* The order of an index has to do if only a few rows may be wanted. */
static bool
scan_orders_locks(struct planning *p)
{
	if (!sql_is_scan_plan(p->node) || !sql_scan_order(p->node, p->q))
		return false;
	return !sql_scan_index(p->node) || wanted(p) ||
	       !(p->x->plan->effects & SQL_READS_AHEAD);
}

/* Reads the base rows at the first fetch: to sort them for locking, or so that
 * a loop outlasts a concurrent TRUNCATE. The select list, and the conditions
 * that a scan tests in the gateway, are still computed on demand. */
static void
read_ahead(struct planning *p)
{
	const struct sql_query *q = p->q;
	const struct sql_plan *plan = p->x->plan;
	bool sorts =
	    !q->n_sort && sql_locks_in_steps(plan, q) && !scan_orders_locks(p);
	bool buffers = plan->effects & SQL_READS_AHEAD &&
		       p->written == plan->query && p->sorted && !q->n_locked &&
		       !q->grouped && !q->windows;
	struct expr *filter = NULL;
	bool one_to_one;

	if (!sorts && !buffers)
		return;
	if (sql_is_scan_plan(p->node) ? !sql_scan_take_filter(p->node, &filter)
				      : sql_input_varies(plan, q))
		return;
	one_to_one =
	    !filter && !q->distinct && !q->n_distinct_on && !q->returns_sets;
	if (sorts) {
		uint32_t n;
		const struct sql_sort_key *keys = keys_for_locks(p, 0, &n);

		p->node = sql_sort_plan(p->x, p->node, p->width, keys, n, 0);
	} else if (one_to_one || !wanted(p)) {
		p->node = SQL_PLAN(p->x, BUFFER, .left = p->node,
		    .width = p->width, .u.limit.count = wanted(p));
	}
	if (filter)
		p->node = sql_filter_plan(p->x, q, p->node, filter, p->width);
}

/* ---- the query ---- */

/* The top node returns one row for each value of n outputs: those of the keys,
 * or else the first ones. */
static void
cost_distinct(struct planning *p, const struct sql_sort_key *keys, uint32_t n)
{
	struct expr **es;

	if (!p->x->plan->explain)
		return;
	es = NEW_N(p->x->arena, struct expr *, n + 1);
	for (uint32_t i = 0; i < n && p->q->from; i++)
		es[i] = sql_base_output(p->x, p->q, keys ? keys[i].out : i);
	sql_note_groups(p->node, p->q, es, n, true);
}

/* Sorts by ORDER BY and then by the other outputs, so that duplicates meet. */
static void
distinct_by_sorting(struct planning *p)
{
	const struct sql_query *q = p->q;
	struct sql_sort_key *keys = NEW_N(
	    p->x->arena, struct sql_sort_key, q->n_sort + q->n_visible + 1);
	uint32_t n;

	for (n = 0; n < q->n_sort; n++)
		keys[n] = q->sort[n];
	for (uint32_t i = 0; i < q->n_visible; i++)
		if (!sql_sorts_by(q->sort, q->n_sort, i))
			keys[n++].out = i;
	if (p->presorted < n) {
		sort(p, keys, n, 0);
		explain_order(p);
	}
	p->node = SQL_PLAN(p->x, RUN_LIMIT, .left = p->node, .keys = keys,
	    .n_keys = n, .u.limit.count = 1);
	p->sorted = true;
}

static void
plan_distinct(struct planning *p)
{
	const struct sql_query *q = p->q;

	if (p->sorted)
		p->presorted = q->n_sort;
	/* A recursive query may have no end, and a sort would wait for it. */
	if (p->x->env->disabled & SQL_METHOD_HASHAGG &&
	    !(q->setop && q->setop->recursion)) {
		distinct_by_sorting(p);
	} else {
		p->node = SQL_PLAN(p->x, DISTINCT, .left = p->node,
		    .width = p->width, .keys = q->sort, .n_keys = p->presorted,
		    .u.n_distinct = q->n_visible);
		repartition_top(p);
	}
	cost_distinct(p, NULL, q->n_visible);
}

static void
plan_order(struct planning *p)
{
	const struct sql_query *q = p->q;
	bool bounded =
	    !q->n_locked && !q->n_distinct_on && !(p->late && q->returns_sets);
	uint64_t per_group = p->demand.per_group ? p->demand.per_group : 1;

	if (q->distinct)
		plan_distinct(p);
	if (!p->sorted) {
		uint32_t n;
		const struct sql_sort_key *keys =
		    keys_for_locks(p, q->n_outs - p->written->width, &n);

		sort(p, keys, n, bounded ? wanted(p) : 0);
		if (q->n_distinct_on)
			sql_sort_per_group(
			    p->node, q->n_distinct_on, per_group, EX_TIES_NONE);
		else if (bounded && q->n_ties)
			sql_sort_per_group(p->node, 0, untied(p), EX_TIES_LAST);
		explain_order(p);
		repartition_top(p);
	}
	if (q->n_distinct_on) {
		p->node =
		    SQL_PLAN(p->x, RUN_LIMIT, .left = p->node, .keys = q->sort,
			.n_keys = q->n_distinct_on, .u.limit.count = per_group);
		cost_distinct(p, q->sort, q->n_distinct_on);
	}
	if (!p->late)
		return;
	p->sorted = true;
	reserve_draws(p, p->late, q->n_outs, false);
	project(p, p->late, q->n_outs);
}

/* Returns the cost of the rows that the reader demands. */
static double
demanded_cost(const struct planning *p)
{
	const struct sql_query *q = p->q;
	const struct sql_rel *r = q->n_rels == 1 ? q->rels[0] : NULL;

	if (p->input.cost > 0)
		return p->input.cost;
	if (r && r->kind == SQL_REL_TABLE)
		return sql_round_trip_cost(p->x, r->table) +
		       (1 + SQL_COST_ROW_SENT) * sql_table_rows(p->x, r->table);
	return q->from || q->setop ? INFINITY : 1.0 + q->n_rows;
}

/* A step that takes one run at a time replaces one that read all rows at the
 * first fetch. A reader that relies on this gets its rows buffered. */
static bool
must_buffer_result(const struct planning *p)
{
	const struct sql_query *q = p->q;

	if (p->goal.buffered && p->input.node &&
	    !(p->sorted && p->input.streams && !q->distinct &&
		!q->n_distinct_on))
		return true;
	return p->x->plan->effects & SQL_READS_AHEAD &&
	       p->written == p->x->plan->query && p->input.node &&
	       !q->n_locked &&
	       (!p->sorted || q->grouped || q->windows || q->distinct ||
		   q->n_distinct_on) &&
	       !sql_has_volatile_output(q);
}

/* Whether the plan for all rows may read all of a table before its first row.
 */
static bool
may_start_slowly(const struct sql_query *q)
{
	if (mutate("only_plain_sorts_start_fast"))
		return q->from && q->n_sort && !q->n_locked;
	return q->n_sort || (q->from && q->n_rels > 1 && !q->n_locked);
}

static void
set_demand(struct planning *p)
{
	const struct sql_query *q = p->q;

	if (q->demand)
		p->demand = *q->demand;
	else if (starts_fast(p) && may_start_slowly(q))
		p->demand = (struct sql_demand){.rows = FETCHED_ROWS_MIN,
		    .share = 1 - (double)p->x->plan->unfetched};
}

struct err *
sql_plan_query(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	struct planning p = {.x = x, .q = q, .written = q, .count = UINT64_MAX};
	bool buffers;

	TRY(sql_unnest_large(x, &p.q));
	q = p.q = sql_simplify_order(x, p.q);
	p.sorted = q->n_sort == 0;
	TRY(eval_count(x, q->offset, "OFFSET",
	    ERRCODE_INVALID_ROW_COUNT_IN_RESULT_OFFSET_CLAUSE, &p.skip));
	TRY(eval_count(x, q->limit, "LIMIT",
	    ERRCODE_INVALID_ROW_COUNT_IN_LIMIT_CLAUSE, &p.count));
	set_demand(&p);
	p.has_goal = !x->trial &&
		     sql_goal_of(x, q, &p.demand, untied(&p), p.skip, &p.goal);
	TRY(q->grouped ? plan_group(&p) : plan_rows(&p));
	if (q->demand && p.demand.rows > 0)
		q->demand->cost = demanded_cost(&p);
	buffers = must_buffer_result(&p);
	read_ahead(&p);
	if (q->windows)
		plan_windows(&p);
	plan_select_list(&p);
	plan_order(&p);
	if (q->n_locked)
		p.node = SQL_PLAN(x, LOCK, .left = p.node, .query = p.written,
		    .keys = q->sort, .n_keys = q->n_sort);
	if (q->limit || q->offset)
		p.node = sql_limit_plan(
		    x, p.node, p.skip, p.count, q->sort, q->n_ties);
	if (buffers)
		p.node = SQL_PLAN(x, BUFFER, .left = p.node, .width = p.width,
		    .u.limit.count = 0);
	*out = p.node;
	return NULL;
}
