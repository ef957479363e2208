/* WITH queries that keep their rows, and recursion. */
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/build.h"
#include "sql/exec/meter.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/nested.h"
#include "sql/exec/rescan.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/store.h"
#include "sql/explain/explain_cost.h"

#define ITERATIONS_GUESS 10.0
/* An iteration over more rows is worth a plan of its own. */
#define RESCAN_ROWS_MAX 16u
/* Closing a run frees the memory that its nodes have accumulated. */
#define RESCANS_MAX 1000u

/* ---- stored rows ---- */

/* The query runs only as far as its fastest reader needs. */
struct sql_cte_state {
	struct sql_node *producer;
	struct sql_store *rows;
	struct err *failed; /* a reader may have put the error aside */
	bool done;
};

/* Plans the body of a WITH query. */
static struct err *
sql_plan_cte(
    struct sql_exec *x, const struct sql_bound_cte *cte, struct sql_node **out)
{
	TRY(sql_check_stack(x->arena, 0));
	return cte->change ? sql_change_node(x, cte->change, out)
			   : sql_query_node(x, cte->query, out);
}

static struct err *
state_of(struct sql_exec *x, const struct sql_bound_cte *cte,
    struct sql_cte_state **out)
{
	struct sql_exec *home = sql_home(x, cte->boundary->needs);
	struct sql_cte_state **at = &sql_states_of(home)->ctes[cte->number], *s;

	if (!*at) {
		s = NEW(home->arena, struct sql_cte_state);
		TRY(sql_plan_cte(home, cte, &s->producer));
		s->rows =
		    sql_store_new(sql_temp_of(x), home->work, cte->n_cols);
		if (!home->parent)
			home->states->shown_ctes[cte->number] = s->producer;
		*at = s;
	}
	*out = *at;
	return NULL;
}

static struct err *
produce(struct sql_cte_state *s, uint64_t wanted)
{
	struct val *row;
	struct err *e;

	TRY(sql_check_stack(s->producer->x->arena, 0));
	TRY(s->failed);
	e = sql_pull_some(s->producer, wanted, &row);
	if (!e && row)
		e = sql_store_add(s->rows, row);
	s->done = !e && !row;
	if (e)
		s->failed = err_copy(s->producer->x->arena, e);
	return e;
}

struct err *
sql_finish_cte(struct sql_exec *x, const struct sql_bound_cte *cte)
{
	struct sql_cte_state *s;

	TRY(state_of(x, cte, &s));
	while (!s->done)
		TRY(produce(s, 0));
	return NULL;
}

struct stored_scan {
	struct sql_node node;
	const struct sql_plan_node *plan;
	struct sql_cte_state *state; /* NULL: the rows are complete */
	struct sql_reader *reader;
};

static struct err *
stored_next(struct sql_node *n, struct val **row)
{
	struct stored_scan *s = (struct stored_scan *)(void *)n;

	TRY(sql_tick(n->x));
	TRY(sql_reader_next(s->reader, row));
	if (!*row && s->state && !s->state->done) {
		TRY(produce(s->state, n->wanted));
		TRY(sql_reader_next(s->reader, row));
	}
	if (!*row)
		return NULL;
	sql_place_row(s->plan->u.rel.rel, *row, s->plan->flat);
	*row = s->plan->flat;
	return NULL;
}

/* The store may outlive many runs of its readers. */
static void
stored_close(struct sql_node *n)
{
	sql_reader_free(((struct stored_scan *)(void *)n)->reader);
}

static struct stored_scan *
stored_scan_new(
    struct sql_exec *x, const char *kind, const struct sql_plan_node *plan)
{
	const struct sql_rel *r = plan->u.rel.rel;
	struct stored_scan *s = sql_node_new(x, sizeof *s, kind, stored_next);
	const char *name = r->with->ast->name;
	bool aliased = strcmp(r->name, name) != 0;

	if (x->plan->explain)
		s->node.title = arena_printf(x->arena, "%s on %s%s%s", kind,
		    name, aliased ? " " : "", aliased ? r->name : "");
	s->node.close = stored_close;
	s->plan = plan;
	return s;
}

struct err *
sql_build_cte(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct stored_scan *s = stored_scan_new(x, "CTE Scan", plan);

	*out = &s->node;
	TRY(state_of(x, plan->u.rel.rel->with, &s->state));
	s->reader = sql_reader_new(s->state->rows);
	if (!x->plan->explain)
		return NULL;
	TRY(sql_explain_estimate(x->arena, s->state->producer));
	s->node.estimate = s->state->producer->estimate;
	return NULL;
}

static struct sql_store *
working_of(struct sql_exec *x, const struct sql_rel *r)
{
	while (x && x->boundary != r->with->iteration)
		x = x->parent;
	return x ? sql_states_of(x)->working : NULL;
}

uint64_t
sql_working_rows(struct sql_exec *x, const struct sql_rel *r)
{
	struct sql_store *rows = working_of(x, r);

	return rows ? sql_store_count(rows) : 1;
}

