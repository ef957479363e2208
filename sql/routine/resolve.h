/* The binder's side of calls of stored routines. */
#ifndef SQL_ROUTINE_RESOLVE_H
#define SQL_ROUTINE_RESOLVE_H

#include "sql/bind/value.h"
#include "sql/routine/call.h"

/* ---- resolve.c ---- */

/* A routine that can take the arguments of a call. */
struct sql_match {
	const struct cl_routine *routine; /* NULL: a built-in function */
	/* For each argument of the call, its index in routine->args and the
	 * type that is declared for it. */
	uint32_t *at, *declared;
	bool packs;     /* trailing arguments make up the VARIADIC array */
	bool ambiguous; /* another routine matches in the same way */
	uint32_t rank;  /* of its schema in the search path */
};

/* Finds the routine that the call e means. *out is NULL if there is none or a
 * built-in function fits better. For CALL, output arguments are passed too. */
struct err *sql_routine_resolve(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n, bool procedure,
    const struct sql_match **out);
/* "name(integer, b => text)", with the name as it was written. */
const char *sql_call_signature(struct arena *a, const struct sql_expr *e,
    struct expr *const *args, uint32_t n);
/* 42883 for the call e. `what` is "function" or "procedure". */
struct err *sql_no_routine(struct arena *a, const char *what,
    const struct sql_expr *e, struct expr *const *args, uint32_t n);

/* 42601 for a repeated name, or a positional argument after a named one. */
struct err *sql_check_argument_names(
    struct sql_bind *b, const struct sql_expr *e);

/* ---- call.c ---- */

/* Binds e if it calls a stored function; otherwise *out is NULL. */
sql_combine_fn sql_bind_routine_call;
/* Makes the EX_CALL of a match, without inlining it. */
struct err *sql_routine_call(struct sql_bind *b, const struct sql_match *m,
    struct expr **args, uint32_t n, int position, struct expr **out);
/* Inlines such a call, or else notes that the statement runs a routine. */
struct expr *sql_routine_planned(struct sql_bind *b, struct expr *call);
/* Lets ex_fold run the routines that a WHERE condition compares columns with,
 * so that their results can be keys. Other calls wait for their row, because a
 * condition may guard them against endless recursion. `depth` starts at 0. */
void sql_routines_in_condition(const struct expr *e, int depth);
/* Requires EXECUTE on r, and notes it in a recording environment. */
void sql_routine_use(struct sql_bind *b, const struct sql_name *written,
    const struct cl_routine *r);
/* Tells a call that returns `record` its column definition list. */
void sql_routine_set_shape(struct expr *call);

/* ---- stored.c of the binder ---- */

/* Notes the routine that a name means, if env is recording. */
void sql_stored_note_routine(const struct sql_env *env,
    const struct sql_name *n, const struct cl_routine *r);
/* A routine returns this type. If that is a row type, the text will not see
 * fields that are added later. */
void sql_stored_note_result(const struct sql_env *env, uint32_t type);

/* ---- body.c ---- */

/* The function whose body is being bound (sql_env.body). */
struct sql_body {
	const struct sql_callable *callable;
	const struct sql_body *up; /* the body that it is inlined into */
	uint32_t *budget;          /* how many more calls may be inlined */
	/* Only if the body becomes a subquery (inline_set.h): the call, and the
	 * boundary for those of its arguments that read columns. */
	const struct expr *call;
	struct sql_boundary *lateral;
};

/* A copy of env for binding the body of f. */
struct sql_env *sql_body_env(
    struct arena *a, const struct sql_env *env, const struct sql_body *body);
/* Returns a copy of the column reference e that is marked as a variable if it
 * may name an argument of the function, and else e. */
const struct sql_expr *sql_body_argument(
    struct sql_bind *b, const struct sql_expr *e);
/* Coerces e to a declared type; false if there is no assignment cast. */
bool sql_body_coerce(struct sql_bind *b, struct expr *e,
    const struct sql_declared *to, struct expr **out);

/* ---- inline.c ---- */

/* Returns the body of a simple SQL function in place of its call, or `call`. */
struct expr *sql_inline(struct sql_bind *b, struct expr *call);

/* ---- indirect.c ---- */

/* Whether a statement may run a routine that its own text does not call. */
bool sql_calls_indirectly(const struct sql_bind *b);

#endif
