/* The comparison functions and operators of a type, derived from its `cmp`. */
#ifndef EXPR_SCALAR_ORDERING_H
#define EXPR_SCALAR_ORDERING_H

#include "expr/func_int.h"

#define EX_BODY(fname)                                                         \
	struct err *fname(const struct ex_ctx *ctx, const struct val *args,    \
	    uint32_t n, struct val *out)

EX_BODY(ex_order_eq);
EX_BODY(ex_order_ne);
EX_BODY(ex_order_lt);
EX_BODY(ex_order_le);
EX_BODY(ex_order_gt);
EX_BODY(ex_order_ge);
EX_BODY(ex_order_cmp); /* -1, 0 or 1 */

/* Table lines for = <> < <= > >=, whose functions are named <prefix>eq and so
 * on. */
#define ORDER_FUNCS(prefix, t, eq, ne, lt, le, gt, ge)                         \
	FN_SAFE(eq, prefix "eq", ex_order_eq, EX_BOOL, t, t),                  \
	    FN_SAFE(ne, prefix "ne", ex_order_ne, EX_BOOL, t, t),              \
	    FN_SAFE(lt, prefix "lt", ex_order_lt, EX_BOOL, t, t),              \
	    FN_SAFE(le, prefix "le", ex_order_le, EX_BOOL, t, t),              \
	    FN_SAFE(gt, prefix "gt", ex_order_gt, EX_BOOL, t, t),              \
	    FN_SAFE(ge, prefix "ge", ex_order_ge, EX_BOOL, t, t)
#define OPERATOR_LINE(name, left, right, id)                                   \
	{                                                                      \
		name, left, right, id                                          \
	}
#define ORDER_OPS(t, eq, ne, lt, le, gt, ge)                                   \
	OPERATOR_LINE("=", t, t, eq), OPERATOR_LINE("<>", t, t, ne),           \
	    OPERATOR_LINE("<", t, t, lt), OPERATOR_LINE("<=", t, t, le),       \
	    OPERATOR_LINE(">", t, t, gt), OPERATOR_LINE(">=", t, t, ge)

#endif
