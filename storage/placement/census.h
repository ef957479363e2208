/* Reports what remains of a placement's groups on this node. The catalog leader
 * uses such reports to replace the groups that have lost their quorum and hold
 * nothing (doc/internals/lost-groups.md). */
#ifndef STORAGE_PLACEMENT_CENSUS_H
#define STORAGE_PLACEMENT_CENSUS_H

#include "storage/runtime/node_int.h"

/* Returns the reply to REMNANTS_GET, in `a`. Yields. */
struct cl_remnants *st_remnants(struct st_node *n, struct arena *a,
    const struct cl_remnants_get *m, uint64_t catalog);
void st_census_start(struct st_node *n);

#endif
