/* The hooks through which expressions reach the session's stored routines
 * (ex_env.routines). */
#ifndef EXPR_ROUTINES_H
#define EXPR_ROUTINES_H

#include "expr/func.h"

struct cl_routine;
struct ex_role_switch;

/* How a session changes its role for stored code (sql/constraint/author.h). */
struct ex_authors {
	/* The role that is to run the code of a table with this owner. For 0,
	 * and inside a routine, that is the current role. */
	uint32_t (*role_for)(void *arg, uint32_t owner);
	struct ex_role_switch *(*enter)(
	    void *arg, struct arena *a, uint32_t role);
	void (*leave)(void *arg, struct ex_role_switch *entered);
	struct str (*user)(void *arg); /* the name of the current role */
};

struct ex_routines {
	/* These two run a routine. Both get one value for each input argument,
	 * in declared order: defaults are filled in, a VARIADIC argument is one
	 * array, and domains have been checked. set->next writes one value for
	 * each of func.columns if there are several, else a single one. Both
	 * are NULL in a session that may run no routine. */
	struct err *(*call)(const struct ex_ctx *ctx, const struct val *args,
	    uint32_t n, struct val *out);
	const struct ex_set *set;
	/* Precedes a call of a volatile built-in function, or a read of a
	 * virtual table, which has no properties. A routine that runs
	 * speculatively returns an error to prevent it. May be NULL. */
	struct err *(*admit)(void *arg, struct arena *a, unsigned properties);
	const struct ex_authors *authors; /* may be NULL */
	/* The version of PostgreSQL whose rules the innermost running routine,
	 * or else the session, follows (sql/bind/version.h). May be NULL. */
	uint32_t (*version)(const struct ex_routines *self, void *arg);
	/* The innermost running routine, or NULL. May be NULL. */
	const struct cl_routine *(*running)(
	    const struct ex_routines *self, void *arg);
	/* A table's code runs as its owner, as in a subscription. */
	bool as_owners;
};

static inline uint32_t
ex_rules_version(const struct ex_env *env)
{
	return env && env->routines && env->routines->version
		   ? env->routines->version(env->routines, env->arg)
		   : 15;
}

static inline struct err *
ex_admit(const struct ex_env *env, struct arena *a, unsigned properties)
{
	return env && env->routines && env->routines->admit
		   ? env->routines->admit(env->arg, a, properties)
		   : NULL;
}

/* Calls ex_admit if f is a volatile built-in function. */
struct err *ex_admit_call(const struct ex_ctx *ctx, const struct ex_func *f);

#endif
