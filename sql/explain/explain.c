/* EXPLAIN: the tree of nodes as lines of text, or as JSON. */
#include "sql/explain/explain.h"

#include "expr/guarded.h"
#include "expr/json/to_json.h"
#include "sql/exec/nested.h"
#include "sql/explain/explain_cost.h"
#include "sql/plan/conceal.h"
#include "sql/plan/subquery.h"

struct explain {
	struct sql_node node;
	struct sql_node *root; /* the plan that ANALYZE runs */
	/* The plan to show and its run: those of `root`, unless it is
	 * concealed. */
	struct sql_node *shown;
	struct sql_exec *run;
	struct buf text;
	size_t at;
	struct val line;
	bool done;
	bool json;
	int open;            /* JSON: nodes whose objects are not closed yet */
	const char *subplan; /* JSON: the name of the next node's plan */
	const char *serialize; /* the format of that option, or NULL */
	uint64_t serialized;   /* bytes of the result's DataRow messages */
};

static void
indent(struct buf *b, int depth, bool arrow)
{
	int blanks = depth == 0 ? (arrow ? 0 : 2)
		     : arrow    ? 6 * depth - 4
				: 6 * depth + 2;

	for (int i = 0; i < blanks; i++)
		buf_u8(b, ' ');
	if (arrow && depth > 0)
		buf_str(b, STR("->  "));
}

/* ---- plans that run many times ---- */

static bool
same_title(const struct sql_node *x, const struct sql_node *y)
{
	return x->title && y->title ? strcmp(x->title, y->title) == 0
				    : x->title == y->title;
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
		*to = NEW(a, struct sql_prop);
		(*to)->name = p->name;
		(*to)->text = arena_strdup(a, p->text);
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
		(*at)->rows += plan->rows;
		(*at)->loops += plan->loops;
		(*at)->round_trips += plan->round_trips;
		sql_explain_keep(x, &(*at)->left, plan->left);
		shown = &(*at)->right;
	}
}

/* ---- text ---- */

/* Round trips depend on the cluster, so COSTS OFF leaves them out. */
static void
show_counts(struct buf *b, const struct sql_node *n, const struct sql_plan *p)
{
	buf_printf(b, " (actual rows=%llu", (unsigned long long)n->rows);
	if (n->loops > 1)
		buf_printf(b, " loops=%llu", (unsigned long long)n->loops);
	if (p->costs && n->round_trips)
		buf_printf(
		    b, " round trips=%llu", (unsigned long long)n->round_trips);
	buf_u8(b, ')');
}

static void
show_node(struct buf *b, const struct sql_node *n, int depth,
    const struct sql_plan *plan, bool counted)
{
	struct sql_node_estimate e = sql_explain_costs(n);

	indent(b, depth, true);
	buf_str(b, str_c(n->title));
	if (plan->costs)
		buf_printf(b, "  (cost=%.2f..%.2f rows=%.0f width=%u)",
		    e.startup, e.total, e.rows, e.width);
	if (counted)
		show_counts(b, n, plan);
	buf_u8(b, '\n');
	for (const struct sql_prop *p = n->props; p; p = p->next) {
		if (!p->text)
			continue;
		indent(b, depth, false);
		buf_printf(b, "%s: %s\n", p->name, p->text);
	}
}

/* ---- JSON ---- */

static void
json_line(struct buf *b, int level, const char *text)
{
	buf_printf(b, "\n%*s%s", 2 * level, "", text);
}

/* Starts a member, other than the first, of the innermost open node. */
static void
json_key(struct explain *e, const char *key)
{
	buf_u8(&e->text, ',');
	json_line(&e->text, 2 * e->open + 1, "");
	json_quote(&e->text, str_c(key));
	buf_str(&e->text, STR(": "));
}

static void
json_text(struct explain *e, const char *key, const char *text)
{
	json_key(e, key);
	json_quote(&e->text, str_c(text));
}

static void
json_count(struct explain *e, const char *key, uint64_t count)
{
	json_key(e, key);
	buf_printf(&e->text, "%llu", (unsigned long long)count);
}

static void
json_costs(struct explain *e, const struct sql_node *n)
{
	struct sql_node_estimate costs = sql_explain_costs(n);

	json_key(e, "Startup Cost");
	buf_printf(&e->text, "%.2f", costs.startup);
	json_key(e, "Total Cost");
	buf_printf(&e->text, "%.2f", costs.total);
	json_count(e, "Plan Rows", (uint64_t)costs.rows);
	json_count(e, "Plan Width", costs.width);
}

/* Closes the open nodes at `depth` and below. The list of plans that holds the
 * node at `depth` stays open. */
static void
show_serialization(struct explain *e)
{
	unsigned long long kb = (e->serialized + 1023) / 1024;

	if (e->serialize && e->json)
		buf_printf(&e->text,
		    ",\n    \"Serialization\": {\n      \"Output Volume\": "
		    "%llu,\n"
		    "      \"Format\": \"%s\"\n    }",
		    kb, e->serialize);
	else if (e->serialize)
		buf_printf(&e->text,
		    "Serialization: output=%llukB  format=%s\n", kb,
		    e->serialize);
}

static void
json_close(struct explain *e, int depth)
{
	while (e->open > depth) {
		json_line(&e->text, 2 * e->open--, "}");
		if (e->open > depth)
			json_line(&e->text, 2 * e->open + 1, "]");
	}
	if (depth > 0)
		return;
	show_serialization(e);
	json_line(&e->text, 1, "}");
}

