/* Name resolution for the members of extensions. A member is in the schema in
 * which the current database has installed its extension. */
#ifndef SQL_BIND_EXTENSION_H
#define SQL_BIND_EXTENSION_H

#include "expr/extension/extension.h"
#include "sql/sql.h"

/* Returns the extension that a function belongs to, or NULL. */
const struct ex_extension *sql_extension_of(const struct ex_func *f);
/* Returns the variant of x that a database uses; NULL if x is. */
const struct ex_extension *sql_extension_variant(const struct cl_catalog *c,
    uint32_t database, const struct ex_extension *x);
/* Returns the catalog object of the extension in the database, or NULL. */
const struct cl_object *sql_extension_installed(
    const struct sql_env *env, const struct ex_extension *x);
/* Whether the search path includes the schema of an installed extension. */
bool sql_extension_visible(
    const struct sql_env *env, const struct cl_object *extension);

/* The following functions take x == NULL for a built-in object. */

/* Returns the schema of the members of x, or 0 if it is not installed. */
uint32_t sql_member_schema(
    const struct sql_env *env, const struct ex_extension *x);
/* Returns 0 unless a name with this qualifier (NULL: none) finds the members of
 * x. Otherwise returns the rank of their schema: i + 2 for env->path[i], and 1
 * for an implicit pg_catalog. Stored SQL finds what it found when it was
 * stored.
 */
uint32_t sql_member_rank(const struct sql_env *env,
    const struct ex_extension *x, const char *qualifier);
/* Call this when a name has resolved to a member of x. It requires USAGE on a
 * schema that was named, and makes stored SQL depend on the extension. */
struct err *sql_member_use(struct arena *a, const struct sql_env *env,
    const struct ex_extension *x, const char *qualifier);
/* Returns the unquoted schema that the session must write before a member of x,
 * or NULL if it needs none. */
const char *sql_member_qualifier(
    struct arena *a, const struct sql_env *env, const struct ex_extension *x);

/* These resolve a call among the built-in functions or aggregates, and the
 * extensions that the qualifier admits. They do not call sql_member_use. */
struct err *sql_find_function(struct arena *a, const struct sql_env *env,
    const char *qualifier, const struct ex_call_form *form,
    const struct ex_func **out);
struct err *sql_find_agg(struct arena *a, const struct sql_env *env,
    const char *qualifier, const struct ex_call_form *form,
    const struct ex_agg **out);

/* Returns the installed extension that has the function or aggregate, or NULL.
 */
const struct cl_object *sql_member_extension(
    const struct sql_env *env, uint32_t function);
/* Requires EXECUTE for a call of a built-in function or aggregate. */
struct sql_bind;
struct err *sql_member_called(struct sql_bind *b, uint32_t function);
/* Constraints, defaults and similar expressions have no needs to check. So this
 * makes the evaluation of a call fail if the role lacks EXECUTE. */
void sql_member_deny(struct sql_bind *b, struct expr *call);

/* Returns the text of a regproc or regprocedure, or NULL unless the id is that
 * of a function or aggregate of an installed extension. */
const char *sql_member_routine_name(
    struct arena *a, const struct sql_env *env, uint32_t reg, uint32_t id);

/* Returns the type or array type that an extension has in a schema, or 0. */
uint32_t sql_extension_type_in(const struct cl_catalog *c, uint32_t database,
    uint32_t schema, struct str name);

/* Returns the type that a name meant when its SQL was stored, or 0. */
uint32_t sql_extension_type_noted(
    const struct sql_env *env, const struct sql_name *name);
/* Returns the schema of a type that is no catalog object, or 0 if its extension
 * is not installed. */
uint32_t sql_base_type_schema(const struct sql_env *env, uint32_t type);

/* The views and functions of pg_stat_statements are always in pg_catalog.
 * Returns whether the name is one of theirs in the extension's schema. */
bool sql_extension_aliases(
    const struct sql_env *env, const struct sql_name *name);

#endif
