/* Row locks follow their rows (doc/internals/locking.md). Before a leader
 * serves keys that another has served, it fetches their locks. It is then an
 * *heir* of that node, which names it to the locks' gateways.
 *
 * A failed fetch loses locks, and tenure.h keeps that safe. */
#ifndef STORAGE_TXN_LOCK_TRANSFER_H
#define STORAGE_TXN_LOCK_TRANSFER_H

#include "storage/raft/group.h"
#include "storage/runtime/conn.h"

struct st_lock_transfers *st_lock_transfers_new(struct st_node *n);

/* Fetches the locks of the last term in the log, for a leader that has not
 * appended an entry yet. Yields. Returns false if it must not lead. */
bool st_lock_transfer_inherit(struct st_group *g);
/* Fetches the locks on the frozen keys of an adoption or transfer, which the
 * leader's node holds. It must precede the Adopt entry. Yields. Returns false
 * if that entry must not follow: the term is over, or locks are missing and
 * `may_lose` is false. */
bool st_lock_transfer_adopt(struct st_group *g, uint32_t number, bool may_lose);
/* Keeps the locks in these slots for the first leader of the new group `to`.
 * The caller leads `from`, and has applied the fence. Does not yield. */
void st_lock_transfer_bequeath(
    struct st_group *from, struct st_gid to, struct cl_span slots);
/* Leaves a stopping node's locks with the other replicas. Yields, for at most
 * two seconds. */
void st_lock_transfer_stop(struct st_node *n);

/* ROW_LOCKS_GET and ROW_LOCKS_OFFER. */
struct err *st_row_locks_serve(struct st_request *r, void *msg);
struct err *st_row_locks_offer_serve(struct st_request *r, void *msg);

/* Returns the cl_member_bit of each node that may have copied the locks of a
 * transaction of that age. */
uint64_t st_lock_heirs(const struct st_node *n, uint64_t age);
/* Applies an UNLOCK to the locks that are on their way here. */
void st_lock_transfer_unlock(struct st_node *n, const struct cl_unlock *m);
/* Frees the lists that other nodes have stopped fetching. */
void st_lock_transfer_sweep(struct st_node *n);

#endif
