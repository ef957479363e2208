/* Finds what a part of a bound statement does, and what it depends on. */
#include "sql/plan/traits.h"
#include "base/mutate.h"
#include "expr/fold.h"
#include "expr/property.h"
#include "sql/plan/condition.h"
#include "sql/plan/methods.h"
#include "sql/rewrite/walk.h"
#include "sql/routine/effects.h"

_Static_assert(SQL_WALK_EFFECTS == SQL_HAS_EFFECTS, "a walk finds traits");

#define KNOWN 0x80u /* in sql_exec.traits */

/* ---- traits ---- */

/* Subqueries are numbered first, then WITH queries. */
static unsigned
cached_traits(struct sql_exec *x, uint32_t number, const struct sql_query *q)
{
	const struct sql_nested *n = &x->plan->nested;
	struct sql_exec *top = sql_home(x, NULL);

	if (!top->traits)
		top->traits = NEW_N(top->arena, uint8_t, n->n_subs + n->n_ctes);
	if (!top->traits[number])
		top->traits[number] = (uint8_t)(sql_query_traits(x, q) | KNOWN);
	return top->traits[number] & ~KNOWN;
}

static bool
is_column_or_slot(const struct expr *e, void *arg)
{
	const struct sql_walk *w = arg;

	return e->node == EX_COLUMN ||
	       (e->node == EX_PARAM && e->u.param > w->x->plan->n_params);
}

/* The planner already runs uncorrelated subqueries and early calls ahead. */
static bool
note_call(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct sql_walk *w = arg;

	if (sub) {
		unsigned traits = cached_traits(w->x, sub->number, sub->query);
		bool once = !sub->boundary->n_captures && !sub->boundary->needs;

		w->found |= once ? traits & SQL_HAS_EFFECTS : traits;
	} else if (e->node == EX_CALL) {
		if (e->u.func->volatility == EX_VOLATILE)
			w->found |= SQL_HAS_EFFECTS;
		if (e->u.func->stored &&
		    (!e->u.func->early ||
			sql_expr_any(e, is_column_or_slot, w)))
			w->found |= SQL_CALLS_ROUTINE;
	}
	return false;
}

static void
note_rel(struct sql_walk *w, const struct sql_rel *r)
{
	if (r->kind == SQL_REL_TABLE)
		w->found |= SQL_READS_TABLE;
	else if (r->kind == SQL_REL_QUERY)
		sql_walk_query(w, r->query);
	else if (r->kind == SQL_REL_CTE && r->with->change)
		w->found |= SQL_HAS_EFFECTS;
	else if (r->kind == SQL_REL_CTE)
		w->found |= (r->with->working ? SQL_RECURSES : 0u) |
			    cached_traits(w->x,
				w->x->plan->nested.n_subs + r->with->number,
				r->with->query);
}

/* A change normally runs to its end before it returns a row. Only the functions
 * of the statement could tell that it has started early. */
static void
note_input_rel(struct sql_walk *w, const struct sql_rel *r)
{
	if (r->kind != SQL_REL_CTE || !r->with->change || w->x->plan->effects)
		note_rel(w, r);
}

unsigned
sql_expr_traits(struct sql_exec *x, const struct expr *e)
{
	struct sql_walk w = {x, note_call, .rel = note_rel};

	sql_walk_expr(&w, e);
	return w.found;
}

unsigned
sql_input_traits(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_walk w = {x, note_call, .rel = note_input_rel};

	sql_walk_input(&w, q);
	return w.found;
}

unsigned
sql_where_traits(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_walk w = {x, note_call, .rel = note_rel};

	if (q->from)
		sql_walk_tree(&w, q->from);
	sql_walk_expr(&w, q->where);
	return w.found;
}

unsigned
sql_query_traits(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_walk w = {x, note_call, .rel = note_rel};

	sql_walk_query(&w, q);
	return w.found;
}

bool
sql_suits_trial(unsigned traits)
{
	return (traits & ~(unsigned)SQL_RECURSES) == SQL_READS_TABLE;
}

/* ---- dependencies ---- */

static bool
is_running(const struct sql_exec *x, const struct sql_boundary *b)
{
	while (x && x->boundary != b)
		x = x->parent;
	return x || !b;
}

