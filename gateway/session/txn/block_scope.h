/* Predicts which placements a transaction block will read once it can no longer
 * be restarted. Its snapshot asks only their nodes, and no node if there are
 * none (doc/internals/snapshots.md, "Transaction blocks").
 *
 * Blocks are alike if they have the same first query, role and database. A
 * wrong prediction never causes a wrong result, and kv/ceiling.h nearly always
 * spares it the error 40001. */
#ifndef GATEWAY_SESSION_TXN_BLOCK_SCOPE_H
#define GATEWAY_SESSION_TXN_BLOCK_SCOPE_H

#include "gateway/kv/snapshot.h"

struct gw_portal;
struct gw_session;

/* The placements that the portal's statement may read with its snapshot. */
cl_scope gw_statement_scope(const struct gw_portal *p);
/* Returns the scope of the block that begins with this portal, or CL_SCOPE_ALL
 * without a prediction. Sets snap->kind. */
cl_scope gw_block_scope(struct gw_portal *p, struct gw_snapshot *snap);
/* Tells all workers what the block has read so far. */
void gw_block_scope_widen(const struct gw_snapshot *snap);
/* Learns from the session's block, which is about to end. */
void gw_block_scope_learn(struct gw_session *s);

#endif
