/* What DDL learns from binding a stored definition of any kind, and how it
 * carries one over to a changed table. No privileges are needed, and no routine
 * runs. Functions that change a definition need its object to be a result of
 * cl_object_copy. */
#ifndef SQL_DEFINE_DEFINITION_H
#define SQL_DEFINE_DEFINITION_H

#include "cluster/definition.h"
#include "sql/bind/column_use.h"

/* Whether the error comes from the definition, and not from a cancel or a lack
 * of resources. */
bool sql_definition_is_invalid(const struct err *e);
/* Binds the definition, and returns only the error. */
struct err *sql_definition_check(
    struct arena *a, const struct sql_env *env, const struct cl_definition *d);

/* How the definition uses each column or field of `of`, by position: SQL_USE_*
 * bits. If it cannot be bound, as with env->ex NULL, it uses each that it may.
 */
const uint8_t *sql_definition_uses(struct arena *a, const struct sql_env *env,
    const struct cl_definition *d, const struct cl_object *of);

/* Whether two expressions over `t` mean the same. Their texts do not show that,
 * because each has the names of its own time. */
bool sql_same_definition(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *x,
    const struct cl_stored_sql *y);

/* Adds what a release before CL_FEATURE_BOUND_DEFINITIONS did not record, by
 * the present meaning of the names. An error leaves the definition unchanged.
 */
struct err *sql_definition_convert(
    struct arena *a, const struct sql_env *env, const struct cl_definition *d);

/* Gives the expressions of `o` over its table the names that the table and its
 * columns have in `to`. Invalid ones stay as they are. */
struct err *sql_definitions_rename(struct arena *a, const struct sql_env *env,
    struct cl_object *o, const struct cl_table *to, bool *changed);

/* Prepares the checks of a table, or the expressions of an index or statistics
 * object, for the column types of `to`: constants and implicit casts keep the
 * types that they have over `from`. An expression stays as it is if that does
 * not fit, so that its literals take the new types. */
struct err *sql_definitions_retype(struct arena *a, const struct sql_env *env,
    struct cl_object *o, const struct cl_table *from,
    const struct cl_table *to);

#endif
