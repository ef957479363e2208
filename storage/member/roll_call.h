/* How a restarted member finds the others (doc/internals/node-identity.md). */
#ifndef STORAGE_MEMBER_ROLL_CALL_H
#define STORAGE_MEMBER_ROLL_CALL_H

#include "storage/runtime/conn.h"

/* In the start fiber, before the node stores its new incarnation: greets every
 * address that it knows. Sets n->outdated if an answer shows that the data
 * directory is a copy. The other nodes record nothing. A directory that has
 * moved waits for enough answers, unless the operator confirms `is_latest`, and
 * gets an error if the node stops first. */
struct err *st_roll_call(struct st_node *n, struct arena *a, bool is_latest);
/* Until the node serves, collects the members' addresses from those nodes. The
 * catalog can record new addresses only once its voters have found each other.
 */
void st_discovery_start(struct st_node *n);
struct err *st_addresses_serve(struct st_request *r, void *msg);

#endif
