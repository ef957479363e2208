/* The gateway's share of a parallel commit (doc/internals/commit.md).
 *
 * It reports the commit to the leaders, in requests that go there anyway. If
 * the coordinator is far away, it also *drives* the commit: it sends the
 * Prepares itself, and so is the first to know the outcome. */
#ifndef GATEWAY_KV_PARALLEL_H
#define GATEWAY_KV_PARALLEL_H

#include "gateway/kv/transact.h"

/* Drives the commit of the parts of `what` if that pays, and sets c's outcome.
 * Returns false if the coordinator is to commit them. No earlier attempt can
 * then be applied, and the state is CL_ATTEMPT_NEW. With assumed sequence
 * values it drives only if a part can carry their draw. */
bool gw_parallel_drive(struct gw_stmt *s, struct arena *a,
    const struct gw_transact *what, struct gw_transact *c);
/* The coordinator has answered the request `m` of several parts as applied. */
void gw_parallel_committed(struct gw_stmt *s, const struct gw_transact *c,
    const struct cl_commit *m, const struct gw_proposal *p);
/* Adds the session's last commit to the first snapshot read of each of its
 * groups. */
void gw_parallel_report(struct gw_ops *ops, struct arena *a, struct cl_read *m);

#endif
