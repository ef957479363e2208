/* Choices about subqueries and WITH queries that are made for each execution.
 */
#ifndef SQL_PLAN_SUBQUERY_H
#define SQL_PLAN_SUBQUERY_H

#include "sql/plan/path.h"

/* Replaces *q by a copy in which IN and NOT IN conditions with large subqueries
 * are semi and anti joins, and large WITH queries are inlined, if it has any.
 */
struct err *sql_unnest_large(struct sql_exec *x, const struct sql_query **q);
/* Whether the statement may start this run, or one around it, many times. */
bool sql_is_repeated(const struct sql_exec *x);
bool sql_may_read_open_table(const struct sql_query *q);
/* Whether the subquery is a conjunct of WHERE that no outer join keeps from the
 * scan of r. */
bool sql_filters_scan(const struct sql_query *q, const struct sql_rel *r,
    const struct sql_sub *sub);
/* Whether an equality of WHERE leaves q only a few rows. */
bool sql_selects_few(struct sql_exec *x, const struct sql_query *q);
/* Returns an inner join with the correlated subqueries of its join filter moved
 * to its result, where they are batched; any other path as it is. */
const struct sql_path *sql_postpone_subqueries(
    const struct sql_planning *p, const struct sql_path *j);
/* Whether an uncorrelated IN subquery probably returns each value many times.
 */
bool sql_list_repeats(struct sql_exec *x, const struct sql_sub *sub);

#endif
