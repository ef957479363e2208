/* Columns that are GENERATED ALWAYS, and so take no value from a statement. */
#ifndef SQL_BIND_MODIFY_ALWAYS_H
#define SQL_BIND_MODIFY_ALWAYS_H

#include "sql/sql.h"

/* Whether the catalogs show c as an identity that is GENERATED ALWAYS. Under
 * version 17 a partition's column can be one through an ancestor. */
bool sql_is_always(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c);

/* These return 428C9 if c cannot take a value from an UPDATE, from an INSERT,
 * or from the default of a view that an INSERT names. */
struct err *sql_may_set(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c);
struct err *sql_may_insert(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *c,
    enum sql_overriding overriding);
struct err *sql_may_take_view_default(struct arena *a,
    const struct sql_env *env, const struct cl_table *t,
    const struct cl_column *c, enum sql_overriding overriding);

#endif
