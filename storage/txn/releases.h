/* Tells for how long the keys of a lock request have been free
 * (doc/internals/speculation.md; regress/model/free_since.pml).
 *
 * A transaction that took its locks now could have taken them at any moment of
 * that period, without a difference for any other transaction. So its reads of
 * that period need no validation. The node records the releases of row locks,
 * key locks and table barriers, but only while requests ask for the result. */
#ifndef STORAGE_TXN_RELEASES_H
#define STORAGE_TXN_RELEASES_H

#include "storage/txn/tenure.h"

/* Also sets up n->lock_observer. */
struct st_releases *st_releases_new(struct st_node *n);
/* Counts as a release of every key. */
void st_releases_note_all(struct st_node *n);
/* For a request that only looks for the writers of these rows. It takes no
 * lock, but would have waited for an earlier write, so it counts as a release.
 */
void st_releases_note_look(struct st_node *n, const struct cl_lock *m);
/* Returns a lower bound of the microseconds for which no other transaction has
 * had a conflicting lock or write on the rows. Follows st_granting_end without
 * a yield. */
uint64_t st_releases_free_us(const struct st_granting *x);

#endif
