/* The fiber that merges the node's change buffer
 * (storage/engine/change_buffer.h). It exists only while that is in use. */
#ifndef STORAGE_RUNTIME_MERGER_H
#define STORAGE_RUNTIME_MERGER_H

#include "storage/runtime/node_int.h"

/* Sets the buffer's limits by the feature level and the size of the cache. */
void st_merger_configure(struct st_node *n);
/* Starts the fiber if it is needed. It does not yield. */
void st_merger_wake(struct st_node *n);

#endif
