/* The locks that a node reports for pg_locks and pg_blocking_pids(). */
#ifndef STORAGE_TXN_LOCKLIST_H
#define STORAGE_TXN_LOCKLIST_H

#include "cluster/locks.h"
#include "storage/txn/deadlock.h"

struct st_lock_listing;

/* Serves LOCK_LIST_GET.  Does not yield. */
void st_lock_list_serve(struct st_node *n, struct arena *a,
    const struct cl_lock_list_get *m, struct cl_lock_list *out);

/* Adds a granted lock.  Returns NULL if the lock belongs to another page. */
struct cl_lock_info *st_lock_listing_add(struct st_lock_listing *l,
    const struct st_lock_owner *by, const struct cl_object_lock *lock);
/* Turns an added lock into a request that waits. */
void st_lock_listing_waits(struct st_lock_listing *l, struct cl_lock_info *info,
    uint64_t since_us, const struct st_blockers *blockers);

#endif
