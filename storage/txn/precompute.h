/* A Raft group applies its entries in order, so an entry whose rows are costly
 * to index would delay all later ones. The leader and its followers therefore
 * compute such index entries before the append, while only those rows are
 * locked. The apply finds the results in the node's cache
 * (storage/rows/derive_cache.h). */
#ifndef STORAGE_TXN_PRECOMPUTE_H
#define STORAGE_TXN_PRECOMPUTE_H

#include "storage/state/txns.h"
#include "storage/txn/propose_int.h"

/* In a fiber, under the proposal's locks. Sets p->unindexable if a new row
 * exceeds a limit, and so would put an index out of use. */
void st_precompute_proposal(struct st_prop *p);

/* Whether st_precompute_parts has any work for the transaction. */
bool st_precompute_is_needed(const struct st_group *g, const struct st_tx *x);

enum st_precomputed {
	ST_PRECOMPUTED,      /* nothing was left to do, and it did not yield */
	ST_PRECOMPUTE_AGAIN, /* it has yielded, so `x` may be gone */
	ST_PRECOMPUTE_BUSY /* another fiber is at it, and signals g->changed */
};

/* In a fiber, before the entry that commits the transaction's parts up to the
 * log index `upto` (0: all). A large value may span several parts. */
enum st_precomputed st_precompute_parts(
    struct st_group *g, const struct st_tx *x, uint64_t upto);

/* In a fiber, at a follower. It changes only the cache, and may do nothing. */
struct err *st_precompute_serve(struct st_node *n, struct arena *a,
    const struct cl_precompute *m, uint64_t catalog, uint64_t deadline_us);

#endif
