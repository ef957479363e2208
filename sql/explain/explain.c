/* EXPLAIN: runs the statement for ANALYZE, and passes the tree of nodes to an
 * output format. */
#include "sql/explain/explain.h"

#include <stdlib.h>

#include "expr/guarded.h"
#include "sql/bind/compatibility.h"
#include "sql/exec/nested.h"
#include "sql/explain/explain_cost.h"
#include "sql/explain/format.h"
#include "sql/plan/conceal.h"
#include "sql/plan/subquery.h"

struct explain {
	struct sql_node node;
	struct sql_node *root; /* the plan that ANALYZE runs */
	/* The plan to show and its run: those of `root`, unless it is
	 * concealed. */
	struct sql_node *shown;
	struct sql_exec *run;
	const struct sql_explain_format *format;
	struct sql_explain_output out;
	struct sql_shown_summary summary;
	const struct sql_node *top; /* the first step that was shown */
	const char *subplan;        /* the name of the plan being shown */
	bool begins_subplan;        /* the next step is its first */
	/* By the number of a subquery: a line that was shown names it. */
	bool *named;
	size_t at;
	struct val line;
	bool done;
};

/* ---- plans that run many times ---- */

static bool
same_title(const struct sql_node *x, const struct sql_node *y)
{
	return x->title && y->title ? strcmp(x->title, y->title) == 0
				    : x->title == y->title;
}

static struct sql_prop *
copy_prop(struct arena *a, const struct sql_prop *p)
{
	struct sql_prop *copy = arena_dup(a, p, sizeof *p);

	copy->next = NULL;
	copy->text = arena_strdup(a, p->text);
	if (p->items)
		copy->items = NEW_N(a, const char *, p->n_items + 1);
	for (uint32_t i = 0; i < p->n_items; i++)
		copy->items[i] = arena_strdup(a, p->items[i]);
	return copy;
}

static struct sql_node *
copy_of(struct arena *a, const struct sql_node *n)
{
	struct sql_node *copy = NEW(a, struct sql_node);
	struct sql_prop **to = &copy->props;

	copy->title = n->title ? arena_strdup(a, n->title) : NULL;
	copy->estimate = n->estimate;
	for (const struct sql_prop *p = n->props; p; p = p->next) {
		if (!p->text)
			continue;
		*to = copy_prop(a, p);
		to = &(*to)->next;
	}
	return copy;
}

/* Runs whose plans differ at one place are kept there as siblings. Each shows
 * the conditions of its first run. */
void
sql_explain_keep(
    struct sql_exec *x, struct sql_node **shown, const struct sql_node *plan)
{
	for (; x->plan->analyze && plan; plan = plan->right) {
		struct sql_node **at = shown;

		if (sql_check_stack(x->arena, 0))
			return;
		sql_explain_keep(x, shown, plan->sibling);
		while (*at && !same_title(*at, plan))
			at = &(*at)->sibling;
		if (!*at)
			*at = copy_of(x->arena, plan);
		sql_actual_add(&(*at)->actual, &plan->actual);
		sql_explain_keep(x, &(*at)->left, plan->left);
		shown = &(*at)->right;
	}
}

/* ---- the steps ---- */

/* Where a node is shown. A node without a title is part of the step below it,
 * as projections and filters are in PostgreSQL. */
struct place {
	const struct sql_node *parent;
	int depth;
	/* The topmost such part above the node, or NULL; and the rows that the
	 * filters among these parts have rejected. */
	const struct sql_actual *part;
	uint64_t filtered;
};

/* Returns the closing quote if `text` begins with a literal, or else `text`.
 * Names are not quoted and may contain a quote, but a literal has a cast. */
static const char *
skip_literal(const char *text)
{
	const char *end = *text == '\'' ? strchr(text + 1, '\'') : NULL;

	while (end && end[1] == '\'')
		end = strchr(end + 2, '\'');
	return end && strncmp(end, "'::", 3) == 0 ? end : text;
}

