/* The domains of the results of built-in functions and constructs.
 *
 * A value has its domain's base type. An expression records the domain beside
 * it, for pg_typeof, for choosing among routines, and for the columns of views
 * and CREATE TABLE AS. */
#ifndef SQL_ROUTINE_DOMAINS_H
#define SQL_ROUTINE_DOMAINS_H

#include "sql/bind/bind_int.h"

/* The domain of field i of a record type, or 0. */
uint32_t sql_field_domain(struct sql_bind *b, uint32_t type, uint32_t i);
/* The array of a domain that a domain is built on, or 0. */
uint32_t sql_array_below(const struct cl_catalog *c, uint32_t domain);
/* The domain of a column that unites values of two domains, or 0. */
uint32_t sql_common_domain(struct sql_bind *b, uint32_t x, uint32_t y);
/* The array of a domain that operands with the common type `type` are converted
 * to, or 0. It and its base type's array convert to each other implicitly, so
 * the first operand of that type decides. */
uint32_t sql_leading_array(
    struct sql_bind *b, struct expr *const *es, uint32_t n, uint32_t type);
/* Converts *e, which has the base type by now, to such an array. */
struct err *sql_to_domain_array(
    struct sql_bind *b, uint32_t domain, struct expr **e);
/* The array of a domain that all operands have, or 0. */
uint32_t sql_shared_array(struct expr *const *es, uint32_t n);
/* The type modifier for a table's or view's column that is made from a query's.
 * Writes enforce a domain's length or scale only through it, but an expression
 * such as a call can have the domain without the modifier. */
int32_t sql_derived_typmod(
    struct arena *a, const struct sql_env *env, const struct sql_column_out *c);
/* The domain that node e passes on from its operands, before they are coerced;
 * or 0. */
uint32_t sql_derive_domain(struct sql_bind *b, const struct sql_expr *e,
    struct expr *const *args, uint32_t n);
/* Returns a copy of e that has the domain or its array type, whichever fits the
 * type of e. Otherwise returns e. */
struct expr *sql_with_domain(
    struct sql_bind *b, struct expr *e, uint32_t domain);

#endif
