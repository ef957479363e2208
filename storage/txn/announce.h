/* The node's side of announcing schema versions (gateway/schema/announce.c). */
#ifndef STORAGE_TXN_ANNOUNCE_H
#define STORAGE_TXN_ANNOUNCE_H

#include "storage/txn/propose_int.h"

/* Precedes the entry of any proposal. */
void st_announce_begin(struct st_prop *p);
/* If the applied proposal is an announcement, waits until the parts that were
 * prepared for its tables before it are resolved. They have passed their check
 * of the schema version, and could otherwise commit after the reply. If the
 * wait fails the outcome becomes unknown, and the next attempt waits again. */
void st_announce_finish(struct st_prop *p);

#endif
