#include "gateway/session/assumption.h"

#include "base/guard.h"
#include "base/mutate.h"
#include "gateway/sequence/assumed.h"
#include "gateway/sequence/forecast.h"
#include "gateway/session/restart.h"
#include "sql/exec/prediction.h"

/* The call of nextval that has assumed values, and what it has changed. */
struct gw_assumed_call {
	struct gw_assumed assumed;
	uint64_t version; /* of the sequence's definition */
	struct seq_state *state, before;
	uint32_t last_sequence;
};

void
gw_assumption_enter(struct gw_session *s, struct gw_assumption *x)
{
	ASSERT(!s->ops.assumed);
	*x = (struct gw_assumption){.outer = s->assumption, .repeatable = true};
	memcpy(x->seed, s->seed, sizeof x->seed);
	s->assumption = x;
}

void
gw_assumption_leave(struct gw_session *s)
{
	ASSERT(!s->ops.assumed);
	s->assumption = s->assumption->outer;
}

static bool
suits_statement(const struct gw_session *s)
{
	const struct gw_portal *p = s->nesting.portal;
	const struct gw_portal *at = p->run->owns_inner ? p->inner : p;

	return !s->w->conf->no_shortcuts && s->stmt == &at->stmt &&
	       at->st->stmt->kind == SQL_STMT_INSERT &&
	       (p == at || p->st->stmt->kind == SQL_STMT_EXECUTE) &&
	       !at->run->taken && !at->run->exhausted &&
	       gw_has_level(s->stmt, CL_FEATURE_PREDICTED_KEYS) &&
	       gw_restart_possible(p, GW_CAUSE_ASSUMPTION) &&
	       sql_may_assume_draw(at->plan->catalog, at->plan->prepared);
}

static bool
assume(struct gw_session *s, struct seq_state *st, const struct cl_object *o,
    uint64_t want, struct gw_draw *out)
{
	const struct cl_sequence *q = &o->u.sequence;
	struct arena *a = s->nesting.portal->arena;
	struct gw_assumed_call *call;

	out->increment = q->increment;
	if (!suits_statement(s) ||
	    !gw_forecast_reliable(s->w, q->id, &out->first) ||
	    cl_find(gw_catalog_now(s->w->catalog), CL_HOLD, q->id) ||
	    out->first < q->min || out->first > q->max ||
	    !gw_sequence_advance(q, out->first, want - 1, &out->last))
		return false;
	call = s->assumption->call = NEW(a, struct gw_assumed_call);
	*call = (struct gw_assumed_call){
	    .assumed = {s->stmt, a, q->id, want, .values = *out},
	    .version = o->version,
	    .state = st,
	    .before = *st,
	    .last_sequence = s->last_sequence};
	gw_assumed_begin(&call->assumed);
	return true;
}

bool
gw_assumption_values(struct gw_session *s, struct seq_state *st,
    const struct cl_object *sequence, uint64_t want, struct gw_draw *out)
{
	struct gw_assumption *x = s->assumption;
	struct gw_assumed *earlier;

	if (!x)
		return false;
	if (!x->call)
		return x->repeatable && assume(s, st, sequence, want, out);
	earlier = &x->call->assumed;
	*out = earlier->drawn;
	earlier->drawn.increment = 0;
	return out->increment && earlier->id == sequence->id &&
	       earlier->want == want && x->call->version == sequence->version &&
	       !mutate("redrawn_after_restart");
}

bool
gw_assumption_has_drawn(const struct gw_session *s)
{
	return s->assumption && s->assumption->call &&
	       s->assumption->call->assumed.drawn.increment;
}

bool
gw_assumption_covers(const struct gw_session *s, uint32_t oid)
{
	const struct seq_state *st =
	    s->ops.assumed ? s->assumption->call->state : NULL;

	return st && st == map_get(s->sequences, MAP_KEY(&oid)) &&
	       st->last != st->cached;
}

struct err *
gw_assumption_settle(struct gw_session *s, struct arena *a)
{
	struct guard_frame *guard;
	struct err *e;

	if (s->assumption)
		s->assumption->repeatable = false;
	if (!s->ops.assumed)
		return NULL;
	guard = guard_suspend();
	e = gw_confirm_assumed(&s->ops, a);
	guard_resume(guard);
	return e;
}

/* While the draw is in flight no SQL runs, so a notice reveals no value. */
bool
gw_assumption_allows_notice(struct gw_session *s)
{
	struct gw_assumption *x = s->assumption;

	if (x)
		x->repeatable = false;
	if (!x || !s->ops.assumed || x->call->assumed.in_flight)
		return true;
	if (!x->call->assumed.err)
		gw_assumed_abandon(&x->call->assumed);
	return false;
}

/* A session that has drawn other values remains a user of the sequence. */
static void
take_back(struct gw_session *s, struct gw_assumed_call *call)
{
	if (call->assumed.drawn.increment) {
		call->before.used_in = call->state->used_in;
		call->before.used_us = call->state->used_us;
	}
	*call->state = call->before;
	s->last_sequence = call->last_sequence;
	s->ops.assumed = NULL;
}

/* Any other error may be caused by the values, or quote them. */
static bool
is_interruption(const struct err *e)
{
	return e->severity != ERR_ERROR || err_is(e, ERRCODE_QUERY_CANCELED) ||
	       err_is(e, ERRCODE_CANNOT_CONNECT_NOW);
}

static bool
end_unconfirmed(struct gw_portal *p, struct err **e)
{
	struct gw_session *s = p->session;
	struct gw_assumed_call *call = s->assumption->call;
	struct err *failure;

	/* Neither these values nor the previous ones are known to be the
	 * session's last. */
	if (call->assumed.sent &&
	    err_is(*e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN)) {
		call->before.valid = false;
		call->last_sequence = 0;
	} else if (!is_interruption(*e)) {
		gw_stmt_progress(call->assumed.stmt);
		failure = gw_confirm_assumed(&s->ops, p->arena);
		if (!failure)
			return false;
		*e = failure;
	}
	take_back(s, call);
	if (!call->assumed.restarts || !err_is(*e, ERRCODE_INTERNAL_ERROR))
		return false;
	memcpy(s->seed, s->assumption->seed, sizeof s->seed);
	return gw_restart_possible(p, GW_CAUSE_ASSUMPTION);
}

/* Drawn values are kept only for the next attempt. A later one may have waited
 * for ALTER SEQUENCE. */
bool
gw_assumption_end_attempt(struct gw_portal *p, struct err **e)
{
	struct gw_session *s = p->session;

	s->assumption->repeatable = false;
	/* A portal confirms the values before it has a row or ends. */
	ASSERT(*e || !s->ops.assumed);
	if (s->ops.assumed && end_unconfirmed(p, e))
		return true;
	s->assumption->call = NULL;
	return false;
}
