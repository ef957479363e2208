/* Decodes many rows of one table by a column map that is made once.
 *
 * The result is always that of ex_table_read, which handles every row that is
 * not in the expected form. */
#ifndef EXPR_PUSHDOWN_READER_H
#define EXPR_PUSHDOWN_READER_H

#include "expr/table.h"

struct ex_reader;

/* Makes a reader of n columns of t, by id. If `used` is not NULL, only the
 * columns with used[i] != 0 need to be decoded. The arguments must outlive the
 * reader. */
struct ex_reader *ex_reader_new(struct arena *a, const struct cl_table *t,
    const uint32_t *ids, uint32_t n, const uint32_t *used);
/* Decodes a live row into vals[0..n), which may point into key, value or `a`.
 * The header of the row must have been checked with cl_row_head. */
struct err *ex_reader_read(const struct ex_reader *r, struct arena *a,
    struct str pk, struct str value, struct val *vals);

#endif
