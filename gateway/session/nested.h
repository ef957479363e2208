/* Statements that run inside another statement. They share its transaction,
 * locks, cancel request and deadline (doc/internals/routines.md). */
#ifndef GATEWAY_SESSION_NESTED_H
#define GATEWAY_SESSION_NESTED_H

#include "gateway/session/session_int.h"

/* One run of a routine or DO block; it lies on the stack of its caller. */
struct gw_activation {
	/* Set by the caller. */
	const struct sql_trigger_data *trigger; /* or NULL */
	bool read_only;                         /* STABLE or IMMUTABLE */
	bool procedure; /* DO, or a procedure that may end transactions */

	struct gw_activation *outer;
	struct gw_stmt *stmt; /* the one that ran at its start */
	/* The statement whose snapshot it reads; NULL: new ones. */
	struct gw_portal *reads_as;
	uint32_t depth, trigger_depth;
	bool may_commit;
};

/* Brackets a run. After an error (54001), gw_activation_end is not due. */
struct err *gw_activation_begin(
    struct gw_session *s, struct arena *a, struct gw_activation *act);
void gw_activation_end(struct gw_session *s, struct gw_activation *act);

/* Must precede a routine's first nested statement or subtransaction. Outside a
 * block it begins one, which ends with the client's statement. Can yield. */
struct err *gw_nested_enter(struct gw_session *s, struct arena *a);
/* COMMIT or ROLLBACK in the innermost routine, which goes on in a new
 * transaction. 2D000 if it may not end its transaction. */
struct err *gw_nested_end_transaction(
    struct gw_session *s, struct arena *a, bool commit, bool chain);

/* Receives result rows in place of the client. */
struct gw_sink {
	/* The values are valid during the call; errors go into `a`. */
	struct err *(*row)(void *arg, struct arena *a,
	    const struct gw_plan *plan, const struct val *vals);
	void *arg;
};

/* Runs p for at most max_rows rows (0: all) while s->stmt waits. A statement
 * that fails has no effect. */
struct err *gw_portal_run_nested(struct gw_session *s, struct gw_portal *p,
    uint64_t max_rows, const struct gw_sink *sink);

/* A subtransaction is a savepoint without a name. Each one must be ended,
 * innermost first, before the outer statement goes on. */
struct err *gw_subtxn_begin(struct gw_session *s, struct arena *a);
struct err *gw_subtxn_end(struct gw_session *s, struct arena *a, bool commit);

#endif
