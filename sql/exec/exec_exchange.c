/* Carries out a repartitioned plan (plan/repartition.h), one stage after the
 * other. The result reaches the gateway before its first row is returned, so
 * the gateway can do the work itself whenever a node fails. */
#include <inttypes.h>

#include "base/mutate.h"
#include "base/probe.h"
#include "sql/exec/build.h"
#include "sql/exec/meter.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/repartition.h"

/* An input of a join with at most so many rows, and a tenth of its estimate,
 * lets the gateway's plan avoid reading the whole other input. */
#define FEW_ROWS       20000u
#define ESTIMATE_ERROR 10u

/* It is a node only so that EXPLAIN shows it. */
struct stage {
	struct sql_node node;
	const struct sql_stage *plan;
	struct stage *inputs[2];
	struct ex_stream *stream;
};

struct gather {
	struct sql_node node;
	const struct sql_plan_node *plan;
	enum { UNSTARTED, AT_NODES, AT_GATEWAY, ENDED } state;
	struct stage *root;
	struct arena *arena;           /* of the exchange */
	struct sql_exchange *exchange; /* NULL unless it is open */
	/* The result is the stored rows, then `vals` if it is pending, and then
	 * the rest of an open exchange. */
	struct arena *store_arena;
	struct sql_reader *stored;
	struct val *vals;
	bool pending;
};

/* ---- stages ---- */

/* Rows that nodes have stored do not come here. */
static struct err *
fill_leaf(struct sql_exchange *x, struct stage *s)
{
	struct sql_node *n = &s->node;
	struct val *row;

	*s->plan->outlet = s->stream;
	do {
		TRY(sql_pull(n->left, &row));
		TRY(x->ops->put(s->stream, n->scratch, row));
		TRY(sql_tick(n->x));
	} while (row);
	return NULL;
}

static struct err *
run_step(struct sql_exchange *x, struct stage *s)
{
	struct ex_step step = s->plan->step;
	struct ex_stream *inputs[2] = {
	    s->inputs[0]->stream, s->inputs[1] ? s->inputs[1]->stream : NULL};

	/* Nodes hash the first input. */
	if (inputs[1] && step.join == EX_SIDE_INNER &&
	    inputs[1]->bytes < inputs[0]->bytes) {
		inputs[1] = inputs[0];
		inputs[0] = s->inputs[1]->stream;
		step.inputs[1] = step.inputs[0];
		step.inputs[0] = s->plan->step.inputs[1];
	}
	return x->ops->run(x, s->node.scratch, &step, inputs, s->stream);
}

/* For EXPLAIN ANALYZE: no pull has seen the rows that nodes have stored. */
static void
note_stream(struct stage *s, const struct sql_spent *begun)
{
	struct sql_node *shown = &s->node;
	struct sql_exec *x = shown->x;
	uint64_t filtered = 0; /* EXPLAIN subtracts these rows */

	for (; !shown->title && shown->left; shown = shown->left)
		filtered += shown->actual.removed;
	sql_meter_charge(&s->node, begun);
	if (shown->role == SQL_PROGRAM_NONE)
		shown->actual.rows = s->stream->rows + filtered;
	sql_node_prop(shown, "Stored At Nodes",
	    arena_printf(
		x->arena, "%" PRIu64 " kB", (s->stream->bytes + 1023) / 1024));
}

static bool
is_far_smaller(const struct stage *s)
{
	return !s->inputs[0] && s->stream->rows <= FEW_ROWS &&
	       (double)(s->stream->rows * ESTIMATE_ERROR) < s->plan->rows &&
	       s->plan->rows > FEW_ROWS && !sql_always_repartitions(s->node.x);
}

/* The depth is bounded by the number of relations. */
static struct err *
run_stage(struct sql_exchange *x, struct stage *s, uint32_t n_keys)
{
	struct stage *first = s->inputs[0], *second = s->inputs[1];
	struct sql_spent begun = sql_meter_read(s->node.x);

	if (second && second->plan->rows < first->plan->rows) {
		first = second;
		second = s->inputs[0];
	}
	if (first)
		TRY(run_stage(x, first, s->plan->step.n_keys));
	if (second && is_far_smaller(first)) {
		x->lost = "An input has far fewer rows than estimated.";
		return ERR(
		    s->node.scratch, ERRCODE_INTERNAL_ERROR, "%s", x->lost);
	}
	if (second)
		TRY(run_stage(x, second, s->plan->step.n_keys));
	s->stream = x->ops->stream(x, s->plan->step.output, n_keys);
	TRY(s->inputs[0] ? run_step(x, s) : fill_leaf(x, s));
	if (s->node.x->meter)
		note_stream(s, &begun);
	return NULL;
}

