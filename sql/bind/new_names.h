/* Decides whether a built-in *yields*: an unqualified name then finds it only
 * after the whole search path, and not in the place of pg_catalog.
 *
 * A built-in of expr/new_names.def yields if the version of PostgreSQL that the
 * database shows lacks it. One that skaidb has added later also yields if it is
 * newer than the database's objects, or if only superusers' objects want its
 * name. The answer does not depend on the current role, or on a parameter that
 * an ordinary role can set. So a name has one meaning under one search path,
 * and a caller cannot change what another role's code finds. */
#ifndef SQL_BIND_NEW_NAMES_H
#define SQL_BIND_NEW_NAMES_H

#include "expr/new_names.h"
#include "sql/sql.h"

struct ex_op;

/* For a function or aggregate, which may belong to an extension. `types` are
 * those of the n arguments. With a type that is as new as the function, they
 * cannot come from an older program. */
bool sql_function_yields(const struct sql_env *env, struct str name,
    uint32_t id, const uint32_t *types, uint32_t n);
/* The same for a call that users' routines could take. Stored SQL keeps the
 * answer that it got when it was stored. */
bool sql_call_yields(struct arena *a, const struct sql_env *env,
    struct str name, uint32_t id, const uint32_t *types, uint32_t n);
bool sql_operator_yields(const struct sql_env *env, const struct ex_op *op);
/* For a built-in type or a system relation. */
bool sql_type_yields(const struct sql_env *env, struct str name);

/* A user's function or operator that an unqualified call could mean. */
struct sql_rival {
	struct str name;
	uint32_t schema, n;
	const uint32_t *declared, *given; /* the types of the n arguments */
};
/* Whether the call must ignore it, because a signature of PostgreSQL that
 * skaidb only implies would hide it or fit better. */
bool sql_loses_to_implied(const struct sql_env *env, const struct sql_rival *r);

/* Whether a superuser has asked for the rules of the level 9 release. */
bool sql_prefers_user_objects(const struct sql_env *env);

#endif
