/* Compares a node's local indexes of ordered tables with their rows, for REPAIR
 * CLUSTER. The entries of all shards are mixed in one index, so the node checks
 * all its groups in one pass. Hashed tables are checked by group (scrub.h). */
#ifndef STORAGE_REPAIR_INDEX_CHECK_H
#define STORAGE_REPAIR_INDEX_CHECK_H

#include "storage/raft/group.h"
#include "storage/runtime/conn.h"

/* Checks the first such index whose id is at least `from`, and starts the
 * rebuild of wrong entries. Returns the id to continue with, or 0 at the end.
 * Yields. */
uint32_t st_index_check_step(struct st_node *n, uint32_t from);
/* Reports a replica's entries as wrong, and starts their rebuild. Yields. */
void st_index_repair(struct st_group *g, const struct cl_index *def);
/* Serves INDEX_CHECK, for tables of both kinds. */
struct err *st_index_check_serve(struct st_request *r, void *msg);

#endif