static void
note_subplan_names(struct explain *e, const char *text)
{
	static const char prefix[] = "(SubPlan ";

	for (; text && *text; text = skip_literal(text) + 1) {
		unsigned long number;

		if (strncmp(text, prefix, sizeof prefix - 1) != 0)
			continue;
		number = strtoul(text + sizeof prefix - 1, NULL, 10);
		if (number && number <= e->run->plan->nested.n_subs)
			e->named[number - 1] = true;
	}
}

static void
show_step(struct explain *e, const struct sql_node *n, const struct place *at)
{
	struct sql_shown_step s = {.node = n,
	    .parent = at->parent,
	    .depth = at->depth,
	    .subplan = at->depth == 1 ? e->subplan : NULL,
	    .begins_subplan = e->begins_subplan,
	    .counted = e->run->plan->analyze,
	    .actual = n->actual};

	if (at->part && at->part->spent.us >= n->actual.spent.us &&
	    at->part->spent.round_trips >= n->actual.spent.round_trips) {
		s.actual.spent = at->part->spent;
		s.actual.first_us = at->part->first_us;
	}
	s.actual.rows -=
	    at->filtered < s.actual.rows ? at->filtered : s.actual.rows;
	s.actual.removed += at->filtered;
	/* The top of a concealed plan gets the figures of the result. */
	if (!e->top && e->root != e->shown) {
		s.counted = true;
		s.actual = e->root->actual;
		s.actual.rows = e->root->rows;
		s.actual.removed = 0;
	}
	e->top = e->top ? e->top : n;
	e->begins_subplan = false;
	e->format->step(&e->out, &s);
	for (const struct sql_prop *p = n->props; p; p = p->next)
		note_subplan_names(e, p->text);
}

static struct place
place_below(const struct sql_node *n, struct place at)
{
	if (n->title)
		return (struct place){.parent = n, .depth = at.depth + 1};
	if (n->right || (n->left && n->left->sibling))
		return (struct place){.parent = at.parent, .depth = at.depth};
	if (!at.part && n->actual.loops)
		at.part = &n->actual;
	at.filtered += n->actual.removed;
	return at;
}

static struct err *
show(struct explain *e, const struct sql_node *n, struct place at)
{
	TRY(sql_check_stack(e->node.x->arena, 0));
	for (; n; n = n->sibling ? n->sibling : n->right) {
		struct place below = place_below(n, at);

		if (n->title)
			show_step(e, n, &at);
		TRY(show(e, n->left, below));
		if (n->sibling)
			TRY(show(e, n->right, below));
		else
			at = below;
	}
	return NULL;
}

static struct err *
show_subplan(struct explain *e, const char *name, struct sql_node *n)
{
	TRY(sql_explain_estimate(e->node.x->arena, n));
	e->subplan = name;
	e->begins_subplan = true;
	return show(e, n, (struct place){.parent = e->top, .depth = 1});
}

/* Lists the WITH queries and subqueries under the plan: those that have run, or
 * without ANALYZE all that may. */
static struct err *
show_nested(struct explain *e)
{
	struct sql_exec *x = e->run;
	const struct sql_nested *nested = &x->plan->nested;
	struct sql_states *states = sql_states_of(x);

	for (uint32_t i = 0; i < nested->n_subs; i++) {
		const struct sql_sub *sub = nested->subs[i];

		if (x->explain && !sql_is_joined(x, sub))
			TRY(sql_query_node(
			    x, sub->query, &states->shown_subs[i]));
	}
	for (uint32_t i = 0; i < nested->n_ctes; i++) {
		if (!states->shown_ctes[i])
			continue;
		TRY(show_subplan(e,
		    arena_printf(
			x->arena, "CTE %s", nested->ctes[i]->ast->name),
		    states->shown_ctes[i]));
	}
	for (uint32_t i = 0; i < nested->n_subs; i++) {
		const char *name;

		if (!states->shown_subs[i])
			continue;
		name = arena_printf(x->arena, "SubPlan %u", i + 1);
		if (x->explain && !nested->subs[i]->boundary->n_captures &&
		    !nested->subs[i]->n_left)
			name = arena_printf(x->arena, "%s (returns $%u)", name,
			    x->n_params + i + 1);
		TRY(show_subplan(e, name, states->shown_subs[i]));
	}
	return states->shown_batches
		   ? show_subplan(e, "Batched Reads", states->shown_batches)
		   : NULL;
}

