/* The life of a database's journal: how a slot begins to rely on it, and how
 * its records are removed (doc/internals/logical-replication.md). */
#ifndef GATEWAY_REPLICATION_JOURNAL_H
#define GATEWAY_REPLICATION_JOURNAL_H

#include "gateway/replication/owner.h"

struct gw_services;

/* Asks the workers for writers that do not record their changes; `id` is the
 * slot's. As a letter the message has no other use. */
#define GW_LETTER_JOURNAL CL_MSG_ENTRY_FENCE

/* ---- journal_start.c ---- */

/* Takes the steps after which the journal has every commit above the slot's
 * journal_from. *waits: transactions that began before the slot are still open,
 * and the caller is to try again. Any number of callers may do this at once. */
struct err *gw_journal_start(
    struct gw_owner *o, struct arena *a, uint32_t slot, bool *waits);

/* ---- journal_rows.c ---- */

/* Removes some of the records that all slots of their database have confirmed.
 * *more: it has left others. */
struct err *gw_journal_purge(struct gw_owner *o, struct arena *a, bool *more);
/* Returns the highest position from which the slot would send the same as from
 * `confirmed`, or that one if finding it would take long. *current: it has
 * nothing to send. */
cl_stamp gw_journal_skip_idle(struct gw_worker *w, struct arena *a,
    const struct cl_replication_slot *slot, cl_stamp confirmed, bool *current);
/* The bytes of all journals and the other outcome rows; 0 if unknown. */
uint64_t gw_journal_bytes(struct gw_owner *o, struct arena *a);

#endif
