/* Rewrites bound expressions. */
#ifndef SQL_BIND_EXPR_REWRITE_H
#define SQL_BIND_EXPR_REWRITE_H

#include "expr/expr.h"

/* How to rewrite a tree; either may be NULL. The tree itself stays: what
 * changes is copied. */
struct sql_rewrite {
	/* *out: e's replacement, which is not looked into; NULL: look. */
	struct err *(*before)(struct expr *e, void *arg, struct expr **out);
	/* The node with its arguments rewritten; returns what stands there. */
	struct expr *(*after)(struct expr *e, void *arg);
	void *arg;
};
struct err *sql_expr_rewrite(struct arena *a, struct expr *e,
    const struct sql_rewrite *how, struct expr **out);

#endif
