/* What the joins and conditions of a query imply for one of its relations. */
#ifndef SQL_PLAN_JOIN_FACTS_H
#define SQL_PLAN_JOIN_FACTS_H

#include "sql/plan/path.h"

/* Lists the equalities of two columns that hold in every row of the part. */
struct sql_conjs sql_equated_columns(
    const struct sql_planning *p, const struct sql_part *part);
/* Returns e, or a column that equals it, if that reads only `rel`; else NULL.
 */
struct expr *sql_equated_in(const struct sql_planning *p,
    const struct sql_conjs *equalities, struct expr *e, uint64_t rel);

/* How many joined rows each row of a relation has, if it passes the conditions
 * on that relation alone. */
enum sql_fanout { SQL_FANOUT_ANY, SQL_FANOUT_SOME, SQL_FANOUT_ONE };
enum sql_fanout sql_fanout_of(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_rel *r);

#endif
