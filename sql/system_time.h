/* The argument of AS OF SYSTEM TIME. */
#ifndef SQL_SYSTEM_TIME_H
#define SQL_SYSTEM_TIME_H

#include "sql/sql.h"

struct sql_bind;

/* Binds it to an expression of type timestamptz, interval or text. */
struct err *sql_bind_system_time(
    struct sql_bind *b, const struct sql_expr *time, struct expr **out);
/* Evaluates p->as_of to a timestamptz, which may be infinite. An interval is
 * added to `now`, and any other value is *absolute. */
struct err *sql_system_time(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *p, const struct val *params, int64_t now,
    int64_t *out, bool *absolute);

#endif
