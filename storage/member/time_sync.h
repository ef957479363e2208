/* Steers the node's timekeeper (cluster/timekeeper.h) by the clocks that other
 * nodes report in their heartbeat replies (doc/internals/clocks.md). */
#ifndef STORAGE_MEMBER_TIME_SYNC_H
#define STORAGE_MEMBER_TIME_SYNC_H

#include "storage/runtime/liveness.h"

/* Adds this node's clocks to a heartbeat reply. */
void st_time_report(const struct st_node *n, struct cl_beaten *out);
/* Takes the clocks from a reply that l->clock already describes. */
void st_time_heard(struct st_link *l, const struct cl_beaten *m);
/* To be called at every heartbeat interval. */
void st_time_sync(struct st_node *n);
/* In the start fiber: waits until the node's time has settled. */
void st_time_await(struct st_node *n);

/* In a fiber: asks the peers for the steps of the cluster time, if this node
 * lacks them. */
void st_time_inherit(struct st_node *n, struct arena *a);
struct st_request;
struct err *st_time_serve_steps(struct st_request *r, void *msg);

#endif
