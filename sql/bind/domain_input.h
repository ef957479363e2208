/* Text that is read as a value of a domain with a type modifier.
 *
 * PostgreSQL reads a parameter, and each element of an array, with the domain's
 * modifier. So '{3}' is three days in an array of a domain over `interval day`.
 * Coercion knows only base types, and so these functions run before it. */
#ifndef SQL_BIND_DOMAIN_INPUT_H
#define SQL_BIND_DOMAIN_INPUT_H

#include "sql/bind/bind_int.h"

/* Prepares an untyped literal or parameter for `domain`, which may be 0. A
 * literal's text is replaced in place, so that a printed definition has it too.
 */
void sql_domain_input(struct sql_bind *b, struct expr *e, uint32_t domain);
/* The same for operands that take their type from the others. */
void sql_domain_operands(
    struct sql_bind *b, struct expr *const *es, uint32_t n);
/* Prepares a string of any type for an explicit cast. */
struct err *sql_domain_from_text(
    struct sql_bind *b, struct expr **e, uint32_t domain);
/* Returns sql_prepared.param_domains. */
struct sql_declared *sql_param_domains(struct sql_bind *b);

#endif
