/* Transactions that a gateway drives in stages
 * (doc/internals/commit.md): how they begin and end, at the group
 * that decides.  In between their parts come by PREPARE, as those of a
 * coordinator do (prepare.h); nothing is kept here. */
#ifndef STORAGE_TXN_STAGED_H
#define STORAGE_TXN_STAGED_H

#include "storage/raft/group.h"

/* All in a fiber; `catalog` is the version the sender has seen. An error means
 * that the message itself is wrong. */
struct err *st_txn_open_serve(struct st_node *n, struct arena *a,
    const struct cl_txn_open *m, uint64_t catalog, struct cl_txn_opened *out);
/* APPLIED: it is committed. FALSE: it was given up, and never will be. */
struct err *st_txn_commit_serve(struct st_node *n, struct arena *a,
    const struct cl_txn_commit *m, uint64_t catalog, struct cl_proposed *out);
/* What was decided: an abort, unless it was committed before. */
struct err *st_txn_abort_serve(struct st_node *n, struct arena *a,
    const struct cl_txn_abort *m, uint64_t catalog, struct cl_told *out);

#endif
