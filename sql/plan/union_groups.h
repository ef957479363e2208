/* Aggregates each branch of a UNION ALL by itself, so that the nodes, and the
 * ends of keys, serve it as they serve a query of that branch alone. */
#ifndef SQL_PLAN_UNION_GROUPS_H
#define SQL_PLAN_UNION_GROUPS_H

#include "sql/exec/exec_int.h"

/* Sets *out to a node of the partial groups of q, or to NULL unless q reads
 * only a UNION ALL whose branches can compute them. */
struct err *sql_plan_union_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);

#endif
