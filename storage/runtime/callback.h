/* Connections to a node that cannot be called, but can call
 * (doc/internals/sick-nodes.md). That node opens some in advance, and sends
 * CALLBACK. The two ends then swap roles: the receiver keeps the connection
 * until it needs one, and begins its usual handshake on it. */
#ifndef STORAGE_RUNTIME_CALLBACK_H
#define STORAGE_RUNTIME_CALLBACK_H

#include "storage/runtime/conn.h"

/* Once for each heartbeat interval: keeps spare connections at that member
 * while it is `blocked`, and for as long as it uses any of them. */
void st_callback_offer(struct st_node *n, uint32_t member, bool blocked);

/* The handler of CALLBACK. */
struct err *st_callback_serve(struct st_request *r, void *msg);
/* Whether the node at `addr` has a spare connection here. */
bool st_callback_is_offered(struct st_node *n, struct str addr);
/* In a fiber: waits until it has. Returns false at the deadline. */
bool st_callback_await(
    struct st_node *n, struct str addr, uint64_t deadline_us);
/* Takes an offered connection. It is open, so ev->opened is not called. */
struct net_conn *st_callback_take(struct st_node *n, struct str addr,
    const struct net_events *ev, void *owner);

/* Closes all spare connections. */
void st_callbacks_close(struct st_node *n);

#endif
