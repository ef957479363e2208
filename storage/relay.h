/* The relay between gateway workers (doc/internals/gateway-relay.md).
 *
 * The catalog leader keeps a roster of workers in memory. A worker receives
 * letters by a long poll, and returns its answers with the next poll. A sender
 * waits until every addressee has answered or has left the roster. All state is
 * dropped when the node's term as leader ends; the workers then bring their
 * copy of the roster to the next leader. */
#ifndef STORAGE_RELAY_H
#define STORAGE_RELAY_H

#include "storage/runtime/conn.h"

/* Serve RELAY_POLL and RELAY_SEND, and reply. Both can wait for seconds. */
struct err *st_relay_poll(struct st_request *r, void *msg);
struct err *st_relay_send(struct st_request *r, void *msg);
/* Ends the requests that are waiting, because the node stops. */
void st_relay_stop(struct st_node *n);

#endif
