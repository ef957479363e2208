/* A node's records of the cumulative statistics (doc/internals/counters.md).
 * They are outside the Raft logs, and no write of them waits for a flush. */
#ifndef STORAGE_RUNTIME_TALLIES_H
#define STORAGE_RUNTIME_TALLIES_H

#include "storage/runtime/conn.h"

#define ST_TALLY_RECORD 'n' /* in KV_META */

/* Answers COUNTERS_PUT. */
struct err *st_tallies_put(struct st_request *r, void *msg);

#endif
