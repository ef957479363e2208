/* What a part of a bound statement does and depends on, and so whether it may
 * be evaluated ahead of its rows, as in a trial run (exec/batch/prefetch.h). */
#ifndef SQL_PLAN_TRAITS_H
#define SQL_PLAN_TRAITS_H

#include "sql/plan/run.h"

enum sql_trait {
	SQL_HAS_EFFECTS = 1, /* it locks, writes or calls a volatile function */
	SQL_CALLS_ROUTINE = 2,
	SQL_READS_TABLE = 4,
	SQL_RECURSES = 8
};
/* Each returns a set of sql_trait. The input is all but the select list;
 * sql_where_traits covers FROM and WHERE. */
unsigned sql_expr_traits(struct sql_exec *x, const struct expr *e);
unsigned sql_input_traits(struct sql_exec *x, const struct sql_query *q);
unsigned sql_where_traits(struct sql_exec *x, const struct sql_query *q);
unsigned sql_query_traits(struct sql_exec *x, const struct sql_query *q);
/* Whether something with these traits may run in a trial, and gains by it. */
bool sql_suits_trial(unsigned traits);

/* Whether it reads a value that no run around x has fixed. e may be NULL. */
bool sql_expr_varies(struct sql_exec *x, const struct expr *e);
bool sql_tree_varies(struct sql_exec *x, const struct sql_join_node *j);
bool sql_grouping_varies(struct sql_exec *x, const struct sql_query *q);

/* Whether computing the rows below q's select list may call a volatile
 * function, which could notice that they are read ahead. */
bool sql_input_is_volatile(const struct sql_query *q);
/* Whether no parameter that the statement reads can change while it runs. */
bool sql_settings_stay(const struct sql_exec *x);
/* Whether the statement may evaluate subqueries ahead of their rows. */
bool sql_may_run_ahead(const struct sql_exec *x);
/* Whether it also may batch them. */
bool sql_may_prefetch(const struct sql_exec *x);
/* As sql_may_prefetch, but parameters may change if q reads none. */
bool sql_may_prefetch_query(
    const struct sql_exec *x, const struct sql_query *q);

#endif
