/* Lets the first nextval of an INSERT return predicted values, which are drawn
 * later (doc/internals/leader-evaluation.md). If the draw returns others, the
 * statement restarts with those. That restart must not be observable. */
#ifndef GATEWAY_SESSION_ASSUMPTION_H
#define GATEWAY_SESSION_ASSUMPTION_H

#include "gateway/session/sequence_guess.h"

struct gw_portal;

/* One for each running statement, for all its attempts. */
struct gw_assumption {
	struct gw_assumption *outer;
	struct gw_assumed_call *call; /* NULL unless values were assumed */
	uint64_t seed[2];             /* of random(), at the start */
	bool repeatable;              /* a restart would repeat no effect */
};

void gw_assumption_enter(struct gw_session *s, struct gw_assumption *x);
void gw_assumption_leave(struct gw_session *s);

/* Takes the place of a draw of `want` values, if it returns true. They are
 * either assumed, or were drawn by the attempt that assumed wrongly. */
bool gw_assumption_values(struct gw_session *s, struct seq_state *st,
    const struct cl_object *sequence, uint64_t want, struct gw_draw *out);
/* Whether it has values of the second kind. */
bool gw_assumption_has_drawn(const struct gw_session *s);
/* Whether the next value of the sequence is an assumed one. */
bool gw_assumption_covers(const struct gw_session *s, uint32_t oid);

/* Precedes an action that may reveal a value, or that a restart must not
 * repeat. It confirms any assumed values, which yields, and allows no others.
 */
struct err *gw_assumption_settle(struct gw_session *s, struct arena *a);
/* The same for a notice, without a yield. If it returns false, the caller drops
 * the notice, because the statement will restart. */
bool gw_assumption_allows_notice(struct gw_session *s);

/* Follows each attempt, whose error *e it may replace. Returns whether the
 * statement is to restart. */
bool gw_assumption_end_attempt(struct gw_portal *p, struct err **e);

#endif
