/* Records in the rows of a table whose types have changed without a rewrite
 * (doc/internals/row-types.md).
 *
 * For each such type, a column's `layouts` list its *slots*: the fields that
 * the type had before the first change, and then one for each later column id.
 * A dropped field keeps its slot, and a stored record may lack the last ones.
 * So the rows also suit a statement that was planned before a change.
 *
 * For each type (golden vector in expr/t/array_test.c):
 *
 *   type (varint) number of original slots (varint) number of slots (varint)
 *   for each slot: column id (varint) type (varint) dropped (1) */
#ifndef EXPR_RECORD_STORED_H
#define EXPR_RECORD_STORED_H

#include "cluster/catalog.h"
#include "expr/expr.h"

/* Convert the records in *v, at any depth, from and to their stored form. */
struct err *ex_records_load(struct arena *a, struct str layouts, struct val *v);
struct err *ex_records_store(
    struct arena *a, struct str layouts, struct val *v);

/* Returns the layouts after a row type's columns have changed from those of
 * `was` to those of `is`. It keeps the other types that are among `others`. */
struct str ex_layouts_change(struct arena *a, struct str layouts, uint32_t type,
    const struct cl_table *was, const struct cl_table *is,
    const uint32_t *others, uint32_t n_others);
/* Whether `now` has a dropped slot that `then` does not show as dropped. */
bool ex_layouts_drop(struct str then, struct str now);

bool ex_table_has_layouts(const struct cl_table *t);
/* Returns t, or a copy whose rows are read and written without conversion. */
const struct cl_table *ex_table_unconverted(
    struct arena *a, const struct cl_table *t);

/* Whether e does more with records than take fields out of columns. */
bool ex_uses_whole_records(const struct expr *e);
/* Whether e, which may be NULL, can give another result on unconverted values.
 * Its first n columns are those of t with these ids, or with NULL by position.
 */
bool ex_needs_conversion(const struct expr *e, const struct cl_table *t,
    const uint32_t *ids, uint32_t n);

#endif
