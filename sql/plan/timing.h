/* Decides which calls may run ahead of the rows that need them. Folding, key
 * ranges and batches all run calls early, which shows if a parameter changes in
 * between, or if the call is volatile. */
#ifndef SQL_PLAN_TIMING_H
#define SQL_PLAN_TIMING_H

#include "sql/sql.h"

struct sql_exec;
struct sql_node;
struct sql_query;

/* Whether a folded condition is false or NULL, so that its input need not run.
 */
bool sql_is_never_true(const struct expr *e);
/* Returns a folded conjunct of q with the values that may be computed before
 * the first row is read. */
struct expr *sql_compute_early(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);

/* ---- exec/exec.c ---- */
/* Whether sql_fold_condition leaves stable calls to sql_compute_early. */
bool sql_filters_vary(const struct sql_plan *p);
/* Folds e with the present values of the parameters. */
struct expr *sql_fold_now(struct sql_exec *x, struct expr *e);

/* ---- exec/exec_scan.c ---- */
/* Leaves to the caller the condition that the scan would test in the gateway,
 * which may be NULL. Returns false if the scan has to test it. */
bool sql_scan_take_filter(struct sql_node *n, struct expr **filter);

/* ---- exec/constraint/exec_reserve.c ---- */
/* Reads its child to the end, or up to a `limit` other than 0, before it
 * returns a row. */
struct sql_node *sql_buffer_node(
    struct sql_exec *x, struct sql_node *child, uint32_t width, uint64_t limit);

#endif
