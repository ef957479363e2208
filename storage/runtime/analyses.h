/* The planner's statistics as a node stores them, and the changes to each table
 * since (doc/internals/statistics.md). They are outside the Raft logs: gateways
 * write to each node, and the highest version wins. */
#ifndef STORAGE_RUNTIME_ANALYSES_H
#define STORAGE_RUNTIME_ANALYSES_H

#include "storage/runtime/conn.h"

struct st_analyses *st_analyses_new(struct arena *a);
/* Counts applied writes for their tables and the partitioned tables above them.
 * Any thread may call it. */
void st_analyses_count(struct st_analyses *x, const struct cl_catalog *c,
    const struct cl_write *writes, uint32_t n);

/* Answer ANALYSES_GET and ANALYSIS_PUT. */
struct err *st_analyses_get(struct st_request *r, void *msg);
struct err *st_analyses_put(struct st_request *r, void *msg);

#endif
