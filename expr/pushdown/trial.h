/* Trial runs: a node evaluates the expressions of a suspect request in the
 * sandbox before it evaluates them itself. */
#ifndef EXPR_PUSHDOWN_TRIAL_H
#define EXPR_PUSHDOWN_TRIAL_H

#include "cluster/catalog.h"
#include "expr/expr.h"

/* Returns the functions that e calls, as a Bloom filter with one bit for each.
 * Comparisons and integer arithmetic are trusted and left out. e may be NULL.
 */
uint64_t ex_untrusted_calls(const struct expr *e);
/* The same for the expressions and the predicate of an index. */
uint64_t ex_index_untrusted_calls(const struct cl_index *x);
/* Whether the call is trusted or a cast, whatever its arguments call. */
bool ex_call_is_elementary(const struct expr *call);

struct ex_trials {
	struct arena *arena; /* for the failure */
	struct err *failure; /* a crash, or the sandbox's time limit */
	bool cleared;        /* the current row has passed in a batch */
};

/* While it is set, ex_eval begins with ex_trial_run. That blocks the thread. */
extern _Thread_local struct ex_trials *ex_trials;
struct err *ex_trial_run(const struct ex_ctx *ctx, const struct expr *e);

/* Adds e, over the row of ctx, to a batch. The expressions that follow a filter
 * are left out if it rejects its row. */
void ex_trial_add(struct buf *batch, const struct ex_ctx *ctx,
    const struct expr *e, bool is_filter);
/* Returns the failure, if any, in `a`. */
struct err *ex_trial_batch(struct arena *a, struct str batch);

#endif
