/* The select list: expressions, and set-returning functions.
 *
 * The set-returning calls of one nesting level run in lockstep, in one node,
 * until all have ended. A call that has ended gives NULL. */
#include "base/arena_room.h"
#include "expr/set.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/build.h"
#include "sql/exec/rescan.h"
#include "sql/exec/row_key.h"
#include "sql/routine/call.h"

/* ---- set-returning functions ---- */

struct project_set {
	struct sql_node node;
	uint32_t width;
	struct expr **calls;
	uint32_t n, cap;
	struct arena *state;   /* of the calls for one input row */
	struct ex_rows **rows; /* by call; NULL: it has ended */
	struct val *row;       /* the input row, then one value per call */
};

static void
project_set_close(struct sql_node *n)
{
	struct project_set *p = (struct project_set *)(void *)n;

	for (uint32_t i = 0; i < p->n; i++) {
		ex_rows_close(p->rows[i]);
		p->rows[i] = NULL;
	}
}

/* Advances every call; *any says whether one of them had a value. */
static struct err *
advance_calls(struct project_set *p, bool *any)
{
	*any = false;
	arena_reset(p->node.scratch);
	for (uint32_t i = 0; i < p->n; i++) {
		struct val *v = &p->row[p->width + i];
		bool done = true;

		if (p->rows[i])
			TRY(ex_rows_next(
			    p->rows[i], p->node.scratch, v, &done));
		*any |= !done;
		if (!done)
			continue;
		ex_rows_close(p->rows[i]);
		p->rows[i] = NULL;
		*v = val_null(p->calls[i]->type);
	}
	if (p->node.x->trial)
		TRY(sql_trial_spend(p->node.x));
	return sql_tick(p->node.x);
}

static struct err *
project_set_next(struct sql_node *n, struct val **row)
{
	struct project_set *p = (struct project_set *)(void *)n;

	for (;;) {
		struct ex_ctx ctx;
		bool any;

		TRY(advance_calls(p, &any));
		if (any) {
			*row = p->row;
			return NULL;
		}
		TRY(sql_check_stack(n->x->arena, 0));
		TRY(sql_pull_some(n->left, n->wanted > 0, row));
		if (!*row)
			return NULL;
		memcpy(p->row, *row, p->width * sizeof *p->row);
		arena_reset(p->state);
		ctx = sql_ctx(n->x, p->state, p->row, p->width);
		for (uint32_t i = 0; i < p->n; i++)
			TRY(ex_rows_open(&ctx, p->calls[i], &p->rows[i]));
	}
}

static struct expr *
in_select_list(struct arena *a, const struct expr *call)
{
	struct sql_callable *f = arena_dup(a, sql_callable_of(call), sizeof *f);
	struct expr *e = arena_dup(a, call, sizeof *e);

	f->in_select_list = true;
	e->u.func = &f->func;
	return e;
}

/* Replaces an innermost set-returning call by the column for its value. */
static struct err *
take_call(struct expr *e, void *arg, struct expr **out)
{
	struct project_set *p = arg;
	struct arena *a = p->node.x->arena;

	*out = NULL;
	if (!ex_is_set(e))
		return NULL;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (sql_expr_returns_set(e->args[i]))
			return NULL;
	p->calls = arena_more(a, p->calls, p->n, &p->cap, sizeof *p->calls);
	p->calls[p->n] = e->u.func->stored ? in_select_list(a, e) : e;
	*out = sql_column_for(a, p->width + p->n++, e);
	return NULL;
}

static bool
any_returns_set(struct expr *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (sql_expr_returns_set(es[i]))
			return true;
	return false;
}

void
sql_expand_sets(struct sql_exec *x, struct sql_node **child, uint32_t *width,
    struct expr **es, uint32_t n)
{
	while (any_returns_set(es, n)) {
		struct project_set *p =
		    sql_node_new(x, sizeof *p, "ProjectSet", project_set_next);
		struct sql_rewrite how = {.before = take_call, .arg = p};

		p->width = *width;
		for (uint32_t i = 0; i < n; i++)
			ASSERT(
			    !sql_expr_rewrite(x->arena, es[i], &how, &es[i]));
		*width += p->n;
		p->state = arena_new(x->arena, "set-returning calls");
		p->rows = NEW_N(x->arena, struct ex_rows *, p->n);
		p->row = NEW_N(x->arena, struct val, *width);
		p->node.close = project_set_close;
		p->node.left = *child;
		*child = &p->node;
	}
}

/* ---- expressions ---- */

struct select {
	struct sql_node node;
	struct expr **es;
	uint32_t n;
	struct ex_ctx ctx;
	struct val *row;
};

static struct err *
select_next(struct sql_node *n, struct val **row)
{
	struct select *s = (struct select *)(void *)n;
	struct val *in;

	*row = NULL;
	TRY(sql_pull_some(n->left, n->wanted, &in));
	if (!in)
		return NULL;
	arena_reset(n->scratch);
	s->ctx.row = in;
	for (uint32_t i = 0; i < s->n; i++) {
		const struct expr *e = s->es[i];

		if (e->node == EX_COLUMN && in[e->u.col].type == e->type)
			s->row[i] = in[e->u.col];
		else
			TRY(ex_eval(&s->ctx, e, &s->row[i]));
	}
	*row = s->row;
	return arena_room(n->scratch, sql_row_bytes(s->row, s->n));
}

bool
sql_select_rescan(struct sql_node *n)
{
	return n->next == select_next;
}

struct sql_node *
sql_build_select(const struct sql_plan_node *plan, struct sql_node *child)
{
	uint32_t width = plan->width, n = plan->u.select.n;
	struct expr **es = plan->u.select.es;
	struct sql_exec *x = child->x;
	struct select *s;

	if (plan->query)
		child = sql_lookahead_exprs(child, plan->query, width, es, n);
	if (any_returns_set(es, n)) {
		es = arena_dup(x->arena, es, n * sizeof *es);
		sql_expand_sets(x, &child, &width, es, n);
	}
	s = sql_node_above(plan, child, sizeof *s, NULL, select_next);
	s->es = es;
	s->n = n;
	s->ctx = sql_ctx(x, s->node.scratch, NULL, width);
	s->row = NEW_N(x->arena, struct val, n + 1);
	return &s->node;
}
