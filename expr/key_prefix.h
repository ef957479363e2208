/* The columns of a scan's key: those of its index, if it has one, and then
 * those of the primary key. The table is not open. */
#ifndef EXPR_KEY_PREFIX_H
#define EXPR_KEY_PREFIX_H

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "cluster/read_set.h"
#include "expr/type.h"

uint32_t ex_key_width(const struct cl_table *t, const struct cl_index *index);
/* Describes column i. Its `column` is 0 unless the key has a column's value. */
struct cl_index_column ex_key_column(
    const struct cl_table *t, const struct cl_index *index, uint32_t i);
/* Returns the length of the first n columns, or 0 if they cannot be decoded. */
size_t ex_key_prefix_length(struct arena *scratch, const struct cl_table *t,
    const struct cl_index *index, struct str key, uint32_t n);
/* Returns bounds for the primary keys of the rows that have their entries in a
 * range of an index. They follow from the leading columns of both keys. */
struct cl_key_range ex_index_row_bounds(struct arena *a,
    const struct cl_table *t, const struct cl_index *index,
    struct cl_key_range entries);
/* Returns bounds for the primary keys on which a read of `t` depends. */
struct cl_key_range ex_read_row_bounds(struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_read_item *r);
/* Appends v as the last column of a primary key. Returns false, and appends
 * nothing, if it is NULL, of another type, or too long for any key. */
bool ex_key_put_last(struct buf *b, const struct cl_table *t, struct val v);

#endif
