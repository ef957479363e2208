/* The state machine of one attempt to commit (doc/internals/commit.md). The
 * gateway and each node that takes part keep their own state, in memory. */
#ifndef CLUSTER_ATTEMPT_H
#define CLUSTER_ATTEMPT_H

#include <stdbool.h>

/* In the number of a part, from CL_FEATURE_PUSHING on: the transaction's commit
 * timestamp is not chosen before it has a part without this flag in the
 * coordinator group (storage/txn/push.h). */
#define CL_PART_PUSHABLE 0x80000000u

/* In the node of a transaction's id: a gateway has chosen the id. */
#define CL_TXN_OF_GATEWAY 0x80000000u

/* A larger commit record would lose more by its second write than it gains. */
#define CL_PARALLEL_BYTES (32u << 10)

/* In `failed` of the reply to a parallel PREPARE that succeeded: the outcome
 * may be delayed, and the participant will ask for it if a request waits. */
#define CL_PREPARED_PATIENT 1u

enum cl_attempt_actor {
	CL_ACTOR_LEADER, /* of the only group */
	CL_ACTOR_PARTICIPANT,
	CL_ACTOR_COORDINATOR,
	CL_ACTOR_GATEWAY
};

enum cl_attempt_state {
	CL_ATTEMPT_NEW,
	CL_ATTEMPT_OPEN,       /* it has a transaction id */
	CL_ATTEMPT_LOCKED,     /* its keys in this group are locked */
	CL_ATTEMPT_PREPARING,  /* Prepares are in flight */
	CL_ATTEMPT_RECORDED,   /* the log has its parallel commit record */
	CL_ATTEMPT_PREPARED,   /* all Prepares so far are applied */
	CL_ATTEMPT_VALIDATED,  /* its reads hold at the commit timestamp */
	CL_ATTEMPT_COMMITTING, /* the deciding request or entry is in flight */
	CL_ATTEMPT_ABORTING,   /* an entry that rules it out is in flight */
	CL_ATTEMPT_COMMITTED,
	CL_ATTEMPT_FAILED, /* it has applied nothing, and never will */
	CL_ATTEMPT_UNKNOWN,
	CL_ATTEMPT_STATES
};

struct cl_attempt {
	enum cl_attempt_actor actor;
	enum cl_attempt_state state;
};

/* Whether the table has this transition for the attempt's actor. */
bool cl_attempt_may(const struct cl_attempt *x, enum cl_attempt_state to);

/* A macro, so that a failed assertion (base/err.h) names the caller's line. */
#define CL_ATTEMPT_MOVE(x, to)                                                 \
	do {                                                                   \
		ASSERT(cl_attempt_may(x, to));                                 \
		(x)->state = (to);                                             \
	} while (0)

#endif
