/* Commits a write set atomically, by the paths that commit_path.h lists. */
#ifndef GATEWAY_KV_TRANSACT_H
#define GATEWAY_KV_TRANSACT_H

#include "cluster/attempt.h"
#include "gateway/kv/parts.h"
#include "gateway/kv/propose.h"

/* Reads what it wants to know, while keys are locked, and says whether that is
 * fine. */
struct gw_staged_look {
	struct err *(*look)(void *arg, struct arena *a, bool *fine);
	void *arg;
};

/* How often a commit waits for a locked row. */
enum gw_patience {
	GW_WAITS_ALWAYS,
	GW_WAITS_ONCE,
	GW_WAITS_NEVER,
	/* Always, except for a parent if it changes rows that exist. */
	GW_WAITS_NOT_FOR_PARENT
};

struct gw_transact {
	/* By the caller. */
	const struct gw_part *parts; /* one for each group */
	uint32_t n_parts;
	/* These are prepared before the others, and then `look` says whether
	 * those may follow: for what is to be read while keys are locked. */
	const struct gw_part *first;
	uint32_t n_first;
	struct gw_staged_look look;
	/* With all prepared, says whether it may be committed; .look NULL: it
	 * may. */
	struct gw_staged_look look_again;
	/* With a key: a precondition that can replace look_again. After its
	 * failure, `precheck` returns an error if the reads have changed. */
	struct cl_cond unchanged;
	struct err *(*precheck)(void *arg, struct arena *a);
	/* If set, leaves out the parts that key leases cover; false if none. */
	bool (*without_leased)(
	    void *arg, struct arena *a, struct gw_transact *out);
	/* If set, returns parts, first and look for one slice after another. */
	struct err *(*slice)(
	    void *arg, bool first, struct gw_transact *out, bool *more);
	/* If set, precedes a wait, and returns whether a precondition is false
	 * whatever the holder does. */
	bool (*is_doomed)(
	    void *arg, struct arena *a, const struct cl_proposed *held);
	void *arg;       /* of these four */
	size_t looks_at; /* by all these, in bytes or what takes as long */
	cl_stamp age;    /* when its transaction began, or 0: now */
	bool last;       /* its transaction needs no row locks after it */
	enum gw_patience patience;
	bool scattered; /* of a slice: each row may have a page of its own */
	/* What an unknown outcome is called: NULL = a statement's. */
	const char *unknown_sqlstate;

	enum gw_action outcome; /* GW_END_APPLIED .. GW_END_LOST */
	/* With GW_END_APPLIED, GW_END_FALSE: rows whose conditions were false,
	 * in the order of the parts; not always all, and none when only the
	 * kept result of an earlier send was told. */
	const struct cl_proposed *answer;
	struct err *err;                /* with the others, or from precheck */
	const struct cl_proposed *held; /* its own */
	bool gave_up; /* GW_END_FALSE because its patience has ended */
	struct cl_attempt attempt;
	/* By the caller, with `slice`: an attempt that has prepared the rows
	 * which the first pass over the slices leaves out; or NULL. */
	const struct gw_staged *begun;
	struct gw_early_watch *watches; /* by the caller (watch.h), or NULL */
};

/* The age of a transaction that begins now. */
cl_stamp gw_transact_age(const struct gw_stmt *s);
/* Moves a committing attempt to the state that c->outcome implies. */
void gw_transact_end_attempt(struct gw_transact *c);
/* In a fiber: carries it out to its end, as a new operation. After a cancel,
 * sends that left are still followed for a short while. */
void gw_transact_run(struct gw_stmt *s, struct arena *a, struct gw_transact *c);

#endif
