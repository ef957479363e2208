/* A part of a transaction, from its message to its prepared entry (CONSENSUS
 * 5). */
#ifndef STORAGE_TXN_PREPARE_H
#define STORAGE_TXN_PREPARE_H

#include "storage/raft/group.h"

/* No more than one entry holds (CL_PART_MAX). */
struct err *st_part_check(struct arena *a, const struct cl_prepare *m);

/* In a fiber: `catalog` is the version the sender has seen. APPLIED says that
 * it is prepared. */
struct err *st_prepare_serve(struct st_node *n, struct arena *a,
    const struct cl_prepare *m, uint64_t catalog, struct cl_proposed *out);

#endif
