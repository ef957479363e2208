/* Requests to whoever leads a group, from a node: of a coordinator to
 * participants, and of participants to the group that decides (CONSENSUS 5).
 * Each may be sent again: what it does, it does once. */
#ifndef STORAGE_TXN_REACH_H
#define STORAGE_TXN_REACH_H

#include "storage/runtime/node_int.h"
#include "storage/state/entry.h"

/* The transaction that a message names. */
#define ST_MSG_TXN(m)                                                          \
	((struct st_txn){{(m)->txn_placement, (m)->txn_slot, (m)->txn_epoch},  \
	    (m)->txn_stamp, (m)->txn_member})

static inline struct cl_resolve
st_resolve_message(struct st_gid to, const struct st_txn *txn, uint8_t outcome,
    cl_stamp deadline)
{
	return (struct cl_resolve){.placement = to.placement,
	    .slot = to.slot,
	    .epoch = to.epoch,
	    .txn_placement = txn->gid.placement,
	    .txn_slot = txn->gid.slot,
	    .txn_epoch = txn->gid.epoch,
	    .txn_stamp = txn->stamp,
	    .txn_member = txn->member,
	    .outcome = outcome,
	    .deadline = deadline};
}

/* The question for the outcome of a Prepare entry's transaction. */
static inline struct cl_outcome_get
st_outcome_message(const struct st_entry *e)
{
	return (struct cl_outcome_get){.txn_placement = e->txn.gid.placement,
	    .txn_slot = e->txn.gid.slot,
	    .txn_epoch = e->txn.gid.epoch,
	    .txn_stamp = e->txn.stamp,
	    .txn_member = e->txn.member,
	    .round = e->coordinator.round,
	    .member = e->coordinator.member,
	    .incarnation = e->coordinator.incarnation,
	    .deadline = e->deadline};
}

struct st_reached {
	uint16_t kind; /* of the answer; 0: there is none, and `why` */
	const void *msg;
	enum cl_refusal why;
};

/* The node that st_reach would ask first, or 0. */
uint32_t st_reach_first(struct st_node *n, struct st_gid gid);
/* Sends PROPOSE, PREPARE, RESOLVE or OUTCOME_GET to the group's leader, which
 * may be this node, and retries until the deadline. It yields. Returns true if
 * the leader replied, even with a refusal; *out is allocated in `a`. */
bool st_reach(struct st_node *n, struct arena *a, struct st_gid gid,
    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
    struct st_reached *out);

#endif
