/* Verifies the predictions of sql/routine/effects.h. Before a routine does
 * something that its calling statement could observe, the session asks whether
 * that statement has taken a shortcut which rules it out. */
#ifndef SQL_EXEC_PREDICTION_H
#define SQL_EXEC_PREDICTION_H

#include "sql/sql.h"

struct sql_exec;

/* What a routine is about to do. */
struct sql_routine_step {
	unsigned
	    effects; /* a set of sql_effect; SQL_TOUCHES_TARGET is a write */
	const struct sql_need *relations; /* that it reads or writes */
};

/* Makes x, whose statement has these needs, the run of its table source. */
void sql_prediction_watch(struct sql_exec *x, const struct sql_need *needs);
/* Whether x still gives the right result after the step. `trigger` is the call
 * by x that has led to the step, or NULL for a call in an expression. A COPY
 * that is at its first row goes stepwise instead of failing. */
bool sql_prediction_holds(const struct sql_exec *x,
    const struct sql_trigger_data *trigger,
    const struct sql_routine_step *step);
/* Whether x may have written rows later or earlier than this call expects. */
bool sql_run_batches(
    const struct sql_exec *x, const struct sql_trigger_data *trigger);
/* Whether x is a COPY that can write its batch between two attempts of a call,
 * which yields. It then relies on no prediction. Both are in sql/alone.c. */
bool sql_copy_can_go_stepwise(const struct sql_exec *x);
struct err *sql_copy_go_stepwise(const struct sql_exec *x);
/* Whether pr is a small INSERT that may run with predicted sequence values, and
 * again if they are wrong; in sql/exec/modify/draw_ahead.c. */
bool sql_may_assume_draw(
    const struct cl_catalog *c, const struct sql_prepared *pr);
/* Returns the form of pr that allows its routines every effect. It refers to
 * pr, and must run with sql_env.no_predictions. */
const struct sql_prepared *sql_without_predictions(
    struct arena *a, const struct sql_prepared *pr);

#endif