static bool
note_varying(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);
	struct sql_walk *w = arg;
	const struct sql_exec *x = w->x;

	if (sub) {
		w->found |= !is_running(x, sub->boundary->needs);
	} else if (e->node == EX_PARAM && e->u.param > x->plan->n_params) {
		while (x && !(x->boundary && sql_reads_slots(x->boundary, e)))
			x = x->parent;
		w->found |= !x;
	}
	return w->found;
}

static void
note_varying_rel(struct sql_walk *w, const struct sql_rel *r)
{
	if (r->lateral)
		w->found |= !is_running(w->x, r->lateral->needs);
	else if (r->kind == SQL_REL_QUERY)
		sql_walk_query(w, r->query);
	else if (r->kind == SQL_REL_CTE)
		w->found |= !is_running(w->x, r->with->boundary->needs);
	else if (r->kind == SQL_REL_WORKING)
		w->found |= !is_running(w->x, r->with->iteration);
}

bool
sql_expr_varies(struct sql_exec *x, const struct expr *e)
{
	struct sql_walk w = {x, note_varying, .rel = note_varying_rel};

	sql_walk_expr(&w, e);
	return w.found;
}

bool
sql_tree_varies(struct sql_exec *x, const struct sql_join_node *j)
{
	struct sql_walk w = {x, note_varying, .rel = note_varying_rel};

	sql_walk_tree(&w, j);
	return w.found;
}

bool
sql_grouping_varies(struct sql_exec *x, const struct sql_query *q)
{
	struct sql_walk w = {x, note_varying, .rel = note_varying_rel};

	sql_walk_grouping(&w, q);
	return w.found;
}

/* ---- whether rows may be read ahead ---- */

/* Set operations and set-returning outputs count as volatile. */
static void
note_volatile_rel(struct sql_walk *w, const struct sql_rel *r)
{
	if (r->kind == SQL_REL_CTE)
		w->matched |= r->with->boundary->volatile_;
	if (r->kind != SQL_REL_QUERY)
		return;
	w->matched |= r->query->setop || r->query->returns_sets;
	if (!w->matched)
		sql_walk_query(w, r->query);
}

bool
sql_input_is_volatile(const struct sql_query *q)
{
	struct sql_walk w = {
	    .expr = sql_is_volatile_call, .rel = note_volatile_rel};

	if (q->from)
		sql_walk_tree(&w, q->from);
	sql_walk_expr(&w, q->where);
	sql_walk_expr(&w, q->having);
	return w.matched || q->kind != SQL_SELECT_PLAIN || q->returns_sets;
}

bool
sql_settings_stay(const struct sql_exec *x)
{
	return !(x->plan->effects & (SQL_SETS_CONFIG | SQL_OTHERS_SET_CONFIG));
}

static bool
may_read_ahead(const struct sql_exec *x)
{
	const struct sql_plan *p = x->plan;

	return p->nested.n_slots && !p->nested.n_searches && !x->explain &&
	       x->src && !x->src->stepwise;
}

bool
sql_may_run_ahead(const struct sql_exec *x)
{
	return may_read_ahead(x) && sql_settings_stay(x);
}

bool
sql_may_prefetch(const struct sql_exec *x)
{
	return x->trial || (sql_may_run_ahead(x) &&
			       !(x->env->disabled & SQL_METHOD_MATERIAL));
}

static bool
may_read_setting(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL &&
	       (sql_sub_of(e) || ex_may_read_settings(e->u.func));
}

static void
note_setting_rel(struct sql_walk *w, const struct sql_rel *r)
{
	if (r->kind == SQL_REL_QUERY)
		sql_walk_query(w, r->query);
	else if (r->kind == SQL_REL_CTE || r->virtual)
		w->matched = true;
}

bool
sql_may_prefetch_query(const struct sql_exec *x, const struct sql_query *q)
{
	struct sql_walk w = {.expr = may_read_setting, .rel = note_setting_rel};

	if (sql_may_prefetch(x))
		return true;
	if (!may_read_ahead(x) || x->env->disabled & SQL_METHOD_MATERIAL ||
	    mutate("cursor_exists_is_no_list"))
		return false;
	sql_walk_query(&w, q);
	return !w.matched;
}
