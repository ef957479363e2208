/* How the rows that a statement locks without ORDER BY get an order. */
#ifndef SQL_PLAN_LOCK_INPUT_H
#define SQL_PLAN_LOCK_INPUT_H

#include <stdbool.h>

struct sql_exec;
struct sql_query;

/* Whether q's rows arrive as the shards answer, and the statement cannot notice
 * that it reads them all before it locks one. */
bool sql_may_sort_for_locks(struct sql_exec *x, const struct sql_query *q);
/* Whether q's rows cannot be sorted before they are locked. If they arrived as
 * the shards answer, two runs of one statement could deadlock. */
bool sql_locks_in_scan_order(struct sql_exec *x, const struct sql_query *q);

#endif
