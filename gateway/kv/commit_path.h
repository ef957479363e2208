/* Chooses the commit path (see the table in doc/internals/write-path.md).
 * The staged path can commit any write set; the others save round trips. */
#ifndef GATEWAY_KV_COMMIT_PATH_H
#define GATEWAY_KV_COMMIT_PATH_H

#include "gateway/kv/transact.h"

enum gw_commit_path {
	GW_PATH_PROPOSAL, /* one-phase commit in one Raft group */
	GW_PATH_MESSAGE,  /* one request to a node, which coordinates */
	GW_PATH_WATCH,    /* either of these, after watching parent keys */
	GW_PATH_STAGED    /* gateway-coordinated two-phase commit */
};

/* The size of a change that is only a precondition, without its key. */
#define GW_CONDITION_BYTES 64u

struct gw_commit_size {
	uint64_t conds, writes;
	size_t bytes, largest; /* upper bounds for the message and one part */
};
struct gw_commit_size gw_commit_size(const struct gw_transact *c);

/* Before a transaction's only change: whether the leader may evaluate it. */
bool gw_commit_at_leader(const struct gw_stmt *s, const struct cl_table *t);
/* For a non-atomic batch: whether each Raft group commits its rows alone. */
bool gw_commit_by_group(const struct gw_stmt *s, bool has_chunks);
/* Before a write set is routed: whether it is too large to route at once. */
bool gw_commit_in_slices(const struct gw_stmt *s, size_t bytes, size_t changes);
/* Returns the path of a routed write set. */
enum gw_commit_path gw_commit_path(
    const struct gw_stmt *s, const struct gw_transact *c);

#endif
