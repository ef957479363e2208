/* Creates, builds and drops entry tables (doc/internals/entry-tables.md). The
 * catalog leader drives this and keeps all state in the catalog, so its
 * successor continues. */
#ifndef STORAGE_INDEX_ENTRY_TABLES_H
#define STORAGE_INDEX_ENTRY_TABLES_H

#include "storage/raft/group.h"

void st_entry_tables_start(struct st_node *n);

/* Appends at least this fence, with a stamp above `above`. Returns NULL unless
 * this node leads `g`, which may be NULL. */
struct st_pending *st_entry_fence_append(
    struct st_group *g, uint32_t fence, cl_stamp above);
/* ENTRY_FENCE: logs the fence in the groups that this node leads. */
void st_entry_fence_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

#endif
