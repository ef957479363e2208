/* Decides when a placement is small and idle, so that its tables pass to fewer
 * Raft groups (cluster/merge.h). Moves and adoptions then do the work. */
#ifndef STORAGE_PLACEMENT_MERGE_H
#define STORAGE_PLACEMENT_MERGE_H

#include "storage/raft/group.h"

void st_merge_start(struct st_node *n);

/* Answers CL_ADOPT_IDLE in `out`, which st_rounds_unknown has prepared. The
 * groups that this node leads are done if they are small and idle, and have
 * failed otherwise. Yields. */
void st_merge_serve(struct st_node *n, struct arena *a,
    const struct cl_adopt *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_progress *out);

#endif
