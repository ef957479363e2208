/* Plans the steps of a query above FROM and WHERE, in this order: grouping,
 * HAVING, windows, the select list, DISTINCT, ORDER BY, DISTINCT ON, the
 * postponed part of the select list, row locks, and LIMIT. */
#include "expr/search/search.h"
#include "sql/bind/match.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/append.h"
#include "sql/exec/pushdown.h"
#include "sql/plan/session_use.h"
#include "sql/plan/timing.h"
#include "sql/routine/effects.h"

/* With LIMIT, an output with more calls than this is computed after the sort.
 */
#define CHEAP_CALLS_MAX 10

struct planning {
	struct sql_exec *x;
	const struct sql_query *q;
	struct sql_node *node; /* the top of the plan so far */
	uint32_t width;        /* of its rows */
	uint64_t skip, count;  /* OFFSET and LIMIT */
	bool sorted;           /* its rows are in the order of q->sort */
	struct expr **outs;    /* folded */
	/* The outputs over the sorted rows; NULL if none is postponed. */
	struct expr **late;
};

/* ---- LIMIT ---- */

static struct err *
eval_count(struct sql_exec *x, struct expr *e, const char *what,
    const char *sqlstate, uint64_t *out)
{
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	struct val v;

	if (!e)
		return NULL;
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

static struct err *
plan_rows(struct planning *p)
{
	p->width = p->q->width;
	switch (p->q->kind) {
	case SQL_SELECT_PLAIN:
		return sql_plan_base(p->x, p->q, &p->node);
	case SQL_SELECT_VALUES:
		p->node = sql_values_node(p->x, p->q);
		return NULL;
	default:
		return sql_plan_setop(p->x, p->q, &p->node);
	}
}

/* Lets a scan take over ORDER BY and LIMIT. */
static void
push_into_scan(struct planning *p)
{
	const struct sql_query *q = p->q;

	if (q->kind != SQL_SELECT_PLAIN || q->grouped || q->windows ||
	    q->returns_sets)
		return;
	p->sorted |= p->node->sorted;
	if (sql_is_append(p->node))
		sql_append_take_limit(p->node, q, wanted(p));
	if (!sql_is_scan(p->node))
		return;
	if (!p->sorted && q->n_rels == 1)
		p->sorted = sql_scan_order(p->node, q);
	if (q->n_locked && p->sorted && wanted(p))
		sql_scan_expect_few(p->node);
	if (q->n_locked && q->n_rels == 1)
		sql_scan_lock_key(p->node);
	if (q->distinct || q->n_distinct_on || q->n_locked)
		return;
	if (p->sorted)
		sql_scan_limit(p->node, wanted(p));
	else
		sql_push_top(p->node, q, wanted(p));
}

static struct err *
plan_group(struct planning *p)
{
	const struct sql_query *q = p->q;
	struct expr *having;

	TRY(sql_plan_groups(p->x, q, &p->node));
	p->width = q->n_aggs + q->n_groups;
	if (!q->having)
		return NULL;
	having = sql_fold(p->x, q->having);
	p->node = sql_is_never_true(having) && !p->x->explain
		      ? sql_limit_node(p->x, p->node, 0, 0, NULL, 0)
		      : sql_filter_node(p->x, q, p->node, having, p->width);
	return NULL;
}

static void
project(struct planning *p, struct expr **es, uint32_t n)
{
	p->node = sql_select_node(p->x, p->node, p->width, es, n);
	p->width = n;
}

/* ---- windows ---- */

static uint32_t
n_keys(const struct sql_window_spec *s)
{
	return s->n_partition + s->n_order;
}

/* A window runs before those whose keys are a prefix of its own, so that they
 * need no sort. Otherwise the window with the later keys runs first. */
static bool
runs_before(const struct sql_window_spec *s, const struct sql_window_spec *t)
{
	for (uint32_t i = 0; i < n_keys(s) && i < n_keys(t); i++) {
		const struct sql_sort_key *x = &s->keys[i], *y = &t->keys[i];

		if (x->out != y->out)
			return x->out > y->out;
		if (x->desc != y->desc)
			return x->desc;
		if (x->nulls_first != y->nulls_first)
			return x->nulls_first;
	}
	return n_keys(s) > n_keys(t);
}

/* The pending window to run next; n_specs if there is none. */
static uint32_t
next_window(const struct sql_windows *w, const bool *pending)
{
	uint32_t best = w->n_specs;

	for (uint32_t i = 0; i < w->n_specs; i++)
		if (pending[i] &&
		    (best == w->n_specs ||
			runs_before(&w->specs[i], &w->specs[best])))
			best = i;
	return best;
}

/* Whether rows in the order of a window's keys satisfy ORDER BY. */
static bool
gives_order(const struct sql_query *q, const struct sql_window_spec *s)
{
	for (uint32_t i = 0; i < q->n_sort; i++) {
		const struct expr *e = q->outs[q->sort[i].out].expr;
		struct sql_sort_key k = q->sort[i];

		if (i == n_keys(s) || e->node != EX_COLUMN)
			return false;
		k.out = e->u.col;
		if (!sql_same_keys(&k, &s->keys[i], 1))
			return false;
	}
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
	while ((i = next_window(w, pending)) < w->n_specs) {
		const struct sql_window_spec *s = &w->specs[i];

		pending[i] = false;
		if (n_keys(s) &&
		    (!order || n_keys(order) < n_keys(s) ||
			!sql_same_keys(order->keys, s->keys, n_keys(s)))) {
			order = s;
			p->node = sql_sort_node(
			    x, p->node, p->width, s->keys, n_keys(s), 0);
			if (x->plan->explain)
				sql_explain_sort(p->node, p->q, w->inputs,
				    s->keys, n_keys(s));
		}
		p->node = sql_window_node(x, w, i, p->node);
	}
	p->sorted |= order && gives_order(p->q, order);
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
	struct expr **es = NEW_N(a, struct expr *, q->n_outs);
	struct sql_rewrite how = {.before = name_window_column, .arg = p};

	for (uint32_t i = 0; i < q->n_outs; i++) {
		es[i] = q->outs[i].expr;
		if (q->windows)
			ASSERT(!sql_expr_rewrite(a, es[i], &how, &es[i]));
	}
	sql_explain_sort(p->node, q, es, q->sort, q->n_sort);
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
	       (q->limit && sql_expr_any(p->outs[i], count_call, &calls));
}

/* Reserves sequence values in batches, if it is known which rows `es` will be
 * computed for. `thinned` says that duplicates are removed before LIMIT. */
static void
reserve_draws(struct planning *p, struct expr **es, uint32_t n, bool thinned)
{
	const struct sql_query *q = p->q;
	const struct sql_plan *plan = p->x->plan;
	bool inserts =
	    plan->kind == SQL_STMT_INSERT && plan->change->query == q;
	bool streams = p->sorted; /* else a sort reads all rows */
	uint32_t i = 0;

	while (i < n && !ex_draws(es[i]))
		i++;
	if (i == n || sql_input_is_volatile(q))
		return;
	if (streams && (thinned || q->n_ties || q->n_locked ||
			   (!inserts && plan->query != q)))
		return;
	p->node = sql_reserve_node(p->x, p->node, p->width, es, n,
	    streams ? wanted(p) : 0, streams && !inserts);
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
			    !q->n_locked && (!p->sorted || q->n_distinct_on);

	for (uint32_t i = 0; i < q->n_outs; i++) {
		if (!may_postpone || !is_postponed(p, i, early_sets))
			continue;
		if (!p->late) {
			p->late = NEW_N(a, struct expr *, q->n_outs);
			c.places = NEW_N(a, uint32_t, p->width + 1);
		}
		ASSERT(!sql_expr_rewrite(a, p->outs[i], &how, &p->late[i]));
		p->outs[i] = ex_const(a, val_null(p->outs[i]->type));
	}
	for (uint32_t i = 0; p->late && i < q->n_outs; i++)
		if (!p->late[i])
			p->late[i] = sql_column_for(a, i, p->outs[i]);
	reserve_draws(
	    p, p->outs, c.n, p->sorted && (q->distinct || q->n_distinct_on));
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

/* Such a reader locks a few rows at a time. Shards answer in varying order, so
 * two readers would deadlock unless the keys decide what ORDER BY leaves open.
 * The base row starts at column `base`. */
static void
sort_for_locks(struct planning *p, uint32_t base)
{
	const struct sql_query *q = p->q;
	struct sql_sort_key *keys =
	    NEW_N(p->x->arena, struct sql_sort_key, q->n_sort + q->n_rels);
	uint32_t n;

	for (n = 0; n < q->n_sort; n++)
		keys[n] = q->sort[n];
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock && q->rels[i]->lock_wait == SQL_ROW_WAIT)
			keys[n++].out = base + q->rels[i]->lock_pos;
	p->node = sql_sort_node(p->x, p->node, p->width, keys, n, 0);
}

/* The order of an index has to do if only a few rows may be wanted. */
static bool
scan_orders_locks(struct planning *p)
{
	if (!sql_is_scan(p->node) || !sql_scan_order(p->node, p->q))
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
	bool buffers = plan->effects & SQL_READS_AHEAD && q == plan->query &&
		       p->sorted && !q->n_locked && !q->grouped && !q->windows;
	struct expr *filter = NULL;
	bool one_to_one;

	if (!sorts && !buffers)
		return;
	if (sql_is_scan(p->node) ? !sql_scan_take_filter(p->node, &filter)
				 : sql_input_varies(plan, q))
		return;
	one_to_one =
	    !filter && !q->distinct && !q->n_distinct_on && !q->returns_sets;
	if (sorts)
		sort_for_locks(p, 0);
	else if (one_to_one || !wanted(p))
		p->node = sql_buffer_node(p->x, p->node, p->width, wanted(p));
	if (filter)
		p->node = sql_filter_node(p->x, q, p->node, filter, p->width);
}

/* ---- the query ---- */

static void
plan_order(struct planning *p)
{
	const struct sql_query *q = p->q;
	bool bounded =
	    !q->n_locked && !q->n_distinct_on && !(p->late && q->returns_sets);

	if (q->distinct) {
		p->node =
		    sql_distinct_node(p->x, p->node, p->width, q->n_visible);
		if (p->sorted)
			sql_distinct_keep_order(p->node, q->sort, q->n_sort);
	}
	if (!p->sorted && sql_locks_in_steps(p->x->plan, q)) {
		sort_for_locks(p, q->n_outs - q->width);
	} else if (!p->sorted) {
		p->node = sql_sort_node(p->x, p->node, p->width, q->sort,
		    q->n_sort, bounded ? wanted(p) : 0);
		if (p->x->plan->explain)
			explain_order(p);
	}
	if (q->n_distinct_on)
		p->node =
		    sql_unique_node(p->x, p->node, q->sort, q->n_distinct_on);
	if (!p->late)
		return;
	p->sorted = true;
	reserve_draws(p, p->late, q->n_outs, false);
	project(p, p->late, q->n_outs);
}

struct err *
sql_plan_query(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct planning p = {
	    .x = x, .q = q, .count = UINT64_MAX, .sorted = q->n_sort == 0};

	TRY(eval_count(x, q->offset, "OFFSET",
	    ERRCODE_INVALID_ROW_COUNT_IN_RESULT_OFFSET_CLAUSE, &p.skip));
	TRY(eval_count(x, q->limit, "LIMIT",
	    ERRCODE_INVALID_ROW_COUNT_IN_LIMIT_CLAUSE, &p.count));
	TRY(q->grouped ? plan_group(&p) : plan_rows(&p));
	push_into_scan(&p);
	read_ahead(&p);
	if (q->windows)
		plan_windows(&p);
	plan_select_list(&p);
	plan_order(&p);
	if (q->n_locked)
		p.node = sql_lock_node(x, q, p.node, wanted(&p));
	if (q->limit || q->offset)
		p.node = sql_limit_node(
		    x, p.node, p.skip, p.count, q->sort, q->n_ties);
	p.node->query = q;
	*out = p.node;
	return NULL;
}