static void
close_outlets(const struct stage *s)
{
	if (s->plan->outlet)
		*s->plan->outlet = NULL;
	for (int i = 0; i < 2 && s->inputs[i]; i++)
		close_outlets(s->inputs[i]);
}

/* ---- rows ---- */

static void
gather_close(struct sql_node *n)
{
	struct gather *g = CONTAINER(n, struct gather, node);

	if (!g->exchange)
		return;
	close_outlets(g->root);
	g->exchange->ops->close(g->exchange);
	g->exchange = NULL;
}

/* Makes the next row pending, or closes the exchange after the last one. */
static struct err *
receive(struct gather *g)
{
	arena_reset(g->node.scratch);
	TRY(g->exchange->ops->next(
	    g->root->stream, g->node.scratch, g->vals, &g->pending));
	if (!g->pending) {
		gather_close(&g->node);
		arena_reset(g->arena);
	}
	return NULL;
}

/* Stores as much of the result as fits; the nodes keep the rest. The store has
 * its own file, so it leaves temp_file_limit to the rest of the statement. */
static struct err *
store_result(struct gather *g)
{
	const struct ex_program *p = g->root->plan->step.output;
	struct sql_exec *x = g->node.x;
	struct arena *a = g->store_arena;
	struct sql_temp *temp = sql_temp_new(a, x->env);
	struct sql_store *store = sql_store_new(temp, a, p->n_keys + p->n_aggs);

	g->stored = sql_reader_new(store);
	for (;;) {
		TRY(sql_tick(x));
		TRY(receive(g));
		if (!g->pending || mutate("exchange_result_not_stored"))
			return NULL;
		if (arena_bytes(a) > sql_temp_work_mem(temp) &&
		    !sql_temp_should_spill(temp, arena_bytes(a)))
			return NULL;
		if (sql_store_add(store, g->vals))
			return NULL;
	}
}

static struct err *
next_from_nodes(struct gather *g, struct val **row)
{
	const struct ex_program *p = g->root->plan->step.output;
	struct val *flat = g->plan->u.exchange->flat, *vals;

	TRY(sql_tick(g->node.x));
	TRY(sql_reader_next(g->stored, &vals));
	if (!vals && !g->pending && g->exchange)
		TRY(receive(g));
	if (!vals && g->pending) {
		vals = g->vals;
		g->pending = false;
	}
	if (!vals) {
		g->state = ENDED;
		arena_reset(g->store_arena);
		return NULL;
	}
	for (uint32_t i = 0; flat && i < p->n_keys; i++)
		flat[p->keys[i].e->u.col] = vals[i];
	*row = flat ? flat : vals;
	return NULL;
}

/* Returns the chain `replaced` on top of `source`. */
static struct sql_plan_node *
restore(const struct sql_plan_node *replaced, struct sql_plan_node *source)
{
	struct sql_plan_node *copy;

	if (!replaced)
		return source;
	copy = sql_plan_new(source->x, replaced);
	copy->left = restore(replaced->left, source);
	return copy;
}

static struct err *
run_at_gateway(struct gather *g, struct val **row)
{
	const struct sql_repartition *r = g->plan->u.exchange;
	struct sql_exec *x = g->node.x;
	struct sql_plan_node *source;

	CODE_PROBE("exchange_done_at_gateway", true);
	if (x->plan->explain)
		sql_node_prop(&g->node, "Done At Gateway",
		    arena_strdup(x->arena, g->exchange->lost));
	gather_close(&g->node);
	arena_reset(g->arena);
	arena_reset(g->store_arena);
	x->exchange_lost = true;
	g->state = AT_GATEWAY;
	TRY(r->replans_groups ? sql_plan_groups(x, g->plan->query, &source)
			      : sql_plan_base(x, g->plan->query, &source));
	TRY(sql_build(x, restore(r->replaced, source), &g->node.left));
	return sql_pull(g->node.left, row);
}

static struct err *
start(struct gather *g, struct val **row)
{
	const struct sql_repartition *r = g->plan->u.exchange;
	struct sql_exec *x = g->node.x;
	struct sql_exchange *at;
	struct err *e;

	g->state = AT_NODES;
	g->exchange = at =
	    x->src->ops->exchange(x->src, g->arena, r->tables, r->n_tables);
	if (at->lost)
		return run_at_gateway(g, row);
	if (x->plan->analyze)
		sql_node_prop(&g->node, "Nodes",
		    arena_printf(x->arena, "%u", at->n_nodes));
	e = run_stage(at, g->root, 0);
	if (!e)
		e = store_result(g);
	if (!e)
		return next_from_nodes(g, row);
	return at->lost ? run_at_gateway(g, row) : e;
}

