/* Function ids of conversions through the text form: base plus target type. */
#ifndef EXPR_CAST_INT_H
#define EXPR_CAST_INT_H

#define EX_FN_OUT        1100000u /* any type to a string type */
#define EX_FN_OUT_STABLE 1200000u /* the same, text depends on the session */
#define EX_FN_IN         1300000u /* a string to any type */

#include "expr/func_int.h"

/* The table line of the cast from a string type to t. */
struct err *ex_cast_in(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);
#define IN_TO(t, tname)                                                        \
	FN(EX_FN_IN + (t), "skaidb_in_" tname, ex_cast_in, t, EX_ANY)
#define IN_TO_STABLE(t, tname)                                                 \
	FN_STABLE(EX_FN_IN + (t), "skaidb_in_" tname, ex_cast_in, t, EX_ANY)

/* The target of these is the type of the call. */
#define EX_FN_READ        1400000u /* a string to a type without EX_FN_IN */
#define EX_FN_READ_STABLE 1400001u

#endif
