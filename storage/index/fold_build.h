/* Builds a unique index folded (doc/internals/indexes.md#building-folded). The
 * local backfill waits for the entry rows, which then stand for its entries. */
#ifndef STORAGE_INDEX_FOLD_BUILD_H
#define STORAGE_INDEX_FOLD_BUILD_H

#include "storage/raft/group.h"
#include "storage/task/resident.h"

/* In the `plan` of a local backfill. Returns whether the backfill of `g` may go
 * on; if it has to wait, the unit is woken later. `g` is NULL if the group is
 * not ready anyway. It may run short jobs, and keeps its state in u->state. */
bool st_fold_build_admits(
    struct st_resident *u, const struct cl_index *def, struct st_group *g);

#endif
