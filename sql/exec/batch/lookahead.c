#include "sql/exec/batch/lookahead.h"

#include <math.h>

#include "expr/by_host.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/batch/calls_ahead.h"
#include "sql/exec/batch/library_calls.h"
#include "sql/exec/rescan.h"
#include "sql/exec/row_key.h"
#include "sql/plan/demand.h"
#include "sql/routine/effects.h"

#define GROWTH       4u
#define FIRST_UNSURE 64u /* rows, if the reader may stop at any time */

struct lookahead {
	struct sql_node node;
	struct sql_lookahead spec;
	struct sql_side side;
	struct sql_trials trials;
	struct sql_library_calls *library;
	bool only_library; /* there is nothing else to batch */
	struct val **rows;
	uint32_t n, cap, at, prepared, size;
	double expected;  /* rows that the reader will yet take */
	struct val *last; /* the child's last row, as the child left it */
	struct err *failed;
	bool ended;
};

static struct err *
try_row(void *arg, struct sql_exec *trial, uint32_t i)
{
	struct lookahead *l = arg;
	const struct sql_lookahead *s = &l->spec;

	sql_side_load(&l->side, l->rows[i], s->row);
	return s->fn ? s->fn(s->arg, trial)
		     : sql_sites_try(s->sites, trial, s->row, s->width);
}

static const struct val *
load_row(const void *arg, uint32_t i)
{
	const struct lookahead *l = arg;

	sql_side_load(&l->side, l->rows[i], l->spec.row);
	return l->spec.row;
}

static struct err *
prepare_rows(struct lookahead *l)
{
	struct sql_held_rows rows = {load_row, l, l->spec.width, 0};

	if (l->only_library) {
		l->prepared = l->n;
		return NULL;
	}
	if (!l->spec.calls)
		return sql_prefetch(&l->trials, l->at, l->n, &l->prepared);
	TRY(sql_calls_ahead_run(l->spec.calls, &rows, l->at, l->n));
	l->prepared = rows.prepared;
	return NULL;
}

/* The last row of a batch needs no copy, so a huge row is never copied. */
static struct err *
fill(struct lookahead *l)
{
	struct arena *a = l->node.scratch;
	size_t bytes_max = sql_batch_memory(l->node.x);
	struct val *row;

	TRY(sql_check_stack(a, 0));
	if (l->n)
		sql_side_load(&l->side, l->last, l->spec.row);
	arena_reset(a);
	l->rows = NULL;
	l->n = l->cap = l->at = l->prepared = 0;
	for (bool more = true; more;) {
		l->failed = sql_pull(l->node.left, &row);
		l->ended = l->failed || !row;
		if (l->ended)
			break;
		sql_side_save(&l->side, row, l->last);
		/* A trigger may have made a change below return single rows. */
		more = l->n + 1 < l->size && !l->node.x->src->stepwise &&
		       arena_bytes(a) + sql_row_bytes(l->last, l->side.n) <
			   bytes_max;
		l->rows =
		    arena_more(a, l->rows, l->n, &l->cap, sizeof *l->rows);
		l->rows[l->n++] =
		    more ? sql_row_copy(a, l->last, l->side.n) : l->last;
	}
	l->size = (uint32_t)fmin(GROWTH * l->size, SQL_PREFETCH_ROWS);
	return l->failed && !sql_is_local_error(l->failed) ? l->failed : NULL;
}

/* Until a call needs the sandbox, rows are not read ahead. Those that pass
 * count towards the first batch, which may be all that a LIMIT reads. */
static struct err *
pass_through(struct lookahead *l, struct val **row)
{
	TRY(sql_pull(l->node.left, row));
	l->expected -= l->expected > 1;
	l->size = (uint32_t)fmin(l->expected, SQL_PREFETCH_ROWS);
	/* The child may have entered a batch of its own. */
	(void)sql_library_calls_want_rows(l->library);
	return NULL;
}

static struct err *
lookahead_next(struct sql_node *n, struct val **row)
{
	struct lookahead *l = CONTAINER(n, struct lookahead, node);

	*row = NULL;
	if (l->only_library && !sql_library_calls_want_rows(l->library))
		return pass_through(l, row);
	if (l->at == l->n && !l->ended)
		TRY(fill(l));
	if (l->at == l->n)
		return l->failed;
	if (l->at == l->prepared)
		TRY(prepare_rows(l));
	if (l->library)
		TRY(sql_library_calls_prepare(l->library,
		    &(struct sql_held_rows){load_row, l, l->spec.width, 0},
		    l->at, l->n));
	sql_side_load(&l->side, l->rows[l->at++], l->spec.row);
	*row = l->spec.row;
	return NULL;
}

bool
sql_lookahead_rescan(struct sql_node *n)
{
	if (n->next != lookahead_next)
		return false;
	CONTAINER(n, struct lookahead, node)->ended = false;
	return true;
}

/* Returns the rows that LIMIT and OFFSET read, or 1 if that is not known. */
static double
limited_rows(struct sql_exec *x, const struct sql_query *q)
{
	struct expr *const counts[2] = {q->limit, q->offset};
	double rows = 0;

	for (int i = 0; i < 2 && counts[i]; i++) {
		const struct expr *e = sql_fold(x, counts[i]);

		if (e->node != EX_CONST)
			return 1;
		if (e->u.con.null)
			return i ? rows : INFINITY;
		rows += fabs((double)e->u.con.u.i);
	}
	return rows;
}

