/* One substitution of ts_rewrite. */
#ifndef EXPR_FTS_TS_REWRITE_H
#define EXPR_FTS_TS_REWRITE_H

#include "expr/val.h"

/* The arguments are the query, the target and its substitute. None is NULL. */
struct err *ex_ts_rewrite(
    struct arena *a, const struct val args[3], struct str *out);
/* Puts the operands of AND and OR into the order in which they are matched. */
struct err *ex_ts_sort(struct arena *a, struct str *query);

#endif
