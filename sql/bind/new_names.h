/* Keeps the meaning of users' objects whose names the built-ins of
 * feature level 10 have taken, such as a table box or a function uuidv7.
 * Such an object is preferred although pg_catalog comes first in the path. */
#ifndef SQL_BIND_NEW_NAMES_H
#define SQL_BIND_NEW_NAMES_H

#include "expr/new_names.h"
#include "sql/sql.h"

/* Whether an object with this schema and owner is preferred. From the feature's
 * level on, the owner must have had the name before, or already have the
 * current role's privileges. */
bool sql_keeps_name(const struct sql_env *env, uint32_t schema, uint32_t owner,
    struct str name);
/* The same for the type or relation o, which is named like the type `builtin`.
 */
bool sql_type_keeps_name(
    const struct sql_env *env, const struct cl_object *o, uint32_t builtin);

#endif
