/* Lists of the operands of AND and OR. */
#ifndef SQL_REWRITE_OPERANDS_H
#define SQL_REWRITE_OPERANDS_H

#include "expr/expr.h"

struct sql_operands {
	struct expr **items;
	uint32_t n, cap;
};
void sql_operands_add(struct arena *a, struct sql_operands *to, struct expr *e);
/* Lists the operands of nested EX_AND or EX_OR nodes; e itself if it is none.
 */
struct sql_operands sql_operands_of(
    struct arena *a, struct expr *e, enum ex_node node);
/* Combines the operands by EX_AND or EX_OR. Returns NULL if there are none. */
struct expr *sql_operands_expr(
    struct arena *a, const struct sql_operands *all, enum ex_node node);

#endif
