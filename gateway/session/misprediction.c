#include "gateway/session/misprediction.h"

#include "base/mutate.h"
#include "expr/property.h"
#include "gateway/lock/objlocks.h"
#include "gateway/session/assumption.h"
#include "gateway/session/nested.h"
#include "gateway/session/notify.h"
#include "gateway/session/restart.h"
#include "gateway/session/speculate.h"
#include "sql/ast/ast_trigger.h"
#include "sql/exec/prediction.h"
#include "sql/routine/effects.h"

bool
gw_predicts(const struct gw_session *s)
{
	const struct gw_portal *p = s->nesting.portal;

	return !s->w->conf->no_shortcuts && !s->nesting.no_predictions &&
	       !(p && p->run->no_predictions);
}

void
gw_fix_settings(struct gw_session *s, bool fixed)
{
	struct gw_activation *act = s->nesting.routine;

	ASSERT(fixed || act->fixed_settings);
	act->fixed_settings += fixed ? 1 : -1;
}

bool
gw_is_mispredicted(const struct gw_session *s)
{
	return s->nesting.mispredicted != 0;
}

bool
gw_misprediction_arrived(const struct gw_session *s)
{
	const struct gw_activation *act = s->nesting.routine;

	return (act ? act->depth : 0) < s->nesting.mispredicted;
}

/* Returns NULL unless a statement has called the routine itself. Utilities
 * other than COPY fill only tables that no routine can use yet. */
static const struct sql_exec *
calling_run(const struct gw_activation *act)
{
	const struct gw_portal *p =
	    CONTAINER(act->stmt, struct gw_portal, stmt);

	if ((act->outer && act->outer->stmt == act->stmt) || !p->source ||
	    (p->plan->prepared->utility && p->st->stmt->kind != SQL_STMT_COPY))
		return NULL;
	return p->source->run;
}

/* Whether the statement that has called the routine, or one around it, can
 * restart. A cursor is not among the running portals, and cannot. */
static bool
caller_can_restart(const struct gw_session *s, const struct gw_activation *act)
{
	bool reached = false;

	for (const struct gw_portal *p = s->nesting.portal; p;
	     p = p->run->outer) {
		reached |=
		    act->stmt == &(p->run->owns_inner ? p->inner : p)->stmt;
		if (reached && gw_restart_can_drop_predictions(p))
			return true;
	}
	return false;
}

/* Without a batch, a statement relies on a prediction only to evaluate stable
 * calls early. STABLE allows that, so it keeps their values if it cannot
 * restart. */
static bool
must_stop(const struct gw_session *s, const struct gw_activation *act,
    const struct sql_routine_step *step)
{
	const struct sql_exec *run = calling_run(act);

	if (run && !sql_prediction_holds(run, act->trigger, step))
		return sql_run_batches(run, act->trigger) ||
		       caller_can_restart(s, act);
	return act->fixed_settings && step->effects & SQL_SETS_CONFIG &&
	       caller_can_restart(s, act);
}

/* Returns the depth of the outermost routine whose caller is mispredicted, or
 * 0. */
static uint32_t
find_mispredicted(const struct gw_session *s, unsigned effects,
    const struct sql_need *relations)
{
	struct sql_routine_step step = {effects, NULL};
	uint32_t depth = 0;

	for (const struct gw_activation *act = s->nesting.routine; act;
	     act = act->outer) {
		/* STABLE functions see no rows of the statement that calls
		 * them. */
		if (!act->read_only || act->trigger)
			step.relations = relations;
		if (must_stop(s, act, &step))
			depth = act->depth;
	}
	return depth;
}

static struct cl_catalog *
planned_catalog(const struct gw_portal *p)
{
	return (p->run->owns_inner && p->inner->plan ? p->inner : p)
	    ->plan->catalog;
}

/* Whether only other sessions can have changed definitions since p began. */
static bool
is_overtaken(const struct gw_portal *p)
{
	return !p->run->redefined &&
	       cl_catalog_version(planned_catalog(p)) !=
		   gw_catalog_version(p->session->w->catalog);
}

static struct err *
unforeseen(const struct gw_session *s, struct arena *a)
{
	const char *sqlstate = ERRCODE_FEATURE_NOT_SUPPORTED;

	for (const struct gw_portal *p = s->nesting.portal; p;
	     p = p->run->outer)
		if (is_overtaken(p))
			sqlstate = ERRCODE_SERIALIZATION_FAILURE;
	return err_hint(ERR(a, sqlstate,
			    "a function has an unforeseen effect on a "
			    "statement that cannot be restarted"),
	    "Run the statement again in this session.");
}

