/* Aggregates each branch of a UNION ALL by itself, so that the nodes, and the
 * ends of keys, serve it as they serve a query of that branch alone. */
#ifndef SQL_PLAN_UNION_GROUPS_H
#define SQL_PLAN_UNION_GROUPS_H

#include "sql/plan/tree.h"

/* Whether r is a UNION ALL whose branches only join, filter and compute. */
bool sql_may_group_branches(const struct sql_exec *x, const struct sql_rel *r);
/* Sets *out to a UNION ALL of the partial groups of q, or to NULL unless q
 * reads only such a relation, and its branches can compute them. */
struct err *sql_group_branches(struct sql_exec *x, const struct sql_query *q,
    const struct sql_query **out);
/* Plans that query, if there is one. */
struct err *sql_plan_union_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);

#endif
