/* Exclusion constraints at a leader (doc/internals/exclusion.md;
 * regress/model/exclusion.pml). exclusion_locks.c orders the writers of
 * conflicting entries, and exclusion.c searches the applied entries. */
#ifndef STORAGE_TXN_EXCLUSION_H
#define STORAGE_TXN_EXCLUSION_H

#include "storage/txn/propose_int.h"

/* ---- exclusion_locks.c ---- */

/* Waits until no other transaction is committing an entry that conflicts with
 * a CL_COND_EXCLUDES key of the proposal. With `claims`, the claim of another
 * session gives ST_LOCKS_HELD. The answer holds until the caller yields. */
enum st_locked st_exclusion_await(struct st_prop *p, bool claims);
/* The same for a write that has its key locks. If it is granted, others wait
 * for it until st_exclusion_unlock, which may be called in any case. */
enum st_locked st_exclusion_lock(struct st_prop *p);
void st_exclusion_unlock(struct st_prop *p);
/* Claims the request's keys for its transaction, as far as memory allows. */
void st_exclusion_claim(struct st_group *g, const struct cl_conflicts_get *m);

/* ---- exclusion.c; both may yield ---- */

/* Returns whether the CL_COND_EXCLUDES preconditions of a locked write hold. */
bool st_exclusion_holds(struct st_prop *p);
/* CONFLICTS_GET. */
struct err *st_conflicts_serve(struct st_node *n, struct arena *a,
    const struct cl_conflicts_get *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_proposed *out);

#endif
