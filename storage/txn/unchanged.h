/* Validates the read set of a serializable transaction that commits with one
 * log entry (doc/internals/serializable.md; regress/model/unchanged.pml).
 *
 * The precondition CL_COND_UNCHANGED holds if no write above its timestamp can
 * affect one of its reads. It takes no lock, so the leader evaluates it in the
 * same step as the append. It may be false without a conflict; the gateway then
 * repeats the reads. */
#ifndef STORAGE_TXN_UNCHANGED_H
#define STORAGE_TXN_UNCHANGED_H

#include "storage/txn/propose_int.h"

/* If the last precondition is of that kind, moves it from a copy of p->m to
 * p->reads. */
struct err *st_unchanged_take(struct st_prop *p);
/* True without a read set. Does not yield. */
bool st_unchanged_holds(struct st_prop *p);

#endif
