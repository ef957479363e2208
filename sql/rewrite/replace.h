/* Rewrites of expressions that cannot fail. */
#ifndef SQL_REWRITE_REPLACE_H
#define SQL_REWRITE_REPLACE_H

#include "sql/bind/bind_int.h"

/* Returns the result of sql_expr_rewrite. how->before must return no error. */
static inline struct expr *
sql_rewritten(struct arena *a, struct expr *e, const struct sql_rewrite *how)
{
	struct err *failed = sql_expr_rewrite(a, e, how, &e);

	ASSERT(!failed);
	return e;
}

#endif
