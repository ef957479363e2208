#include "gateway/session/misprediction.h"

#include "base/mutate.h"
#include "gateway/session/nested.h"
#include "gateway/session/session_int.h"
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
		const struct sql_exec *run = calling_run(act);

		/* STABLE functions see no rows of the statement that calls
		 * them. */
		if (!act->read_only || act->trigger)
			step.relations = relations;
		if ((act->fixed_settings && effects & SQL_SETS_CONFIG) ||
		    (run && !sql_prediction_holds(run, act->trigger, &step)))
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
