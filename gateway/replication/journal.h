/* The life of a database's journal: how a slot begins to rely on it, and how
 * its records are removed (doc/internals/logical-replication.md). */
#ifndef GATEWAY_REPLICATION_JOURNAL_H
#define GATEWAY_REPLICATION_JOURNAL_H

#include "cluster/journal.h"
#include "gateway/replication/owner.h"

struct gw_services;

/* Asks the workers for writers that do not record their changes; `id` is the
 * slot's. As a letter the message has no other use. */
#define GW_LETTER_JOURNAL CL_MSG_ENTRY_FENCE

/* ---- journal_start.c ---- */

/* Takes the steps after which the journal has every commit above the slot's
 * journal_from. *waits: transactions that began before the slot are still open,
 * and the caller is to try again. Any number of callers may do this at once.
 * For a slot that is being created without the journal, it only sets *waits. */
struct err *gw_journal_start(
    struct gw_owner *o, struct arena *a, uint32_t slot, bool *waits);
/* Precedes the choice of a position for a new slot that will read row versions.
 * Once *waits is false, no shard commits a change that they do not describe.
 * Fails with 57P03 if a table of a partial publication is unreachable. */
struct err *gw_journal_fence_versions(
    struct gw_owner *o, struct arena *a, uint32_t slot, bool *waits);

/* ---- journal_rows.c ---- */

/* Removes some of the records that all slots of their database have confirmed.
 * *more: it has left others. */
struct err *gw_journal_purge(struct gw_owner *o, struct arena *a, bool *more);
/* Returns false if it cannot tell soon whether any database has records. */
bool gw_journal_probe(struct gw_worker *w, struct arena *a, bool *has_pieces);
/* Counts the bytes of a database's records between two positions. Returns false
 * if it has counted only some of them, because all would take long. */
bool gw_journal_count(struct gw_worker *w, struct arena *a, uint32_t database,
    cl_stamp since, cl_stamp until, uint64_t *bytes);

/* A count of a database's records after compression, which it measures in a
 * sample of the pieces. It takes any number of steps. */
struct gw_journal_usage {
	uint32_t database;
	/* Records after `stored` count, as unconfirmed from `confirmed` on. */
	cl_stamp stored, confirmed, until;
	uint64_t confirmed_bytes, unconfirmed_bytes;
	cl_stamp newest;            /* of the counted records */
	struct cl_journal_key last; /* zeroed before the first step */
	bool done;
};
/* Counts some more pieces. After a failure it returns false, and *u is as it
 * was. */
bool gw_journal_usage_step(
    struct gw_worker *w, struct arena *a, struct gw_journal_usage *u);

/* ---- journal_size.c ---- */

/* The bytes of all journals and the other outcome rows, without replicas; 0 if
 * unknown. */
uint64_t gw_journal_bytes(struct gw_owner *o, struct arena *a);

enum gw_journal_room {
	GW_ROOM_AMPLE,
	GW_ROOM_TIGHT, /* a few seconds of writes could use it up */
	GW_ROOM_SHORT  /* the journal is about to fill a disk */
};
/* Of the node that is worst off. */
enum gw_journal_room gw_journal_room(struct gw_owner *o, struct arena *a);

#endif
