/* A transaction that the gateway drives (doc/internals/two-phase-commit.md),
 * for write sets of any size, and for those that are known only once some of
 * their keys are locked:
 *
 *     open --> prepare, as often as it takes --> commit
 *        \___________________________\__________________\--> given up
 *
 * Until the commit nothing of it is seen, and its keys are locked.  What does
 * not end with GW_STAGED_DONE has been given up already, a commit of unknown
 * outcome excepted.  All of it runs in the statement's fiber. */
#ifndef GATEWAY_KV_STAGED_H
#define GATEWAY_KV_STAGED_H

#include "gateway/kv/propose.h"
#include "gateway/kv/transact.h"

struct gw_staged {
	/* By the caller, the rest zeroed. */
	struct gw_stmt *stmt;
	struct arena *arena; /* for what it keeps, and tells */
	cl_stamp age;        /* 0: it begins now */
	size_t bytes; /* that it will write or look at: it may take longer */
	const char *unknown_sqlstate; /* as gw_transact's */

	/* How a step ended. */
	const struct cl_proposed *answer; /* rows of the false conditions, or
					   * none if they are not known */
	uint32_t part; /* of those given to prepare, which one they are of */
	struct err *err;
	const struct cl_proposed *held; /* as gw_proposal_held */

	/* Its own. */
	struct gw_staged_id {
		struct {
			uint32_t placement;
			uint16_t slot;
			uint32_t epoch;
		} decides;
		struct cl_txn_opened opened;
	} id;
	struct cl_participant *groups; /* that may have parts */
	uint32_t n_groups, cap_groups;
	uint32_t n_parts;   /* numbers that are used */
	cl_stamp span;      /* from the opening to the first deadline */
	cl_stamp stamp;     /* of the entry of a part of the last wave */
	cl_stamp newest;    /* of all its parts */
	cl_stamp validated; /* the commit stamp, once its reads hold there */
	cl_stamp leased;    /* no lease on its locked parent keys ends later */
	unsigned tries;
	uint64_t until_us; /* no new try after that */
};

/* That group will decide: one that it changes, best. */
enum gw_staged_end gw_staged_open(
    struct gw_staged *t, uint32_t placement, uint16_t slot);
/* Parts of any size, several of a group if need be; sent in pieces, side by
 * side, with a bounded number of bytes under way. Conditions are about rows as
 * they were before the transaction. A row that an earlier call wrote may be
 * written again; in one call each row comes once. */
enum gw_staged_end gw_staged_prepare(
    struct gw_staged *t, const struct gw_transact_part *parts, uint32_t n);
/* Looks in the name of nobody, exactly; rows are as they were before the
 * transaction. It waits for younger ones that have prepared; an older one ends
 * it with GW_STAGED_AGAIN. GW_STAGED_FALSE: it was not fine. Gives nothing up.
 */
enum gw_staged_end gw_staged_look(
    struct gw_staged *t, const struct gw_staged_look *l);
/* The same for the reads of a serializable transaction, after its last part.
 * With snapshots they are read as of the stamp that the commit then gets. */
enum gw_staged_end gw_staged_validate(
    struct gw_staged *t, const struct gw_staged_look *l);
enum gw_staged_end gw_staged_commit(struct gw_staged *t);
/* Frees its keys. Waits for that, but not long. */
void gw_staged_abort(struct gw_staged *t);
/* After GW_STAGED_AGAIN: pauses, and then it may be opened again, as old as it
 * was. False: it is too late, and `err` says so. */
bool gw_staged_again(struct gw_staged *t);
/* Returns the outcome of the whole transaction, which has ended with `end`. */
enum gw_action gw_staged_action(
    const struct gw_staged *t, enum gw_staged_end end);

#endif
