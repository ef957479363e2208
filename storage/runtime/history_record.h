/* The record which says that no release without history can run on this data
 * directory any more. Until it exists, each start discards the history. All
 * calls are made in a fiber. */
#ifndef STORAGE_RUNTIME_HISTORY_RECORD_H
#define STORAGE_RUNTIME_HISTORY_RECORD_H

#include "storage/runtime/node_int.h"

bool st_history_is_complete(struct st_node *n, struct arena *a);
/* Writes the record if the feature level allows it. */
void st_history_note_complete(struct st_node *n, struct arena *a);
/* The same when a replica has arrived, if the cluster has a replication slot. A
 * restart before the first sweep would otherwise invalidate the slot. */
void st_history_keep_for_slots(struct st_node *n);

#endif
