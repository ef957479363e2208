/* The estimates that EXPLAIN prints. */
#ifndef SQL_EXPLAIN_EXPLAIN_COST_H
#define SQL_EXPLAIN_EXPLAIN_COST_H

#include "sql/exec/exec_int.h"

/* Gives an estimate to each node of a plan that the planner did not price,
 * because it had no alternative. The estimate follows from the children's. */
struct err *sql_explain_estimate(struct arena *a, struct sql_node *plan);
/* Returns the estimate of n with whole rows, and with costs of the magnitude
 * that PostgreSQL's have. */
struct sql_node_estimate sql_explain_costs(const struct sql_node *n);

#endif
