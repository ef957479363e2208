/* A sequence of steps that may run SQL statements, such as the iterations of a
 * loop or the queued triggers of a statement. The session runs them, and may
 * undo and repeat some of them (doc/internals/speculation.md). */
#ifndef SQL_ROUTINE_STEPS_H
#define SQL_ROUTINE_STEPS_H

#include "base/err.h"

/* What the session has learned about the steps of one place. Zero at first. */
struct sql_pace {
	uint32_t statements; /* that a step runs */
	uint32_t batch;      /* steps to run together */
	uint32_t rest;       /* steps to run singly before the next batch */
	uint32_t penalty;    /* grows with each batch that fails */
	bool scouts;    /* the guesses of the first pass tend to be wrong */
	bool contended; /* the last batch has failed at its row locks */
	bool validates; /* it has had both row locks and reads without them */
	uint64_t seen;  /* optional steps: 1 + the nested statements so far */
};

struct sql_steps {
	/* Runs the next step, if any, and clears *more after the last one. */
	struct err *(*run)(void *arg, bool *more);
	/* Records in `a` the state that steps change outside the transaction.
	 * `restore` returns to that state, and may be called several times. */
	void (*save)(void *arg, struct arena *a);
	void (*restore)(void *arg);
	void *arg;
	uint64_t count; /* an upper bound; 0: unknown */
	struct sql_pace *pace;
	/* The steps only call non-volatile functions for the running statement,
	 * which will make these calls itself if they have not run. The session
	 * runs at most one batch, and none of them singly. */
	bool optional;
};

#endif
