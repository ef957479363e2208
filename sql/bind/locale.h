/* What a collation does in a database. The default collation follows the
 * database's locale, and the others are the same everywhere. */
#ifndef SQL_BIND_LOCALE_H
#define SQL_BIND_LOCALE_H

#include "expr/expr.h"
#include "sql/sql.h"

const struct cl_locale *sql_locale(const struct sql_env *env);

/* Returns the ICU locale by which a collation orders text; empty for byte
 * order. It lives in `a` or in the catalog. */
struct str sql_order_locale(struct arena *a, const struct cl_catalog *c,
    uint32_t database, uint32_t collation);
enum cl_ctype sql_ctype(const struct sql_env *env, uint32_t collation);
/* Whether the order may have changed since the collation's version was
 * recorded. */
bool sql_order_is_outdated(
    struct arena *a, const struct sql_env *env, uint32_t collation);

/* Returns the collation of a value of that type. Unless another one applies,
 * that of type name is C. */
struct ex_collation sql_type_collation(
    const struct sql_env *env, uint32_t type, struct ex_collation derived);

/* Returns cl_index_column.order_locale for a column of index x, whose values
 * have this collation. */
struct str sql_index_order_locale(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_index *x,
    const struct cl_index_column *column, uint32_t collation);

/* 0A000 unless another database treats text as the session's does. A statement
 * has one default collation, for all its tables and their constraints. */
struct err *sql_check_same_locale(struct arena *a, const struct sql_env *env,
    const struct cl_database *other);

#endif
