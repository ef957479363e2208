/* Compares a node's local indexes with their rows: for REPAIR CLUSTER in steps,
 * and for amcheck in one engine transaction. */
#ifndef STORAGE_REPAIR_INDEX_CHECK_H
#define STORAGE_REPAIR_INDEX_CHECK_H

#include "storage/repair/walk.h"
#include "storage/runtime/conn.h"

/* Takes one step of the check, and starts the rebuild of wrong entries. `state`
 * is empty before the first step, and after the last one, which returns true.
 * Yields. */
bool st_index_check_step(
    struct st_check *x, const struct cl_index *def, struct buf *state);
/* Serves INDEX_CHECK. */
struct err *st_index_check_serve(struct st_request *r, void *msg);

/* entry_check.c: such a step, which only sets x->wrong. */
bool st_entry_check_slice(struct st_check *x, const struct cl_index *def,
    struct str state, struct buf *next);

#endif
