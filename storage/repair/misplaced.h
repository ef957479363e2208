/* A row or an index entry is *misplaced* if damage has given it a key that no
 * Raft group can own (doc/internals/damage.md, "Damaged keys"). No statement
 * reads it and no rebuild of a replica reaches it, so the node removes it.
 * A row may be the only copy, so it is saved to a file first. */
#ifndef STORAGE_REPAIR_MISPLACED_H
#define STORAGE_REPAIR_MISPLACED_H

#include "storage/raft/group.h"

/* Finds the group whose rebuild removes a stored row. Unlike st_slice_group_of,
 * it trusts no part of the key. Returns false if there is none. */
bool st_group_of_stored(
    const struct cl_catalog *c, struct str key, struct st_gid *gid);

/* One bounded step that removes misplaced records. It advances *position, which
 * is empty at the start and at the end. Returns false, without advancing, if it
 * lacks the catalog's leader or disk space. Adds the number of rows to *saved.
 * Yields. */
bool st_misplaced_step(
    struct st_node *n, struct buf *position, uint64_t *saved);
/* For a Raft snapshot that has met a row of an unknown table, and would wait
 * for that table for ever if the row is misplaced. Removes such rows, and finds
 * the replicas corrupt that are known to have lost them. Yields. */
void st_misplaced_unblock(struct st_node *n);

#endif
