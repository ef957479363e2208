/* Calls of stored routines: what the binder makes of them, and how they reach
 * the gateway that runs them. */
#ifndef SQL_ROUTINE_CALL_H
#define SQL_ROUTINE_CALL_H

#include "expr/fold.h"
#include "expr/func.h"
#include "expr/routines.h"
#include "sql/sql.h"

/* Results that a running statement has computed ahead of their rows. `find`
 * returns false if it has none for this call. */
struct sql_call_results {
	bool (*find)(const struct sql_call_results *results,
	    const struct ex_ctx *ctx, const struct val *args, uint32_t n,
	    struct val *out);
};

/* A routine as one call sees it, with polymorphic types resolved. It lives in
 * the arena of the prepared statement. */
struct sql_callable {
	/* What the expression calls. `ret` is result.type. `columns` are the
	 * output arguments, if there are several. The evaluator handles STRICT.
	 */
	struct ex_func func;
	/* The arguments' common collation, which the body's variables take. */
	uint32_t collation;
	uint32_t element_domain; /* what anyelement stands for, or 0 */
	const struct cl_routine *routine;
	/* The type of each of routine->args, outputs included. */
	const struct sql_declared *args;
	struct sql_declared result;
	/* The fields of a result of type `record`, from the output arguments or
	 * the column definition list; NULL if they are not known. */
	const struct ex_shape *shape;
	bool in_select_list; /* its set may be computed row by row */
	const struct sql_call_results **results; /* *results may be NULL */
};

/* The routine that ctx->call calls. */
static inline const struct sql_callable *
sql_callable_of(const struct expr *call)
{
	return (const void *)ex_unfolded_func(call->u.func);
}

/* Describes a routine without polymorphic arguments, such as a trigger
 * function. A polymorphic type is left as declared. */
struct sql_callable *sql_callable_plain(
    struct arena *a, const struct sql_env *env, const struct cl_routine *r);

/* ---- CALL ---- */

struct sql_bind;

/* Binds the SQL_E_CALL of a CALL statement. *out is an EX_CALL of a
 * sql_callable whose args are the input arguments. Requires EXECUTE through
 * b->needs. */
struct err *sql_bind_procedure(
    struct sql_bind *b, const struct sql_expr *e, struct expr **out);

/* ---- bodies in SQL ---- */

/* Parses the body of a LANGUAGE sql function or procedure. `RETURN x` becomes
 * `SELECT x`. */
struct err *sql_body_parse(struct arena *a, const struct cl_routine *r,
    struct sql_stmt **stmts, size_t *n);
/* Prepares statement i of the n. Its parameters are the input arguments, by
 * name or as $n. The columns of the last statement are checked against the
 * result type (42P13) and coerced to it, unless that is void. With n = 0 it
 * only checks that the routine returns void, and *out is NULL. A standard body
 * is bound by its references unless env is recording (bind/stored.h). */
struct err *sql_body_prepare(struct arena *a, const struct sql_env *env,
    const struct sql_callable *f, const struct sql_stmt *stmts, size_t i,
    size_t n, struct sql_prepared **out);
/* Makes the routine's result, one value, of a row of its last statement. */
struct err *sql_body_result(struct arena *a, const struct sql_callable *f,
    const struct sql_prepared *last, const struct val *row, struct val *out);
/* For CREATE FUNCTION: prepares every statement, or only parses the body if the
 * routine has polymorphic arguments. */
struct err *sql_body_check(
    struct arena *a, const struct sql_env *env, const struct cl_routine *r);

/* ---- indirect calls ---- */

/* Whether r has SQL_ROUTINE_EXACT. */
bool sql_routine_is_exact(const struct cl_routine *r);
/* Whether writing a row of t may run a routine through a default, a generated
 * column, a CHECK constraint, a domain or the WHEN clause of a trigger. */
bool sql_table_calls_routines(
    const struct cl_catalog *c, const struct cl_table *t);
bool sql_when_calls_routines(const struct cl_trigger *t);
/* Lists t and the tables that a write to it may change as well. Of
 * partitions it may list only the representatives. */
const struct cl_table **sql_tables_affected(struct arena *a,
    const struct sql_env *env, const struct cl_table *t, uint32_t *n);
/* Whether checking a value of this declared type may run a routine. */
bool sql_type_calls_routines(const struct cl_catalog *c, uint32_t type);
/* Whether a bound expression has a call of a stored routine. */
bool sql_expr_calls_routines(const struct expr *e);

#endif
