/* Keeps EXPLAIN from revealing data that the current role cannot read.
 *
 * A plan depends on data: nested runs are planned with the values of rows, and
 * estimates come from sampled values. So if a policy or a view hides data that
 * a statement reads, EXPLAIN shows a *concealed* plan. That plan is made
 * without those values and never runs. With ANALYZE, the ordinary plan runs
 * beside it. */
#ifndef SQL_PLAN_CONCEAL_H
#define SQL_PLAN_CONCEAL_H

#include "sql/plan/tree.h"

/* Whether a statement with these needs reads data that env->role cannot. */
bool sql_reads_hidden_data(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs);
/* Makes a new run produce a concealed plan. */
void sql_conceal(struct sql_exec *x);

/* The following functions are for such a run. */

/* Returns the statistics `s` of t, without any values if the role cannot read
 * all of t. */
const struct sql_statistics *sql_conceal_statistics(struct sql_exec *x,
    const struct cl_table *t, const struct sql_statistics *s);
/* Returns e with samples in place of the stable routines that folding would
 * run. A policy or view may call routines that the role cannot name. With
 * `stable_per_row` folding is that of ex_fold_invariant. */
struct expr *sql_conceal_calls(
    struct sql_exec *x, struct expr *e, bool stable_per_row);

#endif
