#include "sql/exec/prediction.h"

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "sql/access/need.h"
#include "sql/ast/ast_trigger.h"
#include "sql/exec/exec_int.h"
#include "sql/exec/modify/load.h"
#include "sql/plan/session_use.h"
#include "sql/routine/effects.h"

void
sql_prediction_watch(struct sql_exec *x, const struct sql_need *needs)
{
	x->needs = needs;
	if (x->src)
		x->src->run = x;
}

static bool
is_copy(const struct sql_plan *p)
{
	return p->change && !p->change->query;
}

static bool
run_writes(const struct sql_exec *x)
{
	return x->plan->change || x->plan->writing_ctes;
}

static bool
fires_after(const struct sql_trigger_data *trigger)
{
	return !(
	    trigger->trigger->type & (CL_TRIGGER_BEFORE | CL_TRIGGER_INSTEAD));
}

bool
sql_run_batches(
    const struct sql_exec *x, const struct sql_trigger_data *trigger)
{
	if (trigger)
		return trigger->batched || fires_after(trigger);
	return run_writes(x) && (!x->src->stepwise || sql_load_is_direct(x));
}

static bool
touches(const struct sql_exec *x, const struct sql_need *targets,
    const struct sql_routine_step *step)
{
	const struct cl_catalog *c = x->env->catalog;

	for (const struct sql_need *n = step->relations; n; n = n->next)
		if (n->kind == CL_TABLE &&
		    sql_is_written(c, targets, cl_catalog_table(c, n->id)))
			return true;
	return step->effects & SQL_TOUCHES_TARGET;
}

static bool
names(const struct sql_routine_step *step, const struct cl_table *t)
{
	for (const struct sql_need *n = step->relations; n; n = n->next)
		if (n->kind == CL_TABLE && n->id == t->id)
			return true;
	return false;
}

static bool
holds_for_call(const struct sql_exec *x, const struct sql_routine_step *step)
{
	const struct sql_plan *p = x->plan;
	const unsigned unexpected = step->effects & ~p->effects;

	if (unexpected & SQL_SETS_CONFIG && sql_reads_settings(p))
		return false;
	if (x->src->stepwise || !run_writes(x))
		return true;
	if (unexpected & SQL_ROUTINE_DRAWS && p->calls_routines &&
	    sql_returning_may_draw(p))
		return false;
	return !(unexpected & SQL_ANY_EFFECT) && !touches(x, x->needs, step);
}

static bool
holds_after_actions(
    const struct sql_exec *x, const struct sql_routine_step *step)
{
	for (const struct sql_need *n = step->relations; n && x->cascaded;
	     n = n->next)
		if (n->kind == CL_TABLE &&
		    map_get(x->cascaded, MAP_KEY(&n->id)))
			return false;
	return true;
}

static bool
holds_before_write(const struct sql_exec *x,
    const struct sql_trigger_data *trigger, const struct sql_routine_step *step)
{
	const struct sql_plan *p = x->plan;
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_table *t = cl_table_by_oid(c, trigger->relation);
	const struct sql_need own = {
	    .kind = CL_TABLE, .id = t ? t->id : 0, .privileges = CL_INSERT};

	if (trigger->batched)
		return !(step->effects & SQL_ANY_EFFECT) &&
		       !touches(x, &own, step) && !touches(x, x->needs, step) &&
		       holds_after_actions(x, step);
	if (!(step->effects & SQL_SETS_CONFIG) ||
	    p->effects & SQL_OTHERS_SET_CONFIG)
		return true;
	/* COPY has no conditions, and foreign key actions follow them all. */
	if (is_copy(p) || (t && !sql_is_written(c, x->needs, t)))
		return true;
	return !sql_reads_settings(p);
}

bool
sql_prediction_holds(const struct sql_exec *x,
    const struct sql_trigger_data *trigger, const struct sql_routine_step *step)
{
	if (x->env->no_predictions)
		return true;
	/* No routine sees the rows of a direct load, even if it goes stepwise.
	 */
	if (sql_load_is_direct(x) &&
	    (touches(x, x->needs, step) || names(step, sql_load_of(x)->copy)))
		return false;
	if (trigger && fires_after(trigger))
		return holds_after_actions(x, step);
	if (trigger ? holds_before_write(x, trigger, step)
		    : holds_for_call(x, step))
		return true;
	/* COPY cannot restart, but its only shortcut is the batch. */
	if (!is_copy(x->plan) || x->batched)
		return false;
	x->src->stepwise = true;
	return true;
}

const struct sql_prepared *
sql_without_predictions(struct arena *a, const struct sql_prepared *pr)
{
	struct sql_prepared *copy;
	struct sql_plan *plan;

	if (!pr->plan || (!pr->calls_routines && !pr->fires_triggers))
		return pr;
	copy = arena_dup(a, pr, sizeof *pr);
	plan = copy->plan = arena_dup(a, pr->plan, sizeof *plan);
	plan->settings_vary = true;
	plan->triggers_run_sql = copy->triggers_run_sql = pr->fires_triggers;
	if (pr->calls_routines)
		plan->effects |= SQL_ANY_EFFECT;
	if (pr->fires_triggers && sql_reads_settings(plan))
		plan->effects |= SQL_OTHERS_SET_CONFIG;
	return copy;
}
