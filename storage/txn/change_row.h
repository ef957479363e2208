/* CHANGE_ROW: the leader evaluates a change of one row and logs the resulting
 * row (doc/internals/leader-evaluation.md). */
#ifndef STORAGE_TXN_CHANGE_ROW_H
#define STORAGE_TXN_CHANGE_ROW_H

#include "storage/runtime/node_int.h"

/* In a fiber; has the contract of st_propose. */
struct err *st_change_row(struct st_node *n, struct arena *a,
    const struct cl_change_row *m, uint64_t catalog, struct cl_proposed *out);

#endif
