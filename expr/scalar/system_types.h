/* The types of the columns of pg_catalog, and pseudo-types that it names. */
#ifndef EXPR_SCALAR_SYSTEM_TYPES_H
#define EXPR_SCALAR_SYSTEM_TYPES_H

#include "expr/type.h"

/* In u.i. */
#define EX_XID  28u
#define EX_CID  29u
#define EX_XID8 5069u
/* In u.s, as their binary forms of 6 and 8 bytes. */
#define EX_TID    27u
#define EX_PG_LSN 3220u
/* In u.s, as text. An aclitem is grantee=privileges/grantor. */
#define EX_PG_NODE_TREE 194u
#define EX_ACLITEM      1033u
#define EX_CSTRING      2275u
/* Arrays of one dimension whose subscripts start at 0. */
#define EX_INT2VECTOR 22u
#define EX_OIDVECTOR  30u

#define EX_INTERNAL      2281u
#define EX_NAME_ARRAY    1003u
#define EX_ACLITEM_ARRAY 1034u

/* (name, i): byte i of a name, from 0, as "char". */
#define EX_FN_NAME_BYTE 1471001u

static inline bool
ex_type_is_vector(uint32_t type)
{
	return type == EX_INT2VECTOR || type == EX_OIDVECTOR;
}

/* Makes a vector of n values, none of them NULL. */
struct err *ex_vector_make(struct arena *a, uint32_t type,
    const struct val *values, uint32_t n, struct val *out);

#endif
