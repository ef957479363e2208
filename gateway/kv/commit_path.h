/* Chooses how a write commits (doc/internals/commit.md). The staged path can
 * commit any write set; the others save round trips. */
#ifndef GATEWAY_KV_COMMIT_PATH_H
#define GATEWAY_KV_COMMIT_PATH_H

#include "gateway/kv/transact.h"

/* In the order in which they are tried. The first three replace work by a
 * precondition, and then send one request as GW_PATH_DIRECT does. */
enum gw_commit_path {
	GW_PATH_VALIDATION, /* the leader validates the reads */
	GW_PATH_KEY_LEASES, /* without the groups of leased parent keys */
	GW_PATH_WATCH,      /* parent keys are watched instead of locked */
	GW_PATH_DIRECT,     /* one request to a leader */
	GW_PATH_STAGED,     /* gateway-coordinated two-phase commit */
	GW_PATHS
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
/* Before a read set is listed: whether a leader may validate it. */
bool gw_commit_validates(
    const struct gw_stmt *s, size_t bytes, size_t changes, bool has_chunks);
/* Lists the paths to try for a routed write set. The last is GW_PATH_STAGED. */
void gw_commit_paths(const struct gw_stmt *s, const struct gw_transact *c,
    enum gw_commit_path out[GW_PATHS]);
/* Whether one request should carry these parts. */
bool gw_commit_in_one_request(
    const struct gw_stmt *s, const struct gw_transact *c);

#endif
