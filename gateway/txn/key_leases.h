/* Leases on the parent keys of foreign keys, which a worker caches for tables
 * that are referenced often (doc/internals/foreign-keys.md). */
#ifndef GATEWAY_TXN_KEY_LEASES_H
#define GATEWAY_TXN_KEY_LEASES_H

#include "gateway/txn/commit.h"

/* Sets *out to the commit without those parts that only need parents to exist
 * and for which there are leases. Returns false if there is no such part. May
 * yield. */
bool gw_key_leases_apply(struct gw_stmt *s, struct arena *a,
    const struct gw_commit *c, struct gw_commit *out);

#endif
