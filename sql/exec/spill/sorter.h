/* A stable external merge sort of rows by byte keys. It sorts in memory up to
 * work_mem, and beyond that writes sorted runs to disk and merges them. */
#ifndef SQL_EXEC_SPILL_SORTER_H
#define SQL_EXEC_SPILL_SORTER_H

#include "sql/bind/select.h"

struct sql_exec;
struct sql_sorter;

/* Appends bytes whose memcmp order is the order of the rows by these keys. Rows
 * that compare equal have equal bytes. */
struct err *sql_sort_key_put(struct buf *b, const struct sql_sort_key *keys,
    uint32_t n, const struct val *row);

/* A sorter of rows of `width` values in x->work. If `top` is not 0, the caller
 * reads at most that many rows, and the sorter may discard the others. */
struct sql_sorter *sql_sorter_new(
    struct sql_exec *x, uint32_t width, uint64_t top);
/* The same outside a plan, in `a`. `src` provides the temporary files. */
struct sql_sorter *sql_sorter_standalone(struct arena *a,
    const struct sql_env *env, struct sql_source *src, uint32_t width);
/* s may be NULL. */
void sql_sorter_free(struct sql_sorter *s);
/* Empties the sorter for new input. */
void sql_sorter_reset(struct sql_sorter *s);

/* Adds copies of the key and the row. May yield. */
struct err *sql_sorter_add(
    struct sql_sorter *s, struct str key, const struct val *row);
/* Adds a row in the form of sql_row_pack. */
struct err *sql_sorter_add_packed(
    struct sql_sorter *s, struct str key, struct str row);
/* The number of rows added. */
uint64_t sql_sorter_count(const struct sql_sorter *s);
/* Returns the next row in key order, or *row NULL at the end. The first call
 * ends the input. Key and row stay valid until the next call. May yield. */
struct err *sql_sorter_next(
    struct sql_sorter *s, struct str *key, struct val **row);

#endif
