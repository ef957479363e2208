/* Adoption: a table whose placement has the same options as an older one passes
 * into that placement's groups, so that it commits with the tables there in one
 * log entry (doc/internals/groups.md, "Adoption"). A transfer of shards within
 * a placement takes the same steps (cluster/transfer.h).
 *
 * The catalog leader drives it. The leaders of the source groups freeze the
 * rows, the leaders of the target groups each commit an Adopt entry, and the
 * catalog then records the arrival. serving/adopted.h has the replicas' rules.
 */
#ifndef STORAGE_PLACEMENT_ADOPT_H
#define STORAGE_PLACEMENT_ADOPT_H

#include "storage/raft/group.h"

void st_adopt_start(struct st_node *n);

/* Answers ADOPT. */
void st_adopt_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out);

#endif
