#include "gateway/session/misprediction.h"

#include "base/mutate.h"
#include "gateway/lock/objlocks.h"
#include "gateway/session/nested.h"
#include "gateway/session/notify.h"
#include "gateway/session/restart.h"
#include "gateway/session/speculate.h"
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

/* A query relies on a prediction only to evaluate stable calls early. STABLE
 * allows that, so a query that cannot restart keeps their values. */
static bool
must_stop(const struct gw_session *s, const struct gw_activation *act,
    const struct sql_routine_step *step)
{
	const struct sql_exec *run = calling_run(act);

	if (run && !sql_prediction_holds(run, act->trigger, step))
		return sql_run_writes(run) || caller_can_restart(s, act);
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
	s->nesting.mispredicted = depth;
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "a function has an unforeseen effect on a "
			    "statement that cannot be restarted"),
	    "Run the statement again in this session.");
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
	return admit(p->session, p->arena, effects, pr->needs);
}

struct err *
gw_admit_builtin(void *session, struct arena *a, unsigned properties)
{
	struct gw_session *s = gw_session_of(session);

	TRY(gw_speculation_admit(s, a, properties));
	return admit(s, a, sql_builtin_effects(properties), NULL);
}

/* Returns the run of a COPY with a batch that is about to call a routine. */
static const struct sql_exec *
calling_copy(const struct gw_session *s)
{
	const struct gw_portal *p = s->nesting.portal;

	if (!p || s->nesting.routine || p->st->stmt->kind != SQL_STMT_COPY ||
	    !p->source || !p->source->run)
		return NULL;
	return sql_copy_is_batched(p->source->run) ? p->source->run : NULL;
}

/* The first attempt was stopped before any write, so only its parameters,
 * locks, notifications and cursors have to be undone. */
static __attribute__((noinline)) struct err *
call_from_copy(struct gw_session *s, const struct sql_exec *copy,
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
	e = call(arg);
	again = e && gw_is_mispredicted(s) && sql_copy_can_go_stepwise(copy) &&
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
	TRY(sql_copy_go_stepwise(copy));
	return call(arg);
}

struct err *
gw_call_predicted(struct gw_session *s, gw_routine_call_fn *call, void *arg)
{
	const struct sql_exec *copy = calling_copy(s);

	return copy ? call_from_copy(s, copy, call, arg) : call(arg);
}
