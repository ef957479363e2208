/* The rows of a node's groups are interleaved, so the backfill of one group
 * passes the rows of all others. This reads the next slices of several groups
 * in one pass, outside their lanes. A slice uses its rows only if the group's
 * checksum of the table is still the same. */
#ifndef STORAGE_INDEX_READ_AHEAD_H
#define STORAGE_INDEX_READ_AHEAD_H

#include "storage/rows/books.h"

struct st_ahead_group {
	bool wanted; /* in */
	bool read;   /* its backfill is at the common position */
	struct st_count count;
	struct cl_row *rows;
	uint32_t n, cap;
	size_t bytes;
	/* Of all its rows, sorted; NULL: the slice derives them. */
	const struct st_index_writes *entries;
};

struct st_read_ahead {
	struct arena *arena;                  /* a root */
	const struct cl_placement *placement; /* ranged */
	const struct cl_catalog *catalog;     /* pinned */
	bool derives; /* the entries too, and even for a single group */
	uint32_t table, index;
	uint32_t rows_max; /* this and the next: of each group */
	size_t bytes_max;
	struct st_ahead_group *groups; /* by number */

	bool shared;                /* out; false: no rows were read */
	struct str after;           /* the position of the first wanted group */
	struct st_index_record end; /* the position after the rows */
	struct st_gid first;        /* the first wanted group */
};

/* A reading engine job over a struct st_read_ahead. */
void st_read_ahead_job(struct kv *kv, void *arg);
/* In a job of the group's lane: whether its rows are those that follow the
 * position `at`, by the catalog `c`. */
bool st_read_ahead_holds(const struct st_read_ahead *r, struct kv *kv,
    const struct cl_catalog *c, struct st_gid gid,
    const struct st_index_record *at);

#endif
