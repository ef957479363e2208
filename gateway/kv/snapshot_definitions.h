/* The catalog as of a snapshot (doc/internals/snapshots.md). */
#ifndef GATEWAY_KV_SNAPSHOT_DEFINITIONS_H
#define GATEWAY_KV_SNAPSHOT_DEFINITIONS_H

#include "gateway/worker/stmt.h"

/* Sets s->snapshot->definitions, unless it is set. They have the changes of
 * exactly those transactions whose rows the snapshot has. May yield. 72000 if
 * the catalog's history is gone, and 57P03 without its leader. */
struct err *gw_snapshot_load_definitions(struct gw_stmt *s, struct arena *a);

#endif
