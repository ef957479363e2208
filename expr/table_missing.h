/* The value of a column in the rows that predate it. */
#ifndef EXPR_TABLE_MISSING_H
#define EXPR_TABLE_MISSING_H

#include "expr/table.h"

/* Decodes c->missing as ex_table_read shows it: NULL if there is none. */
struct err *ex_table_read_missing(struct arena *a, const struct cl_table *t,
    const struct cl_column *c, struct val *out);

#endif
