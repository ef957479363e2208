/* Unlisted requests (locks.h) of different transactions can coexist if their
 * ranges of keys are disjoint. So the concurrent proposals of a sorted load do
 * no work for each key either. */
#ifndef STORAGE_STATE_LOCK_RANGE_H
#define STORAGE_STATE_LOCK_RANGE_H

#include "storage/state/locks.h"

/* As st_locks_acquire_unlisted. `bounds` has the lowest and the highest key of
 * the request by cl_key_cmp, and lasts until it is released. NULL: they are
 * unknown. */
bool st_locks_acquire_range(struct st_locks *l, struct st_lock_req *req,
    void (*list)(struct st_lock_req *req), struct st_lock_want *bounds);

#endif
