/* Merging in the catalog. A placement with too many groups is *superseded*: it
 * takes no more tables, and a new placement with the same options and the
 * fewest groups adopts those that it has (adoption.h). See
 * doc/internals/groups.md, "Merging". */
#ifndef CLUSTER_MERGE_H
#define CLUSTER_MERGE_H

#include "cluster/ddl.h"

/* Whether a merge of the placement could begin now, if it is small and idle. */
bool cl_merge_is_possible(
    const struct cl_catalog *c, const struct cl_placement *p);
/* Whether the placement is superseded and has tables, but no placement can
 * adopt them. That happens when ALTER TABLE changes the target's options. */
bool cl_merge_lacks_target(
    const struct cl_catalog *c, const struct cl_placement *p);
/* Whether tables of a superseded placement have yet to come to this one. */
bool cl_merge_is_target(
    const struct cl_catalog *c, const struct cl_placement *p);
/* Supersedes the placement and creates its target. */
void cl_merge_begin(struct arena *a, struct cl_ddl *d, uint32_t placement);

#endif
