/* The search for cycles in the waits-for graph, and the rule that ends them.
 * Nodes and gateways collect the waits (struct cl_wait), and both call this
 * function, which has no state. See doc/internals/locking.md. */
#ifndef CLUSTER_WAIT_GRAPH_H
#define CLUSTER_WAIT_GRAPH_H

#include "cluster/msg.h"

/* A wait of a lower kind ends more cheaply. The numbers are on the wire. */
enum cl_wait_kind {
	/* The waiter may pass. */
	CL_WAIT_GATE = 0,  /* at a gate */
	CL_WAIT_QUEUE = 1, /* for an earlier request that has no lock yet */
	/* A schema change may overtake the user, or give up its attempt. */
	CL_WAIT_CHANGE = 2,
	/* The others end only if a member of the cycle fails. */
	CL_WAIT_USER =
	    3, /* of a schema change, for a user that it would harm */
	CL_WAIT_VIEW = 4, /* of a write through a view, at a lasting gate */
	CL_WAIT_LOCK = 5  /* for a row, table or advisory lock, or a hold */
};

enum cl_resolution {
	CL_KEEP_WAITING,
	CL_PASS,      /* the waiter goes ahead of the blocker */
	CL_STEP_BACK, /* the blocker withdraws the request that it is behind */
	CL_FAIL       /* the waiter is a victim */
};

/* Names a request for a table lock in wait.request and wait.behind. */
static inline uint64_t
cl_table_request(uint32_t oid, unsigned mode)
{
	return (uint64_t)oid << 8 | mode;
}

/* Returns an enum cl_resolution for each wait, in `a`. They end every cycle
 * through the session `origin`:
 *
 * 1. A session fails if it ranks highest in a cycle that only a failure can
 *    end, and that has no other victim. The order of rank is CL_WAIT_USER,
 *    CL_WAIT_VIEW, and CL_WAIT_LOCK from the youngest transaction down; then
 *    the higher id. Release 0.5.0 has the same order.
 * 2. In the remaining cycles, the waits of the cheapest kind end.
 *
 * Whether a session fails depends only on sessions of lower rank. So a node,
 * which sees no waits at gateways, names the same victims as a gateway. */
const uint8_t *cl_waits_resolve(
    struct arena *a, const struct cl_wait *waits, uint32_t n, uint64_t origin);
/* Of the waits that `how` ends at nodes, returns one of the oldest transaction,
 * or NULL. Ending that transaction's waits may end all cycles, so the others
 * keep their places until a later search. */
const struct cl_wait *cl_waits_first_to_end(
    const struct cl_wait *waits, const uint8_t *how, uint32_t n);

#endif
