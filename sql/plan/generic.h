/* Expressions of a generic plan, whose parameters have no values. */
#ifndef SQL_PLAN_GENERIC_H
#define SQL_PLAN_GENERIC_H

#include "sql/plan/run.h"

/* Like sql_sample_slots, but one sample stands for all that is computed from
 * slots and constants. So folding draws no conclusion from a sample's value.
 * With `stable_per_row` it leaves the calls that ex_fold_invariant would. */
struct expr *sql_sample_unknowns(
    struct sql_exec *x, struct expr *e, bool stable_per_row);
/* Whether x explains calls of routines in a session that may run none. Those
 * calls are then sampled like slots. */
bool sql_calls_are_unknown(const struct sql_exec *x);

#endif
