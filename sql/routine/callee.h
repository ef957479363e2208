/* The functions that operators and casts call. */
#ifndef SQL_ROUTINE_CALLEE_H
#define SQL_ROUTINE_CALLEE_H

#include "sql/ast/ast_routine.h"
#include "sql/bind/value.h"

/* What CREATE OPERATOR and CREATE CAST check of a function. */
struct sql_callee {
	struct cl_callee id;
	uint32_t args[CL_ROUTINE_ARGS_MAX], n_args, result;
	bool returns_set;
};

struct err *sql_callee_find(struct arena *a, const struct sql_env *env,
    const struct sql_signature *sig, struct sql_callee *out);
/* Makes a call with as many of the n arguments as the function takes. */
struct err *sql_callee_call(struct sql_bind *b, const struct cl_callee *f,
    struct expr **args, uint32_t n, int position, struct expr **out);
/* Must follow sql_callee_call. Inlines the call if that is allowed and
 * possible, and otherwise notes that the statement runs a routine. */
struct expr *sql_callee_planned(
    struct sql_bind *b, struct expr *call, bool may_inline);

/* In call.c: if the role lacks EXECUTE, makes the call fail when it runs and
 * returns true. */
bool sql_routine_deny(const struct sql_env *env, struct expr *call);
/* In signature.c: as sql_routine_find, but returns a built-in function. */
struct err *sql_function_find(struct arena *a, const struct sql_env *env,
    const struct sql_signature *sig, const struct cl_routine **stored,
    const struct ex_func **built_in);
/* In bind/stored.c: notes an operator or a cast, if env is recording. */
void sql_stored_note_use(const struct sql_env *env, enum cl_kind kind,
    uint32_t id, struct sql_op written);

#endif
