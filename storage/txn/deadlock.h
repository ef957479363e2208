/* A node's part of deadlock detection. It collects waits for row, table and
 * advisory locks, and acts on what cluster/wait_graph.h decides. */
#ifndef STORAGE_TXN_DEADLOCK_H
#define STORAGE_TXN_DEADLOCK_H

#include "cluster/wait_graph.h"
#include "storage/runtime/node_int.h"
#include "storage/state/locks.h"

#define ST_BLOCKERS_MAX 64u

/* The sessions that one session waits for; further ones are omitted. */
struct st_blockers {
	struct st_lock_owner owners[ST_BLOCKERS_MAX];
	/* These three are as in struct cl_wait. */
	uint8_t kinds[ST_BLOCKERS_MAX];
	uint64_t behind[ST_BLOCKERS_MAX];
	uint64_t request;
	uint32_t n;
	bool with_turns; /* in: include the waits of CL_WAIT_QUEUE */
};
/* Adds the holder of a lock. */
void st_blockers_add(struct st_blockers *b, const struct st_lock_owner *by);
void st_blockers_add_as(struct st_blockers *b, const struct st_lock_owner *by,
    enum cl_wait_kind kind, uint64_t behind);
/* Returns cl_table_request, or 0 if such a request cannot step back. */
uint64_t st_table_request(const struct st_node *n, uint32_t oid, unsigned mode);

/* Returns whether the locks of `holder` are left over from a transaction before
 * that of `waiter`, which is the same session. */
bool st_owner_has_ended(
    const struct st_lock_owner *holder, const struct st_lock_owner *waiter);

/* Returns whether the session, which waits at this node, is a deadlock victim.
 * If its request can end a cycle by passing others or by stepping back, this
 * makes it do so. Yields. */
bool st_deadlock(struct st_node *n, const struct st_lock_owner *who);
/* These serve WAIT_LIST_GET and WAITS_END, and do not yield. */
void st_wait_list_serve(struct st_node *n, struct arena *a,
    const struct cl_wait_list_get *m, struct cl_wait_list *out);
void st_waits_end(struct st_node *n, const struct cl_waits_end *m);

#endif
