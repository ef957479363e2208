/* Decides whether a user's object *precedes* a built-in of expr/new_names.def.
 * An unqualified name then finds the object although the search path has
 * pg_catalog first, and the built-in *yields*.
 *
 * A superuser's object always precedes. Another does if the version of
 * PostgreSQL that the database shows lacks the built-in, or if the database
 * lists the name. In a routine of an earlier release, it does if its owner also
 * owns the routine or had the name first, because tables store such results.
 *
 * The answer does not depend on other objects, on the current role, or on a
 * parameter that an ordinary role can set. So a text has one meaning under one
 * search path, and a caller cannot change what another role's code finds.
 * Only programs of 0.5.0 are exempt: see sql_counts_as_own. */
#ifndef SQL_BIND_NEW_NAMES_H
#define SQL_BIND_NEW_NAMES_H

#include "expr/new_names.h"
#include "sql/sql.h"

struct ex_op;

/* Whether this owner's objects precede under any contested name. Those of a
 * superuser do, and in a routine of an earlier release those of its owner. The
 * current role's do before the raise to level 12, and afterwards outside
 * routines at compatibility level 11. No role thereby runs code that it does
 * not trust. */
bool sql_counts_as_own(const struct sql_env *env, uint32_t owner);
/* Whether r precedes the built-in function or aggregate `id` of its name, which
 * may belong to an extension. `types` are those of the n arguments. With a type
 * that is as new as the function, they cannot come from an older program. */
bool sql_routine_precedes(const struct sql_env *env, const struct cl_routine *r,
    uint32_t id, const uint32_t *types, uint32_t n);
/* Whether a routine in the path does that has exactly these input types, or any
 * if `types` is NULL. */
bool sql_function_yields(const struct sql_env *env, struct str name,
    uint32_t id, const uint32_t *types, uint32_t n);
/* For a call that users' routines could take; `now` says whether one of them
 * precedes. Stored SQL keeps the answer that it got when it was stored. */
bool sql_call_yields(struct arena *a, const struct sql_env *env,
    struct str name, uint32_t id, const uint32_t *types, uint32_t n, bool now);
/* Whether `own` precedes the built-in operator with the same operands. */
bool sql_operator_precedes(const struct sql_env *env,
    const struct cl_operator *own, const struct ex_op *op);
/* For a built-in type or a system relation. */
bool sql_type_yields(const struct sql_env *env, struct str name);
/* Whether the name must ignore the schema's type, because that does not precede
 * the built-in one, which may yet yield to a later type in the path. */
bool sql_type_is_passed_over(
    const struct sql_env *env, uint32_t schema, struct str name);
/* Whether the path has the schema before pg_catalog. */
bool sql_precedes_catalog(const struct sql_env *env, uint32_t schema);

/* A user's function or operator that an unqualified call could mean. */
struct sql_rival {
	struct str name;
	uint32_t schema, owner, n;
	const uint32_t *declared, *given; /* the types of the n arguments */
};
/* Whether the call must ignore it, because a signature of PostgreSQL that
 * skaidb only implies would hide it or fit better. */
bool sql_loses_to_implied(const struct sql_env *env, const struct sql_rival *r);

/* Whether a superuser has asked for the rules of the level 9 release. */
bool sql_prefers_user_objects(const struct sql_env *env);

#endif
