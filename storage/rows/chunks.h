/* Large values at a node, inside engine jobs (doc/internals/large-values.md).
 *
 * A row and its chunks may arrive and go in any order. A row has its entries in
 * an index exactly while all chunks of the columns that the index reads are
 * there. */
#ifndef STORAGE_ROWS_CHUNKS_H
#define STORAGE_ROWS_CHUNKS_H

#include "cluster/msg.h"
#include "expr/large.h"
#include "storage/rows/index.h"

/* How many of its table's rows a live row counts as. */
int64_t st_row_weight(struct str key, struct str value);

/* As ex_large_fill for the row in `slot` of `table`. The row must not be a view
 * into the engine. */
struct err *st_chunks_fill(struct kv *kv, struct arena *a, uint32_t table,
    uint16_t slot, const struct cl_row *row, const uint32_t *ids, uint32_t n,
    struct str *out);
/* The same for the columns that the index reads. The row may be a view, and is
 * returned as it is if it has no pointer. */
struct err *st_chunks_for_index(struct kv *kv, struct arena *a,
    const struct cl_index *index, uint16_t slot, const struct cl_row *row,
    struct str *out);
/* The same as if the writes in `pending`, which maps keys to struct cl_write,
 * had been applied. It may be NULL. */
struct err *st_chunks_for_index_after(struct kv *kv, const struct map *pending,
    struct arena *a, const struct cl_index *index, uint16_t slot,
    const struct cl_row *row, struct str *out);
/* Whether that would find all its chunks. The row must not be a view. */
bool st_chunks_present(struct kv *kv, const struct map *pending,
    struct arena *a, const struct cl_index *index, uint16_t slot,
    const struct cl_row *row);
/* Whether both rows exist, and store the same bytes or pointers in the columns
 * that the index reads. */
bool st_chunks_unchanged(
    const struct cl_index *index, struct str was, struct str is);
/* Whether the index reads a column that is a pointer in this row. */
bool st_chunks_indexed(const struct cl_index *index, struct str row);

/* As st_indexes_change, for rows that may have pointers. */
void st_chunks_change_row(struct st_indexes *x, struct kv *kv, struct str key,
    struct str was, struct str is);
/* Adds those entries of a stored live row that st_index_has_row does not find.
 */
void st_chunks_complete_row(
    struct st_indexes *x, struct kv *kv, struct str key, struct str row);
/* To be called before a live chunk goes, with `comes` false, and after a new
 * one was stored: removes or adds the entries of the chunk's row. */
void st_chunks_change_chunk(
    struct st_indexes *x, struct kv *kv, struct str key, bool comes);

#endif
