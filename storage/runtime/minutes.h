/* A day of the cluster's main figures, for skaidb.metrics_history. Each gateway
 * sends its figures of a minute to all nodes, and each node merges them into
 * its own record. The records are outside the Raft logs, and no write waits for
 * a flush, so a node lacks the minutes in which it was down.
 *
 * A record is replaced a day later. Its value is a format byte, a MINUTES
 * message of one item with a varint length, and the 8-byte ids of the gateways
 * that it includes. */
#ifndef STORAGE_RUNTIME_MINUTES_H
#define STORAGE_RUNTIME_MINUTES_H

#include "storage/runtime/conn.h"

/* Appends the value that follows `stored`, which may be empty. Returns false if
 * that includes the gateway already, or too many gateways. */
bool st_minute_merge(struct buf *out, struct str stored, uint64_t gateway,
    const struct cl_minute *in);

/* Answer MINUTES_ADD and MINUTES_GET. */
struct err *st_minutes_add(struct st_request *r, void *msg);
struct err *st_minutes_get(struct st_request *r, void *msg);

#endif