static struct err *
gather_next(struct sql_node *n, struct val **row)
{
	struct gather *g = CONTAINER(n, struct gather, node);
	struct err *e;

	if (g->state == UNSTARTED)
		return start(g, row);
	if (g->state != AT_NODES)
		return g->state == ENDED ? NULL : sql_pull(n->left, row);
	e = next_from_nodes(g, row);
	return e && g->exchange && g->exchange->lost &&
		       mutate("exchange_redone_after_rows")
		   ? run_at_gateway(g, row)
		   : e;
}

/* ---- the plan ---- */

static const char *
stage_title(const struct ex_step *s)
{
	static const char *const joins[] = {
	    [EX_SIDE_INNER] = "Repartitioned Hash Join",
	    [EX_SIDE_LEFT] = "Repartitioned Hash Left Join",
	    [EX_SIDE_SEMI] = "Repartitioned Hash Semi Join",
	    [EX_SIDE_ANTI] = "Repartitioned Hash Anti Join"};

	return s->kind == EX_STEP_JOIN      ? joins[s->join]
	       : s->kind == EX_STEP_COMBINE ? "Repartitioned HashAggregate"
	       : s->kind == EX_STEP_COPY    ? "Sort At Nodes"
					    : NULL;
}

static void
explain_stage(
    struct sql_node *n, const struct sql_query *q, const struct ex_step *s)
{
	struct arena *a = n->x->arena;
	bool joins = s->kind == EX_STEP_JOIN;
	const char **keys = NEW_N(a, const char *, s->n_keys + 1);
	struct buf cond = {.arena = a};

	for (uint32_t i = 0; i < s->n_keys; i++) {
		keys[i] = sql_expr_text(a, q, s->inputs[0]->keys[i].e, false);
		if (joins)
			buf_printf(&cond, "%s(%s = %s)", i ? " AND " : "",
			    keys[i],
			    sql_expr_text(
				a, q, s->inputs[1]->keys[i].e, false));
	}
	if (s->n_keys && joins)
		sql_node_prop(n, "Hash Cond", buf_cstr(&cond));
	else if (s->n_keys)
		sql_node_list(n, "Group Key", keys, s->n_keys);
	if (s->cond)
		sql_node_prop(
		    n, "Join Filter", sql_expr_text(a, q, s->cond, false));
	if (s->filter)
		sql_node_prop(
		    n, "Filter", sql_expr_text(a, q, s->filter, !joins));
	if (joins && s->output->kind == EX_PROGRAM_GROUP)
		sql_node_prop(n, "Node Output", "partial aggregates");
}

static struct err *
build_stage(struct sql_exec *x, const struct sql_plan_node *gather,
    const struct sql_stage *plan, struct stage **out)
{
	struct stage *s = *out =
	    sql_node_new(x, sizeof *s, stage_title(&plan->step), NULL);

	s->plan = plan;
	if (plan->plan)
		return sql_build(x, plan->plan, &s->node.left);
	for (int i = 0; i < 2 && plan->inputs[i]; i++) {
		TRY(build_stage(x, gather, plan->inputs[i], &s->inputs[i]));
		*(i ? &s->node.right : &s->node.left) = &s->inputs[i]->node;
	}
	s->node.estimate = gather->estimate;
	s->node.estimate.rows = plan->rows;
	if (x->plan->explain)
		explain_stage(&s->node, gather->query, &plan->step);
	return NULL;
}

struct err *
sql_build_exchange(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_repartition *r = plan->u.exchange;
	const struct ex_step *last = &r->root->step;
	struct gather *g = sql_node_new(x, sizeof *g,
	    last->n_order ? "Gather Merge" : "Gather", gather_next);

	*out = &g->node;
	g->node.close = gather_close;
	g->plan = plan;
	g->arena = arena_new(x->arena, "exchange");
	g->store_arena = arena_new(x->arena, "exchange result");
	g->vals = NEW_N(x->arena, struct val,
	    last->output->n_keys + last->output->n_aggs + 1);
	for (uint32_t i = 0; r->flat && i < plan->query->width; i++)
		r->flat[i].null = true;
	TRY(build_stage(x, plan, r->root, &g->root));
	g->node.left = &g->root->node;
	return NULL;
}
