/* What a collation does in a database. The default collation follows the
 * database's locale, and the others are the same everywhere. */
#ifndef SQL_BIND_LOCALE_H
#define SQL_BIND_LOCALE_H

#include "expr/expr.h"
#include "sql/sql.h"

const struct cl_locale *sql_locale(const struct sql_env *env);
/* Returns sql_env.locale_of for the objects of a schema. */
uint32_t sql_locale_of(const struct cl_catalog *c, uint32_t schema);

/* Returns the name of a collation's order (cluster/locale.h); empty for byte
 * order. It lives in `a` or in the catalog. */
struct str sql_order_locale(
    struct arena *a, const struct sql_env *env, uint32_t collation);
enum cl_ctype sql_ctype(const struct sql_env *env, uint32_t collation);
/* Such a collation has CL_CTYPE_ICU, but its own words and classes. */
bool sql_is_unicode_fast(const struct sql_env *env, uint32_t collation);
/* Whether the order may have changed since the collation's version was
 * recorded. */
bool sql_order_is_outdated(
    struct arena *a, const struct sql_env *env, uint32_t collation);

/* Returns the collation of a value of that type. Unless another one applies,
 * that of type name is C. */
struct ex_collation sql_type_collation(
    const struct sql_env *env, uint32_t type, struct ex_collation derived);

/* Where only a number is kept: the default collation, in place of that of a
 * domain or of type name. It is never stored. */
#define SQL_FORCED_DEFAULT UINT32_MAX

/* Whether it is name or name[]. */
bool sql_is_name_type(uint32_t type);

/* Convert to and from such a number. */
uint32_t sql_collation_pack(uint32_t type, struct ex_collation c);
struct ex_collation sql_collation_unpack(uint32_t number);
/* These two accept NULL. */
struct ex_collation sql_column_collation(const struct cl_column *c);
uint32_t sql_column_packed_collation(const struct cl_column *c);
/* Gives a new column the collation of output i of its query. */
void sql_column_collate_like(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *query, uint32_t i, struct cl_column *c);
/* Whether a name that has derived the default collation keeps it. Under the
 * locale C the binder does not tell that collation from "C". */
bool sql_names_keep_default(struct arena *a, const struct sql_env *env);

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
