/* The first rows of each group, for batches of correlated subqueries. */
#ifndef SQL_PLAN_FIRST_ROWS_H
#define SQL_PLAN_FIRST_ROWS_H

#include "sql/plan/tree.h"

/* Plans q so that it returns only the first k > 0 rows of each value of its
 * first n_group sort keys. q has no LIMIT, OFFSET or DISTINCT ON. */
struct err *sql_plan_first_rows(struct sql_exec *x, const struct sql_query *q,
    uint32_t n_group, uint64_t k, struct sql_plan_node **out);

#endif
