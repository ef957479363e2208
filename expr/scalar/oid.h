/* The conversion between int4 and the OID types, which keeps the 32 bits. */
#ifndef EXPR_SCALAR_OID_H
#define EXPR_SCALAR_OID_H

#include "expr/val.h"

/* Whether the type is oid or one of the reg* types. */
bool ex_is_oid_type(uint32_t type);
/* Gives a value a binary-compatible type.  Between int4 and an OID type the
 * number wraps: -1 is 4294967295. */
struct val ex_relabel(struct val v, uint32_t type);
/* Whether ex_relabel keeps every value, and so their order. */
bool ex_relabel_keeps_order(uint32_t from, uint32_t to);

#endif
