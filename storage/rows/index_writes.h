/* The changes of index entries in one engine job. They are collected and then
 * written in key order, because the engine finds a key much faster next to the
 * previous one than at a random place. */
#ifndef STORAGE_ROWS_INDEX_WRITES_H
#define STORAGE_ROWS_INDEX_WRITES_H

#include "base/engine.h"
#include "cluster/stamp.h"

struct st_index_write {
	uint64_t head; /* the key's first bytes after its prefix, big-endian */
	struct str key;
	struct str value; /* empty: the entry is deleted */
	cl_stamp
	    removed; /* not 0: it is deleted, and `value` goes to the history */
	uint32_t order; /* of arrival */
};

/* Of one index. All zero is empty. */
struct st_index_writes {
	struct st_index_write *list;
	uint32_t n, cap;
	struct arena *arena;
	bool of_changes; /* of rows, and not of a backfill */
};

/* Copies the key and the value into the arena. */
void st_index_writes_add(struct st_index_writes *w, struct arena *a,
    struct str key, struct str value);
/* Deletes an entry with that value, and keeps it in the history. */
void st_index_writes_retire(struct st_index_writes *w, struct arena *a,
    struct str key, struct str value, cl_stamp stamp);
/* Does the sorting of st_index_writes_flush in advance. */
void st_index_writes_sort(struct st_index_writes *w);
/* Writes them to KV_INDEX, those of one key in their order of arrival. */
void st_index_writes_flush(struct st_index_writes *w, struct kv *kv);

#endif