/* Returns the size of the first batch; INFINITY if all rows will be read. */
static double
rows_expected(struct sql_exec *x, const struct sql_query *q)
{
	const struct sql_query *top = x->plan->query;

	if (q->grouped && !q->n_groups)
		return INFINITY;
	if (q->limit)
		return limited_rows(x, q);
	if (q->demand && q->demand->rows > 0)
		return q->demand->rows;
	if (x->trial || q->grouped || (x->parent && !x->boundary))
		return INFINITY;
	if (x->boundary || x->plan->effects & SQL_READER_PAUSES)
		return FIRST_UNSURE;
	return top && top->limit ? limited_rows(x, top) : INFINITY;
}

struct sql_node *
sql_lookahead_node(struct sql_node *child, const struct sql_lookahead *spec)
{
	struct sql_exec *x = child->x;
	struct sql_library_calls *library =
	    sql_sites_library_calls(spec->sites);
	bool only_library =
	    !spec->calls &&
	    ((!sql_sites_have_subqueries(spec->sites) && !spec->fn) ||
		!sql_may_prefetch(x));
	struct lookahead *l;
	unsigned traits;
	double rows;

	if (only_library && (!library || !sql_settings_stay(x)))
		return child;
	traits = x->trial ? 0 : sql_input_traits(x, spec->query);
	/* Routines in the input would send their notices early. */
	if (only_library && traits & SQL_CALLS_ROUTINE)
		return child;
	rows = rows_expected(x, spec->query);
	/* The next row of a recursion that LIMIT ends may never come. */
	if (traits & SQL_HAS_EFFECTS ||
	    (traits & SQL_RECURSES && isfinite(rows) && !spec->query->n_sort))
		return child;
	l = sql_node_new(x, sizeof *l, NULL, lookahead_next);
	l->node.left = child;
	l->node.sorted = child->sorted;
	l->spec = *spec;
	l->side = *spec->side;
	l->library = library;
	l->only_library = only_library;
	l->expected = fmax(1, rows);
	l->trials = (struct sql_trials){.x = x, .fn = try_row, .arg = l};
	l->size = (uint32_t)fmin(l->expected, SQL_PREFETCH_ROWS);
	l->last = NEW_N(x->arena, struct val, l->side.n + 1);
	return &l->node;
}

/* ---- above FROM ---- */

/* Keeps the columns that `es` read, or all if n is 0. */
static struct sql_node *
with_own_row(struct sql_node *child, struct sql_lookahead spec,
    struct expr *const *es, uint32_t n)
{
	struct arena *a = child->x->arena;
	uint32_t *cols = NEW_N(a, uint32_t, spec.width + 1);
	bool *read = NEW_N(a, bool, spec.width + 1);
	struct sql_side side = {.cols = cols};

	spec.side = &side;
	spec.row = NEW_N(a, struct val, spec.width + 1);
	for (uint32_t i = 0; i < n; i++)
		sql_mark_columns(es[i], read);
	for (uint32_t i = 0; i < spec.width; i++) {
		spec.row[i] = val_null(EX_TEXT);
		if (read[i] || !n)
			cols[side.n++] = i;
	}
	return sql_lookahead_node(child, &spec);
}

struct sql_node *
sql_lookahead_exprs(struct sql_node *child, const struct sql_query *q,
    uint32_t width, struct expr *const *es, uint32_t n)
{
	struct sql_lookahead spec = {.query = q, .width = width};

	for (uint32_t i = 0; i < n; i++)
		spec.sites = sql_sites_add(child->x, spec.sites, es[i]);
	if (!sql_sites_have_subqueries(spec.sites))
		spec.calls = sql_calls_ahead_new(child->x, q, es, n);
	return spec.sites || spec.calls ? with_own_row(child, spec, es, n)
					: child;
}

static bool
grouping_calls_library(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_groups; i++)
		if (ex_is_sandboxed(q->groups[i]))
			return true;
	for (const struct sql_agg_call *c = q->aggs;
	     c && c < q->aggs + q->n_aggs; c++) {
		if (ex_is_sandboxed(c->filter))
			return true;
		for (uint32_t k = 0; k < c->n_args; k++)
			if (ex_is_sandboxed(c->args[k]))
				return true;
	}
	return false;
}

struct sql_node *
sql_lookahead_groups(struct sql_node *child, const struct sql_query *q,
    struct expr *const *others, uint32_t n)
{
	struct arena *a = child->x->arena;
	struct sql_operands es = {0};

	if (!child->x->plan->nested.n_subs && !child->x->plan->calls_routines &&
	    !grouping_calls_library(q))
		return child;
	for (uint32_t i = 0; i < n; i++)
		sql_operands_add(a, &es, others[i]);
	for (uint32_t i = 0; i < q->n_groups; i++)
		sql_operands_add(a, &es, q->groups[i]);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *c = &q->aggs[i];

		if (c->filter)
			sql_operands_add(a, &es, c->filter);
		for (uint32_t k = 0; k < c->n_args; k++)
			sql_operands_add(
			    a, &es, sql_only_if(a, c->filter, c->args[k]));
	}
	return sql_lookahead_exprs(child, q, q->width, es.items, es.n);
}

struct sql_node *
sql_lookahead_having(
    struct sql_node *child, const struct sql_query *q, struct expr *having)
{
	struct sql_lookahead spec = {.query = q,
	    .width = q->n_aggs + q->n_groups,
	    .sites = sql_sites_add(child->x, NULL, having)};

	return spec.sites ? with_own_row(child, spec, NULL, 0) : child;
}

/* ---- within FROM ---- */

struct sql_node *
sql_lookahead_rels(struct sql_node *child, const struct sql_query *q,
    uint64_t rels, struct val *flat, struct sql_sites *sites)
{
	struct sql_side side;

	if (!sites)
		return child;
	side = sql_side_of(child->x->arena, q, rels);
	return sql_lookahead_node(child, &(struct sql_lookahead){.query = q,
					     .row = flat,
					     .side = &side,
					     .width = q->width,
					     .sites = sites});
}
