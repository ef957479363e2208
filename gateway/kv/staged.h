/* Gateway-coordinated two-phase commit (doc/internals/commit.md), for write
 * sets of any size, and for those that need reads while their keys are locked.
 * It runs in the statement's fiber. */
#ifndef GATEWAY_KV_STAGED_H
#define GATEWAY_KV_STAGED_H

#include "gateway/kv/propose.h"
#include "gateway/kv/transact.h"

enum gw_staged_end {
	GW_STAGED_DONE,
	GW_STAGED_FALSE,  /* a condition was: `answer` and `part` */
	GW_STAGED_AGAIN,  /* an older transaction was in the way, or the group
			   * that decides has another leader: retry */
	GW_STAGED_FAILED, /* nothing was done: `err` */
	GW_STAGED_LOST    /* of commit, nobody here knows: `err` */
};

struct gw_staged {
	/* By the caller, the rest zeroed. */
	struct gw_stmt *stmt;
	struct cl_attempt *attempt;
	struct arena *arena; /* for what it keeps, and tells */
	cl_stamp age;        /* 0: it begins now */
	size_t bytes; /* that it will write or look at: it may take longer */
	const char *unknown_sqlstate; /* as gw_transact's */

	/* How a step ended. */
	const struct cl_proposed *answer; /* rows of the false conditions, or
					   * none if they are not known */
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
	bool pushable;      /* until it is sealed (storage/txn/push.h) */
	bool scattered;     /* as of the present slice */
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
 * written again; in one call each row comes once. Aborts if it fails. */
enum gw_staged_end gw_staged_prepare(
    struct gw_staged *t, const struct gw_part *parts, uint32_t n);
/* Looks in the name of nobody, exactly; rows are as they were before the
 * transaction. It waits for younger ones that have prepared; an older one ends
 * it with GW_STAGED_AGAIN. GW_STAGED_FALSE: it was not fine. Gives nothing up.
 */
enum gw_staged_end gw_staged_look(
    struct gw_staged *t, const struct gw_staged_look *l);

/* Frees the attempt's keys, and waits briefly for that. */
void gw_staged_abort(struct gw_staged *t);

/* Runs all steps for the write set, with retries, and sets its outcome. */
void gw_staged_run(struct gw_stmt *s, struct arena *a, struct gw_transact *c);

#endif
