/* A write that replaces a row with large values must delete their chunks, so it
 * needs the row's stamp as a precondition. A leader treats a write without one
 * as having the precondition that the row points to no chunks. */
#ifndef STORAGE_TXN_BLIND_H
#define STORAGE_TXN_BLIND_H

#include "storage/txn/propose_int.h"

/* Under the proposal's locks; may yield. Returns false, with the rows in the
 * answer, if a write without a precondition meets a row that has chunks. */
bool st_blind_writes_hold(struct st_prop *p);

#endif
