#include "sql/plan/session_use.h"

#include "base/map.h"
#include "expr/fold.h"
#include "expr/property.h"
#include "expr/scalar/oid.h"
#include "sql/bind/change.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/traits.h"
#include "sql/rewrite/walk.h"
#include "sql/routine/effects.h"

struct use {
	struct sql_walk walk; /* first: for the callbacks */
	/* The query, change or RETURNING list that is being visited. */
	const void *part;
	struct map *parts;           /* by the sequence that they draw from */
	const struct expr *sequence; /* named by the last call that uses one */
};

static void
walk_set(struct use *w, const struct sql_change *ch)
{
	for (uint32_t i = 0; ch && i < ch->n_set; i++)
		sql_walk_expr(&w->walk, ch->set[i].expr);
}

static void
walk_part(struct use *w, const struct sql_query *q, const struct sql_change *ch)
{
	w->part = ch ? (const void *)ch : q;
	q = ch ? ch->query : q;
	if (q && !q->absorbed)
		sql_walk_query(&w->walk, q);
	if (!ch)
		return;
	sql_walk_list(&w->walk, ch->defaults, ch->table->n_columns);
	walk_set(w, ch);
	for (uint32_t i = 0; ch->joining && i < ch->joining->n_actions; i++)
		walk_set(w, ch->joining->actions[i].change);
	w->part = ch->returning;
	for (uint32_t i = 0; i < ch->n_returning; i++)
		sql_walk_expr(&w->walk, ch->returning[i].expr);
}

static bool
walk_nested(struct use *w, const struct sql_plan *p)
{
	const struct sql_nested *n = &p->nested;

	for (uint32_t i = 0; i < n->n_ctes; i++)
		walk_part(w, n->ctes[i]->query, n->ctes[i]->change);
	for (uint32_t i = 0; i < n->n_subs; i++)
		if (!n->subs[i]->joined)
			walk_part(w, n->subs[i]->query, NULL);
	return w->walk.matched;
}

static bool
walk_plan(struct use *w, const struct sql_plan *p)
{
	walk_part(w, p->query, p->change);
	return walk_nested(w, p);
}

static bool
reads_setting(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && !sql_sub_of(e) &&
	       ex_may_read_settings(e->u.func);
}

bool
sql_reads_settings(const struct sql_plan *p)
{
	return walk_plan(&(struct use){.walk.expr = reads_setting}, p);
}

static bool
function_looks_up(const struct ex_func *f)
{
	static const char *const by_name[] = {
	    "has_", "pg_has_role", "pg_get_", "to_reg"};

	if (f->stored || f->volatility != EX_STABLE)
		return false;
	for (size_t i = 0; i < sizeof by_name / sizeof *by_name; i++)
		if (str_has_prefix(str_c(f->name), str_c(by_name[i])))
			return true;
	for (uint32_t i = 0; i < f->n_args; i++)
		if (ex_is_oid_type(f->args[i]))
			return true;
	return ex_is_oid_type(f->ret);
}

/* The binder has turned the cast of a literal into a constant. That of
 * nextval() does not count, because ordinary inserts have one. */
static bool
looks_up(const struct expr *e, void *arg)
{
	struct use *w = arg;

	if (e->node == EX_CONST)
		return e != w->sequence && ex_is_oid_type(e->type) &&
		       !e->u.con.null && e->u.con.u.i >= CL_ID_FIRST;
	if (e->node != EX_CALL || sql_sub_of(e))
		return false;
	if (e->n_args &&
	    e->u.func->properties & (EX_DRAWS | EX_USES_SEQUENCE_STATE))
		w->sequence = e->args[0];
	return function_looks_up(e->u.func);
}

bool
sql_looks_up_objects(const struct sql_plan *p)
{
	return walk_plan(&(struct use){.walk.expr = looks_up}, p);
}

bool
sql_query_reads_settings(const struct sql_query *q)
{
	struct use w = {.walk.expr = reads_setting};

	sql_walk_query(&w.walk, q);
	return w.walk.matched;
}

bool
sql_observes_own_effects(const struct sql_plan *p)
{
	return p->effects & SQL_READER_PAUSES ? p->effects & SQL_ANY_EFFECT
					      : p->effects;
}

bool
sql_input_varies(const struct sql_plan *p, const struct sql_query *q)
{
	struct use w = {.walk.expr = reads_setting};

	if (sql_input_is_volatile(q))
		return true;
	sql_walk_expr(&w.walk, q->where);
	if (q->from)
		sql_walk_tree(&w.walk, q->from);
	return walk_nested(&w, p);
}

bool
sql_locks_in_steps(const struct sql_plan *p, const struct sql_query *q)
{
	if (!(p->effects & SQL_READER_PAUSES) || !q->n_locked)
		return false;
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock && q->rels[i]->lock_wait == SQL_ROW_WAIT)
			return true;
	return false;
}

static bool
draws_in_second_part(const struct expr *e, void *arg)
{
	struct use *w = arg;
	uint32_t id = ex_draws(e);
	const void *first = id ? map_get(w->parts, MAP_KEY(&id)) : NULL;

	if (id && !first)
		map_put(w->parts, MAP_KEY(&id), (void *)(uintptr_t)w->part);
	return first && first != w->part;
}

bool
sql_returning_may_draw(const struct sql_plan *p)
{
	bool returns = false;

	for (uint32_t i = 0; p->change && i < p->change->n_returning; i++)
		returns |= sql_expr_volatile(p->change->returning[i].expr);
	for (uint32_t i = 0; i < p->nested.n_ctes; i++) {
		const struct sql_change *ch = p->nested.ctes[i]->change;

		returns |= ch && ch->n_returning;
	}
	return returns;
}

bool
sql_parts_share_sequence(struct arena *a, const struct sql_plan *p)
{
	struct use w = {.walk.expr = draws_in_second_part};

	if (!sql_returning_may_draw(p))
		return false;
	w.parts = map_new(a);
	return (p->calls_routines && p->effects & SQL_ROUTINE_DRAWS) ||
	       walk_plan(&w, p);
}

const struct sql_prepared *
sql_for_reader(
    struct arena *a, const struct sql_prepared *pr, struct sql_reading how)
{
	struct sql_prepared *copy;

	if (pr->writes || pr->plan->explain)
		return pr;
	copy = arena_dup(a, pr, sizeof *pr);
	copy->plan = arena_dup(a, pr->plan, sizeof *pr->plan);
	copy->plan->effects |= (how.pauses ? SQL_READER_PAUSES : 0) |
			       (how.is_cursor ? SQL_STARTS_LATER : 0);
	copy->plan->unfetched = (float)(1 - how.fraction);
	if (how.reads_ahead && !pr->calls_volatile)
		copy->plan->effects |= SQL_READS_AHEAD;
	if (how.sets_config && sql_reads_settings(pr->plan)) {
		copy->plan->effects |= SQL_OTHERS_SET_CONFIG;
		copy->plan->settings_vary = true;
	}
	return copy;
}
