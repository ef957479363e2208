/* Collations of expressions.
 *
 * The binder derives them as PostgreSQL does and then applies them itself: an
 * operation that depends on a collation is rewritten to one on collation keys,
 * or to a variant of its function. The executor therefore knows byte order
 * only. */
#ifndef SQL_BIND_COLLATE_H
#define SQL_BIND_COLLATE_H

#include "sql/bind/value.h"

/* The collation that e has as a column of a subquery. */
struct ex_collation sql_implicit_collation(struct ex_collation c);
/* The collation that a domain was declared with, or the named field of a
 * composite or row type. */
struct ex_collation sql_declared_collation(
    const struct sql_bind *b, uint32_t type, const char *field);
/* Combines the collations of n expressions, which may be NULL. 42P21 if two
 * explicit ones differ. */
struct err *sql_common_collation(struct sql_bind *b, struct expr *const *es,
    uint32_t n, struct ex_collation *out);
/* Sets the collation of a column that takes its values from n expressions. If
 * the values are `compared`, conflicting implicit collations are 42P21 too. */
struct err *sql_union_collation(struct sql_bind *b, struct expr *const *es,
    uint32_t n, bool compared, struct expr *column);
/* e, or a copy of it with that collation if its type can have one. */
struct expr *sql_with_collation(
    struct sql_bind *b, struct expr *e, struct ex_collation c);

/* expr COLLATE name */
sql_combine_fn sql_bind_collate;
/* The collation of the node e from that of its bound operands. */
struct err *sql_derive_collation(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n, struct ex_collation *out);
/* Adjusts that result for a node whose type is a domain. */
void sql_domain_collation(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n, uint32_t domain,
    struct ex_collation *derived);
/* An untyped operand of e that becomes a name has the collation "C", which
 * prevails over the default one of the name beside it. */
void sql_collate_name_literals(struct sql_bind *b, const struct sql_expr *e,
    const struct sql_expr *const *operands, struct expr **args, uint32_t n);
/* The collation of `operand` after an implicit cast to the domain. */
struct ex_collation sql_cast_collation(
    struct sql_bind *b, const struct expr *operand, uint32_t domain);
/* An argument that a call of a stored function casts to a domain passes that
 * domain's collation on to the result. */
struct err *sql_argument_collation(
    struct sql_bind *b, const struct expr *call, struct ex_collation *derived);
/* Makes a call, GREATEST or LEAST follow the collation of its arguments. 42P22
 * if it needs one and they conflict. */
struct err *sql_apply_collation(struct sql_bind *b, struct expr **e);
/* Replaces *e by what the item o, which may be NULL, sorts by. 42P21 if its
 * collations conflict. */
struct err *sql_collated_key(
    struct sql_bind *b, const struct sql_order *o, struct expr **e);
/* Completes a bound query, with sql_key_query. If it sorts by the key of a
 * volatile output, it returns that key, and another query above it takes the
 * value out. */
struct err *sql_unkey_outputs(struct sql_bind *b, struct sql_query **query);
/* For an aggregate that returns one of its inputs by their order, replaces the
 * arguments by keys. Then *keyed is set, and sql_collated_value turns the
 * result back. */
struct err *sql_collate_aggregate(
    struct sql_bind *b, struct sql_agg_call *call, bool *keyed);
struct expr *sql_collated_value(struct sql_bind *b, struct expr *key);

/* Marks an anonymous record that has a field with another order than the
 * default. The mark is derived like a collation, and such records cannot be
 * ordered. */
void sql_note_field_collations(struct sql_bind *b, struct expr *row);

/* The collation of a field of e, at any depth, that keeps e from being ordered.
 * A nondeterministic one is preferred. */
uint32_t sql_field_collation(struct sql_bind *b, const struct expr *e);
/* 42P22 if c has a conflict. */
struct err *sql_collation_determined(
    struct sql_bind *b, struct ex_collation c, const char *purpose);
/* Whether a list with commas has this name. */
bool sql_name_listed(const char *name, const char *list);

#endif
