/* A store of rows that spills to disk beyond work_mem.
 *
 * Rows are appended and never changed. Any number of readers read them
 * independently, in order or by row number, also between appends. No function
 * here yields. Errors are allocated in the arena of the temporary space. */
#ifndef SQL_EXEC_SPILL_STORE_H
#define SQL_EXEC_SPILL_STORE_H

#include "sql/exec/spill/temp.h"

struct sql_store;
struct sql_reader;

/* A store of rows of `width` values, in a child arena of `a`. Freeing or
 * resetting `a` frees the store, its readers and its disk space. A node passes
 * sql_temp_of(x) and x->work. */
struct sql_store *sql_store_new(
    struct sql_temp *t, struct arena *a, uint32_t width);
/* A store that keeps only one block in memory, for sorted runs and hash
 * partitions. Call it only after sql_temp_should_spill has returned true. */
struct sql_store *sql_store_on_disk(
    struct sql_temp *t, struct arena *a, uint32_t width);
/* Frees the store and its readers. s may be NULL. */
void sql_store_free(struct sql_store *s);
/* Removes all rows and rewinds all readers. */
void sql_store_clear(struct sql_store *s);

/* Appends a copy of the row. */
struct err *sql_store_add(struct sql_store *s, const struct val *row);
/* Appends opaque bytes as a row, for sql_reader_bytes. */
struct err *sql_store_add_bytes(struct sql_store *s, struct str bytes);
/* Writes the last block of a store that has spilled and frees its buffer. */
struct err *sql_store_flush(struct sql_store *s);
uint64_t sql_store_count(const struct sql_store *s);

/* A reader at row 0. It lives as long as the store. */
struct sql_reader *sql_reader_new(struct sql_store *s);
/* Returns a reader to its store for reuse. r may be NULL. */
void sql_reader_free(struct sql_reader *r);
/* Returns the row at the reader's position and advances. *row is NULL at the
 * end; a later call sees rows appended since. The row stays valid until the
 * next read with this reader, even across appends. */
struct err *sql_reader_next(struct sql_reader *r, struct val **row);
/* As sql_reader_next; bytes->p is NULL at the end. */
struct err *sql_reader_bytes(struct sql_reader *r, struct str *bytes);
/* Sets the number of the next row to read; 0 rewinds. */
void sql_reader_seek(struct sql_reader *r, uint64_t row);
uint64_t sql_reader_position(const struct sql_reader *r);

/* Appends the packed form of n values. It is private to this process. */
void sql_row_pack(struct buf *b, const struct val *row, uint32_t n);
/* The values point into `bytes`. Returns false if the bytes are malformed. */
bool sql_row_unpack(struct str bytes, struct val *row, uint32_t n);

#endif
