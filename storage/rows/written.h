/* A Bloom filter of the rows that a node has written in the tables that are
 * being watched. A backfill reads rows long before it stores their entries, and
 * learns here which of them may have changed since.
 *
 * All watches share one filter of a fixed size. It is emptied only when there
 * is no watch, so a full filter costs time but never misses a row. */
#ifndef STORAGE_ROWS_WRITTEN_H
#define STORAGE_ROWS_WRITTEN_H

#include "base/arena.h"
#include "base/str.h"

struct st_written;

struct st_written *st_written_new(struct arena *a, size_t bytes);

/* On the loop. A watch covers the engine jobs that are submitted after it has
 * begun. Returns the number of watches, including this one. */
uint32_t st_written_watch(struct st_written *w, uint32_t table);
void st_written_unwatch(struct st_written *w, uint32_t table);

/* On any thread. `key` is a row key, and `w` may be NULL. */
void st_written_add(struct st_written *w, struct str key);
/* On any thread. */
bool st_written_has(struct st_written *w, uint32_t table, struct str pk);

#endif
