/* Which columns can be read from the entries of an index, without their rows.
 *
 * The key of an entry gives back most values of the index's columns. An entry
 * of a covering index also has a *projection* of its row: the plain key columns
 * and those of INCLUDE, as they are stored (cluster/row.h).
 *
 *   format 1 | columns...
 *
 * An entry has none if one of those columns points to chunks, or if they are
 * too long. Its reader then fetches the row. */
#ifndef EXPR_INDEX_COVER_H
#define EXPR_INDEX_COVER_H

#include "cluster/catalog.h"
#include "expr/type.h"

/* PostgreSQL refuses a longer entry. */
#define EX_PROJECTION_MAX 2704u

/* Returns `covering` for a new index of the table. */
bool ex_index_may_cover(const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_index *index);

typedef bool ex_has_column(
    const struct cl_table *t, const struct cl_index *index, uint32_t column);

/* The key of some types loses part of a value, such as the scale of a numeric.
 */
bool ex_index_key_has(
    const struct cl_table *t, const struct cl_index *index, uint32_t column);
/* Whether the key or the projection has the column. */
bool ex_index_covers(
    const struct cl_table *t, const struct cl_index *index, uint32_t column);
/* Whether an entry's projection has the column, or its primary key does. */
bool ex_projection_has(
    const struct cl_table *t, const struct cl_index *index, uint32_t column);

/* Returns the projection of a stored row, or an empty string. The large values
 * that the index's key needs must have been filled in. */
struct str ex_index_projection(
    struct arena *a, const struct cl_index *index, struct str row);
/* Returns a stored row with the columns of a projection, and stamp 0. */
struct str ex_projection_row(struct arena *a, struct str projection);

#endif
