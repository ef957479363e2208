/* Decides which calls may run ahead of the rows that need them. Folding, key
 * ranges and batches all run calls early, which shows if a parameter changes in
 * between, or if the call is volatile. */
#ifndef SQL_PLAN_TIMING_H
#define SQL_PLAN_TIMING_H

#include "sql/sql.h"

struct sql_exec;
struct sql_query;

/* Whether a folded condition is false or NULL, so that its input need not run.
 */
bool sql_is_never_true(const struct expr *e);
/* Whether a call in the statement may depend on a parameter. */
bool sql_reads_settings(const struct sql_plan *p);
/* Whether a change and a reader of its RETURNING rows may use one sequence. */
bool sql_parts_share_sequence(struct arena *a, const struct sql_plan *p);
/* Returns the form of a query whose reader runs other statements between its
 * rows. It refers to pr. */
const struct sql_prepared *sql_with_pauses(
    struct arena *a, const struct sql_prepared *pr);
/* Returns a folded conjunct of q with the values that may be computed before
 * the first row is read. */
struct expr *sql_compute_early(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);

/* ---- exec/exec.c ---- */
/* Whether sql_fold_condition leaves stable calls to sql_compute_early. */
bool sql_filters_vary(const struct sql_plan *p);
/* Folds e with the present values of the parameters. */
struct expr *sql_fold_now(struct sql_exec *x, struct expr *e);

#endif
