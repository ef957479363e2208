/* A hash table of groups that partitions its input beyond work_mem.
 *
 * Once the table is full it admits no new key. The caller defers each row of a
 * key that was not admitted, and the hasher writes it to a partition on disk.
 * After the input, and after each partition, the caller takes the entries and
 * goes on to the next partition. Every key thus has exactly one entry, which
 * sees all rows of that key in their original order. */
#ifndef SQL_EXEC_SPILL_HASHER_H
#define SQL_EXEC_SPILL_HASHER_H

#include "sql/sql.h"

struct sql_exec;
struct sql_hasher;

/* Entries have `size` bytes, initially zero. Deferred rows have `width` values.
 * The hasher lives in x->work. */
struct sql_hasher *sql_hasher_new(
    struct sql_exec *x, size_t size, uint32_t width);
/* h may be NULL. */
void sql_hasher_free(struct sql_hasher *h);
/* Memory for what entries point to. It counts toward work_mem, and lasts until
 * the next partition starts. */
struct arena *sql_hasher_arena(const struct sql_hasher *h);

/* Finds or adds the entry of a key. *added says which. If the table is full and
 * lacks the key, *entry is NULL and the hasher has deferred the row. */
struct err *sql_hasher_find(struct sql_hasher *h, struct str key,
    const struct val *row, void **entry, bool *added);
/* Returns the entries in the order of their creation, then NULL. */
void *sql_hasher_next_entry(struct sql_hasher *h);
/* Empties the table and starts the next partition; *found is false if none is
 * left. */
struct err *sql_hasher_next_partition(struct sql_hasher *h, bool *found);
/* Returns the next deferred row of the current partition, or *row NULL. */
struct err *sql_hasher_next_row(
    struct sql_hasher *h, struct str *key, struct val **row);

#endif
