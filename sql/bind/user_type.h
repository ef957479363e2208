/* Types that users define, and the row types of tables and views: from names to
 * OIDs (expr/user_type.h), and from OIDs to catalog objects. */
#ifndef SQL_BIND_USER_TYPE_H
#define SQL_BIND_USER_TYPE_H

#include "sql/sql.h"

/* The OID of a type object, or of the row type of a table or view. */
uint32_t sql_type_oid(const struct cl_object *o);
/* The type, table or view that defines the type or the elements of the array
 * type; NULL for a built-in type and for one that is gone. */
const struct cl_object *sql_type_object(
    const struct cl_catalog *c, uint32_t oid);
/* What values of the type are: a domain is resolved to its base type.  The
 * result's `type` is 0 for a user type that is gone or has no values. */
struct sql_declared sql_type_declared(const struct cl_catalog *c, uint32_t oid);
/* The type that has this name in a schema; 0: none. */
uint32_t sql_type_in_schema(
    const struct cl_catalog *c, uint32_t schema, struct str name);
/* Whether the name means a built-in base type, which a user's type hides only
 * from a schema that is searched before pg_catalog, or by new_names.h. */
bool sql_means_builtin_type(
    const struct sql_env *env, const struct sql_name *n);
/* The OID of the user type that a name means, which may be that of an array
 * type (_name); 0: none.  3F000 for an unknown schema. */
struct err *sql_user_type_find(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, uint32_t *oid);

/* Returns the OID of a type that `o` brings along, or 0 if it has none. */
uint32_t sql_derived_type(
    const struct cl_object *o, enum cl_derived_type which);

/* The name of a type or relation for messages: quoted as needed, and qualified
 * unless the search path finds it.  env may be NULL. */
const char *sql_object_name(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, const struct cl_object *o);
/* The name of a user type by OID, such as "mood[]"; NULL if it is gone. */
const char *sql_user_type_name(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, uint32_t oid);

/* Answers the `describe` hook; what it returns is copied into `a`. */
bool sql_user_type_describe(struct arena *a, const struct sql_env *env,
    uint32_t oid, struct ex_user_type *out);

#endif
