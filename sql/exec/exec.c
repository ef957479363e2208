/* Runs: their memory, and the node that is pulled. */
#include "base/arena_room.h"
#include "base/mutate.h"
#include "sql/exec/build.h"
#include "sql/exec/meter.h"
#include "sql/exec/nested.h"
#include "sql/exec/row_key.h"
#include "sql/routine/effects.h"

void *
sql_node_new(struct sql_exec *x, size_t size, const char *title,
    struct err *(*next)(struct sql_node *n, struct val **row))
{
	struct sql_node *n = arena_alloc(x->arena, size);

	ASSERT(size >= sizeof *n);
	n->next = next;
	n->x = x;
	n->title = title;
	n->scratch = arena_new(x->arena, "row");
	n->older = x->nodes;
	x->nodes = n;
	return n;
}

void *
sql_node_above(const struct sql_plan_node *plan, struct sql_node *child,
    size_t size, const char *title,
    struct err *(*next)(struct sql_node *n, struct val **row))
{
	struct sql_node *n = sql_node_new(child->x, size, title, next);

	n->plan = plan;
	n->left = child;
	return n;
}

struct err *
sql_pull(struct sql_node *n, struct val **row)
{
	*row = NULL;
	TRY(n->x->meter ? sql_meter_pull(n, row) : n->next(n, row));
	n->rows += *row != NULL;
	return NULL;
}

struct err *
sql_pull_some(struct sql_node *n, uint64_t wanted, struct val **row)
{
	n->wanted = mutate("limit_unheeded") ? 0 : wanted;
	return sql_pull(n, row);
}

struct sql_prop *
sql_node_prop(struct sql_node *n, const char *name, const char *text)
{
	struct sql_prop **at = &n->props;

	while (*at)
		at = &(*at)->next;
	*at = NEW(n->x->arena, struct sql_prop);
	(*at)->name = name;
	(*at)->text = text;
	return *at;
}

void
sql_node_list(
    struct sql_node *n, const char *name, const char **items, uint32_t count)
{
	struct buf b = {.arena = n->x->arena};
	struct sql_prop *p;

	for (uint32_t i = 0; i < count; i++)
		buf_printf(&b, "%s%s", i ? ", " : "", items[i]);
	p = sql_node_prop(n, name, count ? buf_cstr(&b) : "()");
	p->items = items;
	p->n_items = count;
}

void
sql_node_field(struct sql_node *n, const char *name, const char *text)
{
	sql_node_prop(n, name, text)->json_only = true;
}

/* ---- limits ---- */

struct err *
sql_work_check(struct sql_exec *x)
{
	struct err *e = arena_check(x->work);

	if (!e)
		return NULL;
	return err_hint(e,
	    "A sort, grouping or join needs more memory than one statement "
	    "may use. Select fewer rows or columns, or use LIMIT.");
}

/* ---- rows ---- */

struct err *
sql_eval_all(const struct ex_ctx *ctx, struct expr *const *es, uint32_t n,
    struct val *vals)
{
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_eval(ctx, es[i], &vals[i]));
	return arena_room(ctx->arena, sql_row_bytes(vals, n));
}

/* ---- a run ---- */

/* Whether a call could tell that rows are written in batches. Only a plain
 * INSERT computes all of a row before it reads the next one. */
static bool
observes_batches(const struct sql_plan *p)
{
	if (!p->change && !p->writing_ctes)
		return false;
	return p->effects & (SQL_TOUCHES_TARGET | SQL_OTHERS_SET_CONFIG |
				SQL_WHEN_OBSERVES) ||
	       (p->effects & (SQL_SETS_CONFIG | SQL_USES_SEQUENCE_STATE) &&
		   (p->writing_ctes || p->change->n_returning ||
		       p->kind != SQL_STMT_INSERT || p->change->n_set));
}

struct err *
sql_exec_new(struct arena *a, const struct sql_env *env,
    const struct sql_plan *plan, const struct val *params,
    struct sql_source *src, struct sql_exec **out)
{
	struct arena *arena = arena_new(a, "statement");
	struct sql_exec *x = NEW(arena, struct sql_exec);

	*out = x;
	x->arena = arena;
	x->work = arena_new(arena, "statement memory");
	arena_limit(
	    x->work, env->memory_max ? env->memory_max : SQL_MEMORY_DEFAULT);
	x->env = env;
	x->plan = plan;
	x->src = src;
	x->services = &sql_executor_services;
	if (src && observes_batches(plan))
		src->stepwise = true;
	x->n_params = plan->n_params + plan->nested.n_slots;
	x->params = NEW_N(arena, struct val, x->n_params + 1);
	if (plan->n_params)
		memcpy(x->params, params, plan->n_params * sizeof *params);
	return NULL;
}

void
sql_close_nodes(struct sql_exec *x)
{
	for (struct sql_node *n = x->nodes; n; n = n->older)
		if (n->close)
			n->close(n);
	x->nodes = NULL;
}

void
sql_exec_close(struct sql_exec *x)
{
	sql_close_nodes(x);
	if (x->src && x->src->run == x)
		x->src->run = NULL;
	arena_free(x->arena);
}
