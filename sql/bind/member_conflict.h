/* Keeps users' objects from taking the names of the members of extensions.
 *
 * Members are no catalog objects, so the catalog's own test for duplicate names
 * does not see them. */
#ifndef SQL_BIND_MEMBER_CONFLICT_H
#define SQL_BIND_MEMBER_CONFLICT_H

#include "sql/sql.h"

/* Returns 42723 or 42710 if the routine, operator or dictionary `o` duplicates
 * a member of an extension in its schema. Other kinds of object pass. Only a
 * routine needs `env`, which gives the session's compatibility level. */
struct err *sql_member_name_free(struct arena *a, const struct sql_env *env,
    const struct cl_catalog *c, const struct cl_object *o);
/* Returns such an error if an object of the schema, which may also be a type,
 * duplicates a member of an extension that is to be put there. */
struct err *sql_extension_fits(struct arena *a, const struct sql_env *env,
    const struct cl_catalog *c, struct str extension, uint32_t schema);

/* Whether the routine is such a duplicate. Earlier releases accepted them, so
 * one stands in for the member where sql_counts_as_own says so. */
bool sql_routine_replaces_member(
    const struct sql_env *env, const struct cl_routine *r);

#endif
