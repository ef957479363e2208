/* Batched execution of correlated subqueries and LATERAL items.
 *
 * An operator reads some rows ahead and evaluates their subqueries in *trial
 * runs*. A trial run reads no table. It notes the rows that it needs, and ends
 * with the error "pending". The notes of all trials are served by one read for
 * each table, and the trials are repeated. A trial that completes leaves its
 * result in a memo, where the real evaluation finds it. Any other outcome is
 * discarded, so a batch never changes a result or raises an error about a row.
 * See doc/internals/subqueries.md. */
#ifndef SQL_EXEC_BATCH_PREFETCH_H
#define SQL_EXEC_BATCH_PREFETCH_H

#include "sql/exec/exec_int.h"
#include "sql/plan/traits.h"

#define SQL_PREFETCH_ROWS 1024u /* outer rows of one batch */

/* ---- prefetch.c ---- */
/* Evaluates the subqueries of row i in the run `trial`. */
typedef struct err *sql_trial_fn(void *arg, struct sql_exec *trial, uint32_t i);

/* The trials of one operator. */
struct sql_trials {
	struct sql_exec *x;
	sql_trial_fn *fn;
	void *arg;
	struct sql_prefetch *state; /* NULL at first */
};

/* Prepares the rows from `first` up to *until, which is above `first` and at
 * most `end`. Inside a trial run it may return "pending". */
struct err *sql_prefetch(
    struct sql_trials *t, uint32_t first, uint32_t end, uint32_t *until);
/* Lets a trial go on after "pending", so that it notes more of its needs: moves
 * that error to *pending, and returns any other. */
struct err *sql_defer_pending(
    const struct sql_exec *trial, struct err *e, struct err **pending);
/* Returns the error that leaves the row of a trial to the real evaluation. */
struct err *sql_trial_refuse(const struct sql_exec *trial);
/* Counts one generated row, and refuses a trial that generates too many. */
struct err *sql_trial_spend(const struct sql_exec *trial);
/* Whether e outlives the trial run, and so needs no copy. */
bool sql_trial_keeps(const struct sql_exec *trial, const struct err *e);

/* ---- trial_from.c ---- */
/* Take the place of sql_plan_base and sql_plan_groups in a trial run. LIMIT
 * reads `wanted` rows; 0: all. */
struct err *sql_trial_from(struct sql_exec *x, const struct sql_query *q,
    uint64_t wanted, struct sql_node **out);
struct err *sql_trial_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);

#endif