static struct err *
admit(struct gw_session *s, struct arena *a, unsigned effects,
    const struct sql_need *relations)
{
	uint32_t depth = s->nesting.portal && (effects || relations)
			     ? find_mispredicted(s, effects, relations)
			     : 0;

	if (!depth || mutate("predictions_unverified"))
		return NULL;
	/* A speculative pass may have taken the wrong branch. */
	TRY(gw_speculation_refuse(s, a));
	TRY(gw_assumption_settle(s, a));
	s->nesting.mispredicted = depth;
	return unforeseen(s, a);
}

struct err *
gw_admit_statement(struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	unsigned effects = pr->writes ? SQL_TOUCHES_TARGET : 0;

	/* The functions for large objects use only tables of their own. */
	if (p->session->nesting.routine->validates)
		return NULL;
	if (p->st->stmt->kind == SQL_STMT_SET)
		effects |= SQL_SETS_CONFIG;
	TRY(admit(p->session, p->arena, effects, pr->needs));
	if (pr->utility && gw_utility_writes(p->st->stmt))
		for (p = p->session->nesting.portal; p; p = p->run->outer)
			p->run->redefined = true;
	return NULL;
}

struct err *
gw_admit_builtin(void *session, struct arena *a, unsigned properties)
{
	struct gw_session *s = gw_session_of(session);

	TRY(gw_speculation_admit(s, a, properties));
	if (!(properties & (EX_NO_EFFECT | EX_DRAWS)))
		TRY(gw_assumption_settle(s, a));
	return admit(s, a, sql_builtin_effects(properties), NULL);
}

/* ---- repeating one call ---- */

struct cl_catalog *
gw_kept_catalog(const struct gw_session *s)
{
	const struct gw_portal *p =
	    s->nesting.in_kept_call ? s->nesting.portal : NULL;

	while (p && !p->run->keeps_definitions)
		p = p->run->outer;
	return p && !p->run->redefined ? planned_catalog(p) : NULL;
}

static struct err *
call_as_planned(struct gw_session *s, gw_routine_call_fn *call, void *arg)
{
	struct err *e;

	s->nesting.portal->run->keeps_definitions = true;
	s->nesting.in_kept_call = true;
	e = call(arg);
	s->nesting.in_kept_call = false;
	return e;
}

/* The first attempt was stopped before any write, so only its parameters,
 * locks, notifications and cursors have to be undone. */
static __attribute__((noinline)) struct err *
call_repeatably(struct gw_session *s, const struct sql_exec *run,
    gw_routine_call_fn *call, void *arg)
{
	struct gw_portal *p = s->nesting.portal;
	const uint32_t notifications = gw_notify_mark(s);
	const uint64_t portals = s->portals_made;
	struct gw_settings_span span;
	struct err *e;
	bool again;

	/* The locks of earlier calls stay. */
	gw_objects_statement_end(s->ops.objects, p->run->depth);
	gw_settings_span_begin(s->settings, &span);
	p->run->call_spent = false;
	e = call(arg);
	again = e && gw_misprediction_arrived(s) && !p->run->call_spent &&
		(sql_copy_can_go_stepwise(run) || is_overtaken(p)) &&
		gw_objects_rewind(s->ops.objects, p->run->depth);
	if (again)
		gw_settings_span_undo(s->settings);
	(void)gw_settings_span_end(s->settings);
	if (!again)
		return e;
	s->nesting.mispredicted = 0;
	gw_session_settings_changed(s);
	gw_notify_cut(s, notifications);
	gw_session_drop_newer(s, p, portals);
	if (!sql_copy_can_go_stepwise(run))
		return call_as_planned(s, call, arg);
	TRY(sql_copy_go_stepwise(run));
	return call(arg);
}

/* Returns the run of a change that is about to make a call beside its batch, if
 * it will never restart. An AFTER trigger may write before it is stopped. */
static __attribute__((noinline)) const struct sql_exec *
exposed_run(const struct gw_session *s, const struct sql_trigger_data *trigger)
{
	const struct gw_activation next = {
	    .outer = s->nesting.routine, .stmt = s->stmt};
	const struct gw_portal *p = s->nesting.portal;
	const struct sql_exec *run;

	if (!p || !s->stmt || !(p->spent || s->stmt->applied) ||
	    (trigger && !trigger->batched))
		return NULL;
	run = calling_run(&next);
	return run && sql_run_batches(run, trigger) &&
		       !caller_can_restart(s, &next)
		   ? run
		   : NULL;
}

struct err *
gw_call_predicted(struct gw_session *s, const struct sql_trigger_data *trigger,
    gw_routine_call_fn *call, void *arg)
{
	const struct sql_exec *run = exposed_run(s, trigger);

	if (!run)
		return call(arg);
	return s->nesting.portal->run->keeps_definitions
		   ? call_as_planned(s, call, arg)
		   : call_repeatably(s, run, call, arg);
}
