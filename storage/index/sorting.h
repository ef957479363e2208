/* The external sort of one *round* of a backfill, and its watch of the table's
 * writes (doc/internals/indexes.md#sorted-backfill). Its memory is bounded, and
 * so is its temporary file, because a round ends when the sort is full. */
#ifndef STORAGE_INDEX_SORTING_H
#define STORAGE_INDEX_SORTING_H

#include "storage/raft/group.h"
#include "storage/rows/written.h"

struct st_sorting {
	struct st_sorter *sorter;
	struct st_written *written;
	uint32_t table;
	uint64_t room; /* bytes that it may still take */
	int error;     /* errno of the temporary file, or 0 */
};

/* The sort ends with `a`. */
struct st_sorting *st_sorting_new(
    struct st_node *n, struct arena *a, uint32_t table);
/* Logs the error of a sort, and returns whether it has one. */
bool st_sorting_failed(
    const struct st_sorting *s, struct st_node *n, uint32_t index);

/* ---- in a slow engine job ---- */

/* Records with equal keys count as one, so a job may be repeated. */
void st_sorting_add(struct st_sorting *s, struct str key, struct str value);
/* Returns false at the end or after an error. The job must not read, so that it
 * is never repeated. The views are valid until the next call. */
bool st_sorting_next(struct st_sorting *s, struct str *key, struct str *value);

#endif
