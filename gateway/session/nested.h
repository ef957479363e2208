/* Statements that run inside another statement. They share its transaction,
 * locks, cancel request and deadline. The session must be in a block. */
#ifndef GATEWAY_SESSION_NESTED_H
#define GATEWAY_SESSION_NESTED_H

#include "gateway/session/session_int.h"

/* Receives result rows in place of the client. */
struct gw_sink {
	/* The values are valid during the call; errors go into `a`. */
	struct err *(*row)(void *arg, struct arena *a,
	    const struct gw_plan *plan, const struct val *vals);
	void *arg;
};

/* Runs p for at most max_rows rows (0: all) while s->stmt waits. A statement
 * that fails has no effect. The caller holds a subtransaction, which keeps the
 * outer statement's marks in the write buffer valid. */
struct err *gw_portal_run_nested(struct gw_session *s, struct gw_portal *p,
    uint64_t max_rows, const struct gw_sink *sink);

/* A subtransaction is a savepoint without a name. Each one must be ended,
 * innermost first, before the outer statement goes on. */
struct err *gw_subtxn_begin(struct gw_session *s, struct arena *a);
struct err *gw_subtxn_end(struct gw_session *s, struct arena *a, bool commit);

#endif
