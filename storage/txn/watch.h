/* Lets a transaction delete parent keys of foreign keys with one log entry
 * (doc/internals/foreign-keys.md; regress/model/watch.pml).
 *
 * The gateway gets a token for the keys (WATCH), searches for children, and
 * commits with CL_COND_WATCHED. That precondition holds if the leader's term is
 * still that of the token, and no other write has named the key since. A write
 * that adds a child always names its parent. */
#ifndef STORAGE_TXN_WATCH_H
#define STORAGE_TXN_WATCH_H

#include "storage/txn/propose_int.h"

struct st_watches *st_watches_new(struct arena *a);

/* WATCH; may yield. Refuses with CL_REFUSE_BUSY if a write in flight names one
 * of the keys. */
void st_watch_serve(struct st_node *n, const struct cl_watch *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_proposed *out);
/* Invalidates the tokens for the keys that a write names. The write must queue
 * for its key locks before it yields. */
void st_watch_mark(
    struct st_node *n, struct arena *a, const struct cl_propose *m);
/* Invalidates every token that the node has issued. */
void st_watch_revoke_all(struct st_node *n);
/* Returns whether the proposal's CL_COND_WATCHED preconditions hold. The
 * proposal has its key locks. */
bool st_watch_holds(struct st_prop *p);

#endif
