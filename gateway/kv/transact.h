/* Commits a write set atomically, by the path that commit_path.h chooses. */
#ifndef GATEWAY_KV_TRANSACT_H
#define GATEWAY_KV_TRANSACT_H

#include "gateway/kv/propose.h"

struct gw_staged;
enum gw_staged_end {
	GW_STAGED_DONE,
	GW_STAGED_FALSE,  /* a condition was: `answer` and `part` */
	GW_STAGED_AGAIN,  /* an older transaction was in the way, or the group
			   * that decides has another leader: gw_staged_again */
	GW_STAGED_FAILED, /* nothing was done: `err` */
	GW_STAGED_LOST    /* of commit, nobody here knows: `err` */
};

/* Reads what it wants to know, while keys are locked, and says whether that is
 * fine. */
struct gw_staged_look {
	struct err *(*look)(void *arg, struct arena *a, bool *fine);
	void *arg;
};

/* What it does in one group; each group once. Conditions and writes should be
 * in the order of their keys, which comes cheaper in stages. */
struct gw_transact_part {
	uint32_t placement;
	uint16_t slot;
	struct cl_cond *conds;
	uint32_t n_conds;
	struct cl_write *writes;
	uint32_t n_writes;
};

struct gw_transact {
	/* By the caller. */
	const struct gw_transact_part *parts;
	uint32_t n_parts;
	/* These are prepared before the others, and then `look` says whether
	 * those may follow: for what is to be read while keys are locked. */
	const struct gw_transact_part *first;
	uint32_t n_first;
	struct gw_staged_look look;
	/* With all prepared, says whether it may be committed; .look NULL: it
	 * may. */
	struct gw_staged_look look_again;
	/* If set, opens and prepares the transaction in place of the above. */
	enum gw_staged_end (*slices)(void *arg, struct gw_staged *t);
	void *slices_arg;
	size_t looks_at; /* by all these, in bytes or what takes as long */
	cl_stamp age;    /* when its transaction began, or 0: now */
	bool last;       /* its transaction needs no row locks after it */
	/* What an unknown outcome is called: NULL = a statement's. */
	const char *unknown_sqlstate;

	enum gw_action outcome; /* GW_END_APPLIED .. GW_END_LOST */
	/* With GW_END_APPLIED, GW_END_FALSE: rows whose conditions were false,
	 * in the order of the parts; not always all, and none when only the
	 * kept result of an earlier send was told. */
	const struct cl_proposed *answer;
	struct err *err;                /* with the others */
	const struct cl_proposed *held; /* its own */
};

/* The age of a transaction that begins now. */
cl_stamp gw_transact_age(const struct gw_stmt *s);
/* In a fiber: carries it out to its end, as a new operation. After a cancel,
 * sends that left are still followed for a short while. */
void gw_transact_run(struct gw_stmt *s, struct arena *a, struct gw_transact *c);

#endif
