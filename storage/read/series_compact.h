/* Compaction and retention of time-series tables. The leader of a group
 * replaces rows of a window by ordinary proposals
 * (doc/internals/time-series.md). */
#ifndef STORAGE_READ_SERIES_COMPACT_H
#define STORAGE_READ_SERIES_COMPACT_H

#include "storage/runtime/node_int.h"

/* Starts the node's compaction fiber and returns true, if the catalog has a
 * time-series table. */
bool st_series_start(struct st_node *n);
/* In a fiber: compacts the table in the groups that this node leads, open
 * windows included, for a short time. `from` is empty at first, then the
 * previous result, which is in `a`. The result is empty at the end. */
struct str st_series_compact(struct st_node *n, struct arena *a,
    const struct cl_table *t, struct str from);

#endif
