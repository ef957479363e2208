/* Domains.  A value of a domain has its base type; an expression that casts to
 * the domain tests the value by a call. */
#ifndef EXPR_DOMAIN_H
#define EXPR_DOMAIN_H

#include "expr/expr.h"

/* Tests a value, which may be NULL, against the constraints of a domain, or
 * each element against those of the domain whose array type `domain` is.
 * 23502, 23514; 0A000 where there is no catalog. */
struct err *ex_domain_check(struct arena *a, uint32_t domain, struct val v);
/* Wraps e, which has the base type, in that test. */
struct expr *ex_domain_cast(struct arena *a, struct expr *e, uint32_t domain);
bool ex_is_domain_cast(const struct expr *e);
/* Reads a text as an array of a domain over an interval with this modifier. */
struct expr *ex_read_intervals(
    struct arena *a, struct expr *text, int32_t typmod);

#endif
