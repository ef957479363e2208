/* A replica backfills an index only after it has applied the index's schema
 * version (fill.h). The log of a group that a split has made lacks those of
 * public indexes, so its leader appends them. */
#ifndef STORAGE_INDEX_ANNOUNCE_H
#define STORAGE_INDEX_ANNOUNCE_H

#include "storage/raft/group.h"

/* Such a group needs no schema version. It gets no writes of the table, and
 * shards bring their entries. */
bool st_group_owns_nothing(const struct st_group *g, uint32_t table);

/* In a fiber: appends the version of a public index, if this node leads the
 * group. Returns false if the caller has to try again. */
bool st_index_announce(struct st_group *g, const struct cl_index *def);
/* In a fiber: does that for all groups and indexes that may need it. */
void st_indexes_announce(struct st_node *n, const struct cl_catalog *c);

#endif
