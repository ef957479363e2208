/* One round of a sorted local backfill
 * (doc/internals/indexes.md#sorted-backfill). Groups join it, it reads their
 * rows outside their lanes, and it then returns their entries in key order, a
 * window at a time. fill_slice.c writes the windows. */
#ifndef STORAGE_INDEX_FILL_SORT_H
#define STORAGE_INDEX_FILL_SORT_H

#include <stdatomic.h>

#include "storage/index/sorting.h"
#include "storage/rows/index.h"

/* A round returns the kinds in this order. All but postings stand for a row. */
enum st_sorted_kind {
	ST_SORTED_UNKNOWN, /* a row with a large value, which is read again */
	ST_SORTED_ENTRY,
	ST_SORTED_POSTING,
	ST_SORTED_ROW_END /* all postings of the row have come */
};

struct st_sorted_entry {
	struct str key;
	/* Of a posting, or of a row's 0xfe entry; an entry's projection. */
	struct str value;
	uint32_t columns; /* the bytes between the prefix and the primary key */
	enum st_sorted_kind kind;
	bool written; /* by the joint job (fill_slice.h) */
};

/* A group's share of a round. */
struct st_fill_part {
	struct st_gid gid;
	/* The group's record has this text for as long as nothing else has
	 * changed the record. */
	struct str token;
	struct st_written *written;
	struct str after; /* the group's position when it joined */
	uint32_t extent_version;
	uint64_t shards_version;
	bool left; /* set by the caller: the part is void */

	struct st_index_record end;      /* its position after the round */
	uint32_t read;                   /* rows of the last page */
	struct st_sorted_entry *entries; /* of the last window */
	uint32_t n, cap;
	uint32_t rows;      /* that they stand for */
	bool joint;         /* the window's joint job includes the part */
	uint32_t n_written; /* by that job */
};

struct st_fill_sort {
	struct arena *arena;
	struct st_sorting *sorting;
	uint32_t index;
	bool inverted;
	struct str token;
	struct st_fill_part *parts;
	uint32_t n, cap;
	enum {
		ST_SORT_JOINING,
		ST_SORT_READING,
		ST_SORT_WRITING,
		ST_SORT_ENDED /* the last window is out */
	} phase;
	/* The part of each entry of the last window, in key order. */
	uint16_t *order;
	uint32_t n_order;
	uint32_t pass; /* the first part that is being read */
	struct buf at; /* the last primary key that the pass has read */
};

/* Freeing its arena ends it. */
struct st_fill_sort *st_fill_sort_new(
    struct st_node *n, const struct cl_index *def);
/* The group's part, or NULL if it has none or has left. */
struct st_fill_part *st_fill_sort_find(struct st_fill_sort *s, uint32_t group);
/* Adds a part. The caller must then run a job in the group's lane, and set
 * `after`. The pointer is valid until the next call. */
struct st_fill_part *st_fill_sort_join(
    struct st_fill_sort *s, const struct cl_catalog *c, struct st_gid gid);

/* In a fiber: reads up to `rows` rows. Setting *dropped stops a costly one. */
void st_fill_sort_read(struct st_node *n, struct st_fill_sort *s, uint32_t rows,
    const atomic_bool *dropped);
/* In a fiber: gives each part up to `rows` entries, in the root `a`. */
void st_fill_sort_window(
    struct st_node *n, struct st_fill_sort *s, struct arena *a, uint32_t rows);

/* In a job: the key of the entry's row, in `a`. */
struct str st_sorted_row_key(
    struct arena *a, uint32_t table, const struct st_sorted_entry *e);
/* Whether the group may have lost rows of the table and got them back, which
 * the filter of written rows does not show. */
bool st_fill_part_is_doubted(
    const struct st_fill_part *p, const struct cl_catalog *c, uint32_t table);

#endif
