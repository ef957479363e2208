/* Decides whether a user's object is found although pg_catalog comes first in
 * the path, and PostgreSQL has a built-in object of that name.
 *
 * Earlier releases lacked the built-ins of feature level 10, such as box and
 * uuidv7, and skaidb still lacks the *reserved* ones, such as line. Programs
 * may use these names for their own objects. But a role that means the built-in
 * must not run another role's code instead. */
#ifndef SQL_BIND_NEW_NAMES_H
#define SQL_BIND_NEW_NAMES_H

#include "expr/new_names.h"
#include "sql/sql.h"

/* Whether an object with this schema and owner is preferred. From the feature's
 * level on, the owner must already have the current role's privileges, own the
 * running routine, or have had the name before. The last does not bind
 * superusers. */
bool sql_keeps_name(const struct sql_env *env, uint32_t schema, uint32_t owner,
    struct str name);
/* The same for the type or relation o, which is named like the type `builtin`.
 */
bool sql_type_keeps_name(
    const struct sql_env *env, const struct cl_object *o, uint32_t builtin);
/* Whether the administrator has asked for the rules of the level 9 release. */
bool sql_prefers_user_objects(const struct sql_env *env);

/* A user's function or operator that an unqualified call could mean. */
struct sql_rival {
	struct str name;
	uint32_t schema, owner, n;
	const uint32_t *declared, *given; /* the types of the n arguments */
};
/* Whether the call must ignore it, because PostgreSQL would not prefer it to a
 * reserved built-in. */
bool sql_yields_to_reserved(
    const struct sql_env *env, const struct sql_rival *r);
/* The same for a type or relation that was found under this name. */
bool sql_object_yields(
    const struct sql_env *env, const struct cl_object *o, struct str name);

#endif
