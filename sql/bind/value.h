/* Binding comparisons, arrays and records. */
#ifndef SQL_BIND_VALUE_H
#define SQL_BIND_VALUE_H

#include "sql/bind/bind_int.h"

/* Makes the typed node for e out of its n bound operands. */
typedef struct err *sql_combine_fn(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out);

/* ---- bind_share.c ---- */

/* A node at a position; the arguments are copied. */
struct expr *sql_node_of(struct sql_bind *b, enum ex_node node, uint32_t type,
    struct expr *const *args, uint32_t n, int position);
/* A call of a function by id, on arguments that need no coercion. */
struct expr *sql_call_of(struct sql_bind *b, uint32_t func, uint32_t type,
    struct expr *const *args, uint32_t n, int position);

/* The typmod that all n expressions have, or -1. */
int32_t sql_common_typmod(
    const struct sql_bind *b, struct expr *const *es, uint32_t n);

/* Operands that an expression uses several times; zeroed at first. */
struct sql_shared {
	struct expr **values;
	uint32_t n, cap;
};
/* Returns what stands for e at each use: e itself if repeating it is harmless,
 * else a reference to a value that is computed once. Any operand that is such
 * a reference already must be shared again. */
struct expr *sql_share(
    struct sql_bind *b, struct sql_shared *s, struct expr *e);
/* Wraps the expression that uses the shared operands. */
struct expr *sql_with_shared(
    struct sql_bind *b, struct sql_shared *s, struct expr *body);

/* ---- bind_compare.c ---- */

sql_combine_fn sql_bind_operator, sql_bind_is_distinct, sql_bind_nullif,
    sql_bind_between, sql_bind_in, sql_bind_any;

/* ---- bind_record.c ---- */

sql_combine_fn sql_bind_row, sql_bind_field;
/* A record of n fields. With names (else NULL) it compares as a value; without,
 * it is a ROW(...). `type` is EX_RECORD, or a composite type whose fields the
 * expressions match. */
struct err *sql_make_record(struct sql_bind *b, uint32_t type,
    struct expr *const *args, const char *const *names, uint32_t n,
    int position, struct expr **out);
/* Whether e is a ROW(...); its args are then the fields. */
bool sql_is_row(const struct expr *e);
/* The fields of e's type; NULL if e is no record or they are not known. */
const struct ex_shape *sql_shape_of(struct sql_bind *b, const struct expr *e);
/* Field i of a record of that shape. */
struct expr *sql_field_at(struct sql_bind *b, struct expr *e,
    const struct ex_shape *shape, uint32_t i);
/* The field with that name; *out is NULL if e has none. */
struct err *sql_field_named(struct sql_bind *b, struct expr *e,
    const char *name, int position, struct expr **out);
/* e IS NULL or e IS NOT NULL; of a record that asks about every field. */
struct expr *sql_null_test(
    struct sql_bind *b, struct expr *e, bool is_null, int position);
/* ROW(...) as a value of a composite type. */
struct err *sql_coerce_row(struct sql_bind *b, struct expr *e, uint32_t type,
    enum ex_coercion how, struct expr **out);
/* Whether e is (x).* */
bool sql_is_field_star(const struct sql_expr *e);
/* Appends the fields of (x).* to a target list. */
struct err *sql_expand_field_star(struct sql_ectx *c, const struct sql_expr *e,
    struct sql_out **outs, uint32_t *n, uint32_t *cap);

/* ---- bind_array.c ---- */

/* ARRAY[...]; `cast` and `typmod` are the array type that it is cast to, or 0.
 */
struct err *sql_bind_array(struct sql_bind *b, const struct sql_expr *e,
    struct expr **args, uint32_t n, uint32_t cast, int32_t typmod,
    struct expr **out);
/* Warns if the arrays among these elements all have a domain over an array. */
void sql_warn_of_array_domains(
    struct sql_bind *b, struct expr *const *args, uint32_t n);
/* The operands of a run of subscripts that ends in e: the container, then for
 * each subscript its lower bound (NULL without a colon) and its upper bound. */
const struct sql_expr **sql_subscript_operands(
    struct arena *a, const struct sql_expr *e, uint32_t *n);
/* Takes those operands, bound. */
sql_combine_fn sql_bind_subscripts;

/* Bound subscripts. */
struct sql_subscripts {
	bool slice;
	uint32_t n; /* of args; a slice has two for each dimension */
	struct expr **args;
	uint32_t type; /* of what they select */
};
/* Checks and coerces the bound operands of a run of subscripts. */
struct err *sql_subscripts_of(struct sql_bind *b, struct expr **operands,
    uint32_t n, struct sql_subscripts *out);
/* What the subscripts select, and the container with that replaced. */
struct expr *sql_subscript_get(
    struct sql_bind *b, struct expr *container, const struct sql_subscripts *s);
struct expr *sql_subscript_set(struct sql_bind *b, struct expr *container,
    const struct sql_subscripts *s, struct expr *value);

/* ---- bind_assign.c ---- */

/* Binds `column path = value`: *out is the column's new value, computed from
 * `old`. The innermost operand of `path` is NULL. `value` is bound but not
 * coerced; NULL stands for DEFAULT. To assign several parts of one column, pass
 * each result as the next `old`. */
struct err *sql_assign_part(struct sql_ectx *c, const char *column,
    int position, const struct sql_expr *path, struct expr *old,
    struct expr *value, struct expr **out);
/* Whether a value keeps traces of its domain beside values of the base type, as
 * in 0.4.0. */
bool sql_mixes_domains(const struct sql_bind *b);

/* Warns if a time or an interval cannot have so many decimals. */
void sql_warn_of_precision(struct arena *a, const struct sql_env *env,
    uint32_t type, int32_t precision, int position);

#endif