/* Opens the object of a node. Nodes arrive in preorder. */
static void
json_open(struct explain *e, int depth)
{
	if (e->open > depth) {
		json_close(e, depth);
		buf_u8(&e->text, ',');
	} else if (e->open > 0) {
		json_key(e, "Plans");
		buf_u8(&e->text, '[');
	}
	if (e->open++ == 0)
		json_line(&e->text, 1, "{");
	json_line(&e->text, 2 * e->open, e->open == 1 ? "\"Plan\": {" : "{");
}

/* A title without the relation and the index that it names. */
static struct str
node_type(const char *title)
{
	const char *end = title;

	while (*end && strncmp(end, " on ", 4) != 0 &&
	       strncmp(end, " using ", 7) != 0)
		end++;
	return str_of(title, (size_t)(end - title));
}

static void
json_node(struct explain *e, const struct sql_node *n, int depth, bool counted)
{
	const struct sql_plan *plan = e->node.x->plan;
	uint64_t loops = n->loops ? n->loops : 1;

	json_open(e, depth);
	json_line(&e->text, 2 * e->open + 1, "\"Node Type\": ");
	json_quote(&e->text, node_type(n->title));
	json_text(e, "Description", n->title);
	if (e->subplan && depth == 1)
		json_text(e, "Subplan Name", e->subplan);
	if (plan->costs)
		json_costs(e, n);
	if (counted) {
		/* Programs that read this key expect the mean of the loops. */
		json_count(e, "Actual Rows", (n->rows + loops / 2) / loops);
		json_count(e, "Actual Loops", n->loops);
		if (plan->costs && !e->run->concealed)
			json_count(e, "Round Trips", n->round_trips);
	}
	for (const struct sql_prop *p = n->props; p; p = p->next)
		if (p->text)
			json_text(e, p->name, p->text);
}

/* ---- the plan in either format ---- */

/* Nodes without a title show through. */
static struct err *
show(struct explain *e, const struct sql_node *n, int depth)
{
	TRY(sql_check_stack(e->node.x->arena, 0));
	for (; n; n = n->sibling ? n->sibling : n->right) {
		int below = depth + (n->title != NULL);
		bool counted = e->run->plan->analyze || n->loops;

		if (n->title && e->json)
			json_node(e, n, depth, counted);
		else if (n->title)
			show_node(&e->text, n, depth, e->node.x->plan, counted);
		TRY(show(e, n->left, below));
		if (n->sibling)
			TRY(show(e, n->right, below));
		else
			depth = below;
	}
	return NULL;
}

static struct err *
show_subplan(struct explain *e, const char *name, struct sql_node *n)
{
	TRY(sql_explain_estimate(e->node.x->arena, n));
	if (e->json)
		e->subplan = name;
	else
		buf_printf(&e->text, "  %s\n", name);
	return show(e, n, 1);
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

/* The top of a concealed plan gets the number of rows in the result. */
static void
count_result(struct explain *e)
{
	struct sql_node *top = e->shown;

	while (!top->title && top->left)
		top = top->left;
	top->rows = e->root->rows;
	top->loops = 1;
}

/* Converts a row as if it were sent, and counts its bytes. */
static struct err *
serialize_row(struct explain *e, struct arena *a, const struct val *row)
{
	const struct sql_exec *x = e->node.x;
	uint32_t n = x->plan->query ? x->plan->query->n_visible
				    : x->plan->change->n_returning;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++)
		if (!row[i].null)
			TRY(ex_output(
			    &b, a, x->env->ex, row[i], *e->serialize == 'b'));
	e->serialized += sizeof(int16_t) + n * sizeof(int32_t) + b.len;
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
		if (!e->serialize)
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
		TRY(run_plan(e));
		/* Nested runs that are still open report when they close. */
		sql_close_nodes(x);
		if (e->run->concealed)
			count_result(e);
	}
	buf_init(&e->text, x->arena);
	if (e->json)
		buf_u8(&e->text, '[');
	TRY(sql_explain_estimate(x->arena, e->shown));
	TRY(show(e, e->shown, 0));
	e->done = true;
	TRY(show_nested(e));
	if (e->open)
		json_close(e, 0);
	if (e->json)
		json_line(&e->text, 0, "]");
	else
		show_serialization(e);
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
	if (e->at == e->text.len)
		return NULL;
	*row = &e->line;
	if (e->json) {
		e->line = val_str(EX_JSON, buf_view(&e->text));
		e->at = e->text.len;
		return NULL;
	}
	line = (const char *)e->text.p + e->at;
	end = memchr(line, '\n', e->text.len - e->at);
	ASSERT(end != NULL);
	e->line = val_str(EX_TEXT, str_of(line, (size_t)(end - line)));
	e->at += (size_t)(end - line) + 1;
	return NULL;
}

struct err *
sql_explain_node(
    struct sql_exec *x, const struct sql_need *needs, struct sql_node **out)
{
	struct explain *e = sql_node_new(x, sizeof *e, NULL, explain_next);

	*out = &e->node;
	e->node.close = explain_close;
	e->run = x;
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

struct err *
sql_explain_use_options(struct sql_node *n, const struct sql_stmt *stmt)
{
	struct explain *e = (struct explain *)(void *)n;
	struct arena *a = n->x->arena;

	e->json = sql_explain_type(a, stmt) == EX_JSON;
	return sql_explain_serialize(
	    a, &stmt->u.explain.options, &e->serialize);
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
