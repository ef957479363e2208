/* EXPLAIN: the tree of nodes as lines of text. */
#include "sql/exec/nested.h"

struct explain {
	struct sql_node node;
	struct sql_node *root;
	struct buf text;
	size_t at;
	struct val line;
	bool done;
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
    const struct sql_plan *plan)
{
	indent(b, depth, true);
	buf_str(b, str_c(n->title));
	if (plan->analyze)
		show_counts(b, n, plan);
	buf_u8(b, '\n');
	for (const struct sql_prop *p = n->props; p; p = p->next) {
		if (!p->text)
			continue;
		indent(b, depth, false);
		buf_printf(b, "%s: %s\n", p->name, p->text);
	}
}

/* Nodes without a title show through. */
static struct err *
show(struct explain *e, const struct sql_node *n, int depth)
{
	TRY(sql_check_stack(e->node.x->arena, 0));
	for (; n; n = n->sibling ? n->sibling : n->right) {
		int below = depth + (n->title != NULL);

		if (n->title)
			show_node(&e->text, n, depth, e->node.x->plan);
		TRY(show(e, n->left, below));
		if (n->sibling)
			TRY(show(e, n->right, below));
		else
			depth = below;
	}
	return NULL;
}

/* Lists the WITH queries and subqueries under the plan: those that have run, or
 * without ANALYZE all that may. */
static struct err *
show_nested(struct explain *e)
{
	struct sql_exec *x = e->node.x;
	const struct sql_nested *nested = &x->plan->nested;
	struct sql_states *states = sql_states_of(x);

	for (uint32_t i = 0; i < nested->n_subs; i++) {
		const struct sql_sub *sub = nested->subs[i];

		if (x->explain && !sub->joined)
			TRY(sql_plan_query(
			    x, sub->query, &states->shown_subs[i]));
	}
	for (uint32_t i = 0; i < nested->n_ctes; i++) {
		if (!states->shown_ctes[i])
			continue;
		buf_printf(&e->text, "  CTE %s\n", nested->ctes[i]->ast->name);
		TRY(show(e, states->shown_ctes[i], 1));
	}
	for (uint32_t i = 0; i < nested->n_subs; i++) {
		if (!states->shown_subs[i])
			continue;
		buf_printf(&e->text, "  SubPlan %u", i + 1);
		if (x->explain && !nested->subs[i]->boundary->n_captures &&
		    !nested->subs[i]->n_left)
			buf_printf(
			    &e->text, " (returns $%u)", x->n_params + i + 1);
		buf_u8(&e->text, '\n');
		TRY(show(e, states->shown_subs[i], 1));
	}
	return NULL;
}

static struct err *
make(struct explain *e)
{
	struct sql_exec *x = e->node.x;
	struct val *row;

	if (x->plan->analyze) {
		do
			TRY(sql_pull(e->root, &row));
		while (row);
		/* Nested runs that are still open report when they close. */
		sql_close_nodes(x);
	}
	buf_init(&e->text, x->arena);
	TRY(show(e, e->root, 0));
	e->done = true;
	return show_nested(e);
}

static struct err *
explain_next(struct sql_node *n, struct val **row)
{
	struct explain *e = (struct explain *)(void *)n;
	const char *line, *end;

	*row = NULL;
	if (!e->done)
		TRY(make(e));
	if (e->at == e->text.len)
		return NULL;
	line = (const char *)e->text.p + e->at;
	end = memchr(line, '\n', e->text.len - e->at);
	ASSERT(end != NULL);
	e->line = val_str(EX_TEXT, str_of(line, (size_t)(end - line)));
	e->at += (size_t)(end - line) + 1;
	*row = &e->line;
	return NULL;
}

struct err *
sql_explain_node(struct sql_exec *x, struct sql_node **out)
{
	struct explain *e = sql_node_new(x, sizeof *e, NULL, explain_next);

	*out = &e->node;
	return sql_plan_root(x, &e->root);
}