/* Lists the subqueries that a line names, but that have not run. A subquery is
 * planned at its first run, and planning it now could fail a statement that
 * has already committed. */
static struct err *
show_unplanned(struct explain *e)
{
	struct sql_exec *x = e->run;
	struct sql_node step = {.title = "Unplanned Subquery"};

	for (uint32_t i = 0; x->plan->analyze && i < x->plan->nested.n_subs;
	     i++)
		if (e->named[i] && !sql_states_of(x)->shown_subs[i])
			TRY(show_subplan(e,
			    arena_printf(x->arena, "SubPlan %u", i + 1),
			    &step));
	return NULL;
}

/* ---- running ---- */

/* Converts a row as if it were sent, and counts its bytes. */
static struct err *
serialize_row(struct explain *e, struct arena *a, const struct val *row)
{
	const struct sql_exec *x = e->node.x;
	uint32_t n = x->plan->query ? x->plan->query->n_visible
				    : x->plan->change->n_returning;
	uint64_t begun_us = sql_meter_read(x).us;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++)
		if (!row[i].null)
			TRY(ex_output(&b, a, x->env->ex, row[i],
			    *e->summary.serialize == 'b'));
	e->summary.serialized += sizeof(int16_t) + n * sizeof(int32_t) + b.len;
	e->summary.serialize_us += sql_meter_read(x).us - begun_us;
	return NULL;
}

static struct err *
run_plan(struct explain *e)
{
	struct arena *a = e->node.x->arena,
		     *scratch = arena_new(a, "serialized row");

	for (;;) {
		struct err *failed;
		struct val *row;

		TRY(sql_pull(e->root, &row));
		if (!row)
			return NULL;
		if (!e->summary.serialize)
			continue;
		arena_reset(scratch);
		if ((failed = serialize_row(e, scratch, row)))
			return err_copy(a, failed);
	}
}

static struct err *
make(struct explain *e)
{
	struct sql_exec *x = e->node.x;

	if (x->plan->analyze) {
		uint64_t begun_us = sql_meter_now_us(x);

		x->meter->timing = x->plan->timing;
		TRY(run_plan(e));
		/* Nested runs that are still open report when they close. */
		sql_close_nodes(x);
		e->summary.execution_us += sql_meter_now_us(x) - begun_us;
		/* The calls of triggers would count hidden rows. */
		if (!e->run->concealed)
			e->summary.triggers = x->meter->triggers;
	}
	TRY(sql_explain_estimate(x->arena, e->shown));
	e->named = NEW_N(x->arena, bool, x->plan->nested.n_subs + 1);
	TRY(show(e, e->shown, (struct place){0}));
	e->done = true;
	TRY(show_nested(e));
	if (!e->out.level_9)
		TRY(show_unplanned(e));
	e->format->end(&e->out, &e->summary);
	return NULL;
}

static void
explain_close(struct sql_node *n)
{
	struct explain *e = (struct explain *)(void *)n;

	if (e->run->concealed)
		sql_close_nodes(e->run);
}

static struct err *
explain_next(struct sql_node *n, struct val **row)
{
	struct explain *e = (struct explain *)(void *)n;
	const char *line, *end;

	*row = NULL;
	if (!e->done) {
		struct err *failed = make(e);

		explain_close(n);
		TRY(failed);
	}
	if (e->at == e->out.text.len)
		return NULL;
	*row = &e->line;
	if (e->format == &sql_explain_json) {
		e->line = val_str(EX_JSON, buf_view(&e->out.text));
		e->at = e->out.text.len;
		return NULL;
	}
	line = (const char *)e->out.text.p + e->at;
	end = memchr(line, '\n', e->out.text.len - e->at);
	ASSERT(end != NULL);
	e->line = val_str(EX_TEXT, str_of(line, (size_t)(end - line)));
	e->at += (size_t)(end - line) + 1;
	return NULL;
}

