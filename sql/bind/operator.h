/* Resolves operators among the built-in ones, those of extensions and those of
 * CREATE OPERATOR. A bound operator is only a call of its function, so the
 * planner judges it by that function and never by its name. */
#ifndef SQL_BIND_OPERATOR_H
#define SQL_BIND_OPERATOR_H

#include "sql/bind/value.h"

struct sql_operator {
	/* One of these two is set. */
	const struct ex_op *built_in; /* also one of an extension */
	const struct cl_operator *user;
	uint32_t
	    args[2]; /* as declared; the first is 0 for a prefix operator */
};

static inline struct sql_declared
sql_type_of(const struct expr *e)
{
	return (struct sql_declared){e->type, e->typmod, e->domain};
}

/* Chooses the operator for two operands. A prefix operator has a left operand
 * of type 0. Fails with 42883, 42725 or 3F000. */
struct err *sql_operator_find(struct arena *a, const struct sql_env *env,
    struct sql_op name, const struct sql_declared operands[2],
    struct sql_operator *out);
/* Counts the operators that a name finds, with exactly these declared types
 * unless `args` is NULL. *out is set to one of them. */
unsigned sql_operator_count(struct arena *a, const struct sql_env *env,
    struct sql_op name, const uint32_t *args, struct sql_operator *out);
/* Replaces the operands' types by those that the operator takes for them. */
struct err *sql_operator_types(struct arena *a, const struct sql_env *env,
    const struct sql_operator *op, struct sql_declared operands[2],
    uint32_t *result);
/* Makes the call, which is not inlined, and notes it for stored SQL. */
struct err *sql_operator_call(struct sql_bind *b, const struct sql_operator *op,
    struct sql_op name, struct expr **args, int position, struct expr **out);

/* Returns false if the database has no operator with this OID. */
bool sql_operator_by_oid(
    const struct sql_env *env, uint32_t oid, struct sql_operator *out);
uint32_t sql_operator_oid(const struct sql_operator *op);
/* Whether its bare name finds it, together with its types or alone. */
bool sql_operator_is_visible(struct arena *a, const struct sql_env *env,
    const struct sql_operator *op, bool with_types);
/* Returns "schema.name". */
const char *sql_operator_qualified(
    struct arena *a, const struct sql_env *env, const struct sql_operator *op);
/* Returns the text of regoperator, or without types that of regoper. */
const char *sql_operator_name(struct arena *a, const struct sql_env *env,
    const struct sql_operator *op, bool with_types);

/* ---- bind_compare.c ---- */

/* Binds (left...) op (right...), for lists of n expressions each. */
struct err *sql_compare_rows(struct sql_ectx *c, struct sql_op op,
    struct expr *const *left, struct expr *const *right, uint32_t n,
    int position, struct expr **out);

/* Whether e is a column that holds values of several types. */
bool sql_is_mixed_column(const struct sql_ectx *c, const struct expr *e);

#endif
