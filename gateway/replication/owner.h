/* The lock that makes one process the user of a slot, the worker of a
 * subscription, or the launcher of pg_cron. It is an advisory lock in database
 * template0, where no client can take one, so it ends with its lease if the
 * gateway dies. It only avoids wasted work: positions stay correct if two
 * owners overlap. */
#ifndef GATEWAY_REPLICATION_OWNER_H
#define GATEWAY_REPLICATION_OWNER_H

#include "gateway/replication/status.h"

/* The owner must not move while it has the lock. */
struct gw_owner {
	struct gw_ops ops;
	/* Outside any transaction, and with the stored catalog. */
	struct gw_stmt stmt;
	struct gw_worker *worker;
	struct arena *catalog; /* keeps that of `stmt` */
};

/* `pid` is for pg_locks, and may be 0. */
void gw_owner_init(
    struct gw_owner *o, struct gw_worker *w, struct arena *a, uint32_t pid);
/* Restarts o->stmt with the newest catalog, and returns it. */
struct gw_stmt *gw_owner_stmt(struct gw_owner *o);
/* Waits until the gateway's catalog has every acknowledged change. */
struct err *gw_owner_catch_up(struct gw_owner *o, struct arena *a);
struct err *gw_owner_try(
    struct gw_owner *o, struct arena *a, uint32_t object, bool *granted);
/* 08006 once another process may have been given the lock. */
struct err *gw_owner_check(struct gw_owner *o, struct arena *a);
/* Releases the lock, if it has it. */
void gw_owner_release(struct gw_owner *o);

#endif
