/* Removes the left joins that cannot affect the result of a query. */
#ifndef SQL_REWRITE_JOIN_REMOVAL_H
#define SQL_REWRITE_JOIN_REMOVAL_H

#include "sql/bind/bind_int.h"

/* Whether no two rows of r have equal, non-NULL values of these expressions.
 * If c is NULL, unique indexes do not count. */
bool sql_is_unique_on(const struct cl_catalog *c, const struct sql_rel *r,
    struct expr *const *es, uint32_t n);
/* Removes one left join whose right side has at most one match for each row,
 * and is read only by the join's condition. `uses` has the number of references
 * to each position of the base row. Returns false if there is no such join. */
bool sql_remove_join(
    struct sql_bind *b, struct sql_query *q, const uint32_t *uses);

#endif
