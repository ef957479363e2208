/* The proof and the copies of escalated row locks (doc/internals/locking.md).
 *
 * A key set does not know its keys, so it cannot keep a grant for each. It has
 * *covers* instead: a key range with one grant, which stands for all of the
 * set's locks in that range that were given its token. No function here yields.
 */
#ifndef STORAGE_TXN_ESCALATED_H
#define STORAGE_TXN_ESCALATED_H

#include "storage/txn/lock_copy.h"
#include "storage/txn/rowlocks_int.h"

/* Covers the point's lock with x->grants[i].token. Returns false if no key set
 * of the session has that lock. */
bool st_escalated_grant(
    const struct st_granting *x, uint32_t i, struct st_tenure *t);
/* Returns whether a valid cover proves the CL_COND_LOCKED. */
bool st_escalated_proves(const struct st_tenure *t,
    const struct st_lock_owner *by, const struct cl_cond *c);

/* These do for the key set of `x` what st_tenure_revoke, st_grants_invalidate
 * and st_copies_of_rows do for other locks. */
void st_escalated_revoke(const struct st_held *x);
void st_escalated_invalidate(struct st_held *x, const struct st_tenure *t,
    const struct st_key_filter *f);
void st_escalated_list(struct st_copies *c, const struct st_held *x,
    const struct st_tenure *t, const struct st_key_filter *f);
/* Installs an ST_COPY_HASHES, ST_COPY_BOUND or ST_COPY_COVER. */
void st_escalated_install(
    struct st_tenure *t, struct st_holder *h, const struct cl_lock_copy *y);
/* Parses the key of an ST_COPY_COVER. Returns false if it is malformed. */
bool st_cover_parse(struct str key, struct cl_key_range *out);

#endif