struct err *
sql_build_working(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	struct stored_scan *s = stored_scan_new(x, "WorkTable Scan", plan);

	s->node.estimate.rows = (double)sql_working_rows(x, plan->u.rel.rel);
	if (!x->explain)
		s->reader = sql_reader_new(working_of(x, plan->u.rel.rel));
	*out = &s->node;
	return NULL;
}

/* ---- recursion ---- */

struct recursion {
	struct sql_node node;
	const struct sql_query *query;
	struct sql_store *working, *next; /* the last iteration, and this one */
	struct sql_exec *run;
	struct sql_node *term; /* being read; NULL: between iterations */
	struct map *seen;      /* UNION: the rows so far */
	uint32_t rescans;      /* that the plan of `term` may still have */
};

static void
recursion_close(struct sql_node *n)
{
	struct recursion *r = (struct recursion *)(void *)n;

	sql_nested_end(r->run, r->term, &n->right, NULL);
	r->run = NULL;
	r->term = NULL;
}

static void
swap_stores(struct recursion *r)
{
	struct sql_store *last = r->next;

	r->next = r->working;
	r->working = last;
	sql_store_clear(r->next);
	sql_states_of(r->run)->working = r->working;
}

static struct err *
iterate(struct recursion *r)
{
	const struct sql_setop *op = r->query->setop;
	struct sql_exec *x = r->node.x;

	r->run = sql_nested_open(x, op->recursion->iteration, NULL);
	swap_stores(r);
	r->rescans = 0;
	if (sql_store_count(r->working) <= RESCAN_ROWS_MAX && !x->trial &&
	    sql_settings_stay(x) &&
	    !(sql_input_traits(x, op->branches[1]) & SQL_HAS_EFFECTS))
		r->rescans = RESCANS_MAX;
	return sql_query_node(r->run, op->branches[1], &r->term);
}

/* Starts the next iteration with the plan of the last one, if the working table
 * streams through it. The query names that table only once, so no other input
 * changes. After false, the plan can only be closed. */
static bool
rescan(struct recursion *r)
{
	uint64_t rows = sql_store_count(r->next);
	struct sql_node *n = r->term;
	struct stored_scan *s;

	if (!r->rescans || !rows || rows > RESCAN_ROWS_MAX)
		return false;
	while (sql_select_rescan(n) || sql_filter_rescan(n) ||
	       sql_join_rescan(n) || sql_lateral_rescan(n) ||
	       sql_lookahead_rescan(n))
		n = n->left;
	s = (struct stored_scan *)(void *)n;
	if (n->next != stored_next || s->state ||
	    s->plan->u.rel.rel->with != r->query->setop->recursion)
		return false;
	r->rescans--;
	sql_reader_free(s->reader);
	swap_stores(r);
	s->reader = sql_reader_new(r->working);
	for (n = r->term; n; n = n->left)
		sql_meter_restart(n);
	return true;
}

static struct err *
is_new(struct recursion *r, const struct val *row, bool *out)
{
	struct buf key;

	*out = true;
	if (!r->seen)
		return NULL;
	arena_reset(r->node.scratch);
	buf_init(&key, r->node.scratch);
	buf_u8(&key, 0);
	TRY(sql_hash_key(&key, row, r->query->width));
	*out = !map_get(r->seen, buf_view(&key));
	map_put(r->seen, buf_view(&key), r);
	return sql_work_check(r->node.x);
}

static struct err *
recursion_next(struct sql_node *n, struct val **row)
{
	struct recursion *r = (struct recursion *)(void *)n;
	bool fresh = false;

	while (!fresh) {
		TRY(sql_tick(n->x));
		if (n->x->trial)
			TRY(sql_trial_spend(n->x));
		*row = NULL;
		if (!r->term && sql_store_count(r->next) == 0)
			return NULL;
		if (!r->term)
			TRY(iterate(r));
		TRY(sql_pull(r->term, row));
		if (*row)
			TRY(is_new(r, *row, &fresh));
		else if (!rescan(r))
			recursion_close(n);
	}
	return sql_store_add(r->next, *row);
}

static struct err *
explain_recursion(struct recursion *r, const struct sql_plan_node *term)
{
	struct sql_node *n = &r->node;

	TRY(sql_build(n->x, term, &n->right));
	TRY(sql_explain_estimate(n->x->arena, n));
	n->estimate = n->left->estimate;
	n->estimate.rows *= 1 + ITERATIONS_GUESS * n->right->estimate.rows;
	n->estimate.total += ITERATIONS_GUESS * n->right->estimate.total;
	return NULL;
}

struct err *
sql_build_recursion(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_query *q = plan->query;
	struct recursion *r =
	    sql_node_new(x, sizeof *r, "Recursive Union", recursion_next);

	*out = &r->node;
	r->node.close = recursion_close;
	r->query = q;
	r->working = sql_store_new(sql_temp_of(x), x->work, q->width);
	r->next = sql_store_new(sql_temp_of(x), x->work, q->width);
	r->seen = q->setop->all ? NULL : map_new(x->work);
	TRY(sql_build(x, plan->left, &r->node.left));
	r->term = r->node.left;
	return x->explain ? explain_recursion(r, plan->right) : NULL;
}
