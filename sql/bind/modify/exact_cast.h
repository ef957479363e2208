/* A column of an open time-series table gets its type from its first value, so
 * no user has agreed to the rounding of later ones. */
#ifndef SQL_BIND_MODIFY_EXACT_CAST_H
#define SQL_BIND_MODIFY_EXACT_CAST_H

#include "sql/bind/bind_int.h"

/* Returns e, for assignment to that column of t, which has or gets `type`. The
 * result fails with 22000 for a value that the cast would change. */
struct expr *sql_require_exact_cast(struct sql_bind *b,
    const struct cl_table *t, struct str column, uint32_t type, struct expr *e);

#endif
