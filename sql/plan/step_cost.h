/* The estimates that EXPLAIN shows for the steps above FROM and WHERE. Each
 * function fills in a node from its child and returns it. Only EXPLAIN pays. */
#ifndef SQL_PLAN_STEP_COST_H
#define SQL_PLAN_STEP_COST_H

#include "sql/exec/exec_int.h"

/* `top` is as for sql_sort_node. A node that `streams` has presorted input. */
struct sql_node *sql_cost_sort(struct sql_node *n, uint64_t top, bool streams);
/* A node that returns one row for each value of `count` expressions over the
 * base row of q. NULL stands for an expression without statistics. */
struct sql_node *sql_cost_groups(struct sql_node *n, const struct sql_query *q,
    struct expr *const *es, uint32_t count, bool streams);
struct ex_program;
/* A node that returns the partial aggregates of a program. */
struct sql_node *sql_cost_partial(
    struct sql_node *n, const struct sql_query *q, const struct ex_program *p);
/* Deducts the sending of rows from a scan whose rows go to a program. */
void sql_cost_unsent(struct sql_node *scan);
struct sql_node *sql_cost_window(struct sql_node *n);
struct sql_node *sql_cost_limit(
    struct sql_node *n, uint64_t skip, uint64_t count);

#endif
