/* A part of a transaction, from its message to its prepared entry (CONSENSUS
 * 5). */
#ifndef STORAGE_TXN_PREPARE_H
#define STORAGE_TXN_PREPARE_H

#include "storage/txn/propose_int.h"

/* No more than one entry holds (CL_PART_MAX). */
struct err *st_part_check(struct arena *a, const struct cl_prepare *m);

/* Completes the Prepare `e` with the keys and writes of `p`, and appends it
 * without yielding. The new part takes over the locks of `p`. */
struct st_pending *st_prepare_append(struct st_prop *p, struct st_entry *e);

/* In a fiber: `catalog` is the version the sender has seen. APPLIED says that
 * it is prepared. */
struct err *st_prepare_serve(struct st_node *n, struct arena *a,
    const struct cl_prepare *m, uint64_t catalog, struct cl_proposed *out);

#endif
