/* The functions of search as the user wrote them, for EXPLAIN. */
#ifndef SQL_EXPLAIN_EXPLAIN_SEARCH_H
#define SQL_EXPLAIN_EXPLAIN_SEARCH_H

#include "expr/expr.h"

/* Returns a call, for display only, with the name and arguments that the binder
 * made e of. Returns NULL if e is no such call. */
const struct expr *sql_search_as_written(struct arena *a, const struct expr *e);

#endif