static struct err *
build_plans(struct explain *e, const struct sql_need *needs)
{
	struct sql_exec *x = e->node.x;

	if (sql_reads_hidden_data(x->arena, x->env, needs)) {
		struct sql_plan *plan =
		    arena_dup(x->arena, x->plan, sizeof *plan);

		plan->analyze = false;
		TRY(sql_exec_new(
		    x->arena, x->env, plan, x->params, x->src, &e->run));
		sql_conceal(e->run);
	}
	TRY(sql_plan_root(e->run, &e->shown));
	e->root = e->shown;
	return e->run->concealed && x->plan->analyze
		   ? sql_plan_root(x, &e->root)
		   : NULL;
}

struct err *
sql_explain_node(
    struct sql_exec *x, const struct sql_prepared *p, struct sql_node **out)
{
	struct explain *e = sql_node_new(x, sizeof *e, NULL, explain_next);
	uint64_t begun_us = sql_meter_now_us(x);

	*out = &e->node;
	e->node.close = explain_close;
	e->run = x;
	e->format = sql_explain_type(x->arena, p->stmt) == EX_JSON
			? &sql_explain_json
			: &sql_explain_text;
	TRY(sql_explain_serialize(
	    x->arena, &p->stmt->u.explain.options, &e->summary.serialize));
	if (x->plan->analyze) {
		sql_meter_attach(x);
		x->meter->timing = x->plan->timing || x->plan->summary;
	}
	TRY(build_plans(e, p->needs));
	/* Subqueries that the planner has run count as execution. */
	e->summary.execution_us = x->meter ? x->meter->executed_us : 0;
	e->summary.planning_us =
	    sql_meter_now_us(x) - begun_us - e->summary.execution_us;
	/* Round trips depend on the cluster, so COSTS OFF leaves them out. */
	e->out = (struct sql_explain_output){.text.arena = x->arena,
	    .options = x->plan,
	    .exact_rows = x->env->postgres >= 18,
	    .level_9 = sql_written_for(x->arena, x->env, SQL_RELEASE_9),
	    .level_8 = sql_written_for(x->arena, x->env, SQL_RELEASE_8),
	    .shows_remote = x->plan->costs && !e->run->concealed};
	return NULL;
}

struct err *
sql_explain_serialize(
    struct arena *a, const struct sql_options *o, const char **format)
{
	*format = NULL;
	for (uint32_t i = 0; i < o->n; i++) {
		const struct sql_option *x = &o->items[i];

		if (strcmp(x->name, "serialize") != 0)
			continue;
		*format = "text";
		if (x->kind != SQL_OPT_NONE)
			TRY(sql_option_text(a, x, format));
		if (!strcmp(*format, "off") || !strcmp(*format, "none"))
			*format = NULL;
		else if (strcmp(*format, "text") != 0 &&
			 strcmp(*format, "binary") != 0)
			return err_at(
			    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				"unrecognized value for EXPLAIN option "
				"\"serialize\": \"%s\"",
				*format),
			    x->position);
	}
	return NULL;
}

uint32_t
sql_explain_type(struct arena *a, const struct sql_stmt *stmt)
{
	const struct sql_options *o = &stmt->u.explain.options;
	const char *format;

	/* The last FORMAT counts. sql_prepare reports invalid ones. */
	for (uint32_t i = o->n; i-- > 0;)
		if (strcmp(o->items[i].name, "format") == 0 &&
		    !sql_option_text(a, &o->items[i], &format))
			return str_ieq(str_c(format), STR("json")) ? EX_JSON
								   : EX_TEXT;
	return EX_TEXT;
}
