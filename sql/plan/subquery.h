/* Choices about subqueries and WITH queries that are made for each execution.
 */
#ifndef SQL_PLAN_SUBQUERY_H
#define SQL_PLAN_SUBQUERY_H

#include "sql/plan/path.h"

/* Replaces *q by a copy in which IN and NOT IN conditions with large subqueries
 * are semi and anti joins, if it has such conditions. */
struct err *sql_join_large_lists(
    struct sql_exec *x, const struct sql_query **q);
/* Whether an equality of WHERE leaves q only a few rows. */
bool sql_selects_few(struct sql_exec *x, const struct sql_query *q);
/* Returns an inner join with the correlated subqueries of its join filter moved
 * to its result, where they are batched; any other path as it is. */
const struct sql_path *sql_postpone_subqueries(
    const struct sql_planning *p, const struct sql_path *j);
/* Plans a reference to a WITH query: as a subquery under these conditions, if
 * that costs less than its share of computing all rows. */
struct err *sql_cte_reference(const struct sql_planning *p,
    const struct sql_rel *r, const struct sql_conjs *conjs,
    struct sql_node **out);

/* ---- exec/exec_sub.c ---- */
/* As sql_run_ahead, for a conjunct of q and also under its ORs. */
struct expr *sql_run_arms_ahead(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);
/* For EXPLAIN, which lists no plan for a subquery that became a join. */
void sql_note_joined(struct sql_exec *x, const struct sql_sub *sub);
bool sql_is_joined(struct sql_exec *x, const struct sql_sub *sub);

#endif
