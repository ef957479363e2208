/* Remembers which gateway drives a small staged transaction, so that its keys
 * are freed soon after that gateway has died. This is only a hint: aborting an
 * undecided transaction is always safe, and a forgotten one ends at its
 * deadline. */
#ifndef STORAGE_TXN_DRIVERS_H
#define STORAGE_TXN_DRIVERS_H

#include "storage/runtime/conn.h"

struct st_drivers;

struct st_drivers *st_drivers_new(struct arena *a);
/* `r` is the TXN_OPEN that was answered with `opened`. */
void st_drivers_note(
    const struct st_request *r, const struct cl_txn_opened *opened);
/* Whether the gateway of a transaction that this node opened has gone silent.
 */
bool st_driver_is_gone(struct st_node *n, cl_stamp txn);

#endif
