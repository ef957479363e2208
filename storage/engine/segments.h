/* The scan cache: copies of consecutive rows of tables with interleaved keys,
 * and of their decoded columns (doc/internals/scan-cache.md).
 *
 * A job gets a segment with a list of changed keys. Under all other keys, the
 * segment has exactly the rows of the job's own transaction. Writing jobs are
 * numbered. A range has a mark that is at least the number of each writer whose
 * keys are not listed, and a listed key has such a mark of its own. A job may
 * use or fill either only if all writers up to its mark had ended before the
 * job's transaction began.
 *
 * All functions may be called from any thread. */
#ifndef STORAGE_ENGINE_SEGMENTS_H
#define STORAGE_ENGINE_SEGMENTS_H

#include "base/buf.h"
#include "base/list.h"
#include "cluster/stamp.h"

#define ST_SEGMENT_ROWS 2048u

/* The live rows of some slots in a range of primary keys. */
struct st_segment {
	uint32_t table;
	struct str start, end; /* the end is excluded */
	const uint16_t *slots; /* ranges of slots (cluster/shape.h) */
	uint32_t n_slots;
	cl_stamp newest; /* of the rows, and of the tombstones among them */
	bool has_large;  /* a row points to chunks */
	uint32_t n;
	const char *bytes;       /* each row's whole key, then its value */
	const uint32_t *offsets; /* of those 2n strings, and of their end */
};

static inline struct str
st_segment_key(const struct st_segment *g, uint32_t i)
{
	const uint32_t *at = &g->offsets[2 * i];

	return str_of(g->bytes + at[0], at[1] - at[0]);
}

static inline struct str
st_segment_value(const struct st_segment *g, uint32_t i)
{
	const uint32_t *at = &g->offsets[2 * i];

	return str_of(g->bytes + at[1], at[2] - at[1]);
}

/* Returns the first row whose primary key is not below pk; g->n if none is. */
uint32_t st_segment_search(const struct st_segment *g, struct str pk);

/* A key that may have been written since its segment was filled. */
struct st_segment_change {
	struct str key; /* its slot is valid only with a value */
	/* If `known`: the row or its tombstone; empty if neither is stored. */
	struct str value;
	uint64_t writer;
	uint32_t at;   /* the segment's first row that is not below the key */
	bool replaces; /* that row has the key */
	bool known;
};

/* One attempt of a job, as the cache knows it. */
struct st_segment_job {
	struct st_segments *cache; /* NULL: there is none */
	uint64_t ended; /* the writers up to this one precede the transaction */
	uint64_t number; /* 0 until the job writes a row */
	/* A table that had no range at one of its writes, or 0. Newer ranges
	 * count as written by the job, so it reports no further writes to it.
	 */
	uint32_t uncached;
	struct list link;
	bool serves_gets;              /* kv_get may answer from the cache */
	const struct st_segment *held; /* by the last such answer */
};

/* ---- for engines ---- */

/* Returns NULL if `bytes` is 0. */
struct st_segments *st_segments_new(struct arena *a, uint64_t bytes);
/* The engine calls these before a transaction begins and after it has ended. */
void st_segments_begin(struct st_segment_job *j, struct st_segments *cache);
void st_segments_end(struct st_segment_job *j);
/* Reports a write to the row keys from `first` to `last`, both included. */
void st_segments_write(
    struct st_segment_job *j, struct str first, struct str last);
/* Finds a live row. False tells nothing about the row. */
bool st_segments_get(struct st_segment_job *j, struct str key, struct str *row);

/* ---- for scans ---- */

/* What the cache has from a primary key on. */
struct st_segment_lookup {
	uint32_t table;
	struct str pk;
	uint64_t now_us;
	bool would_fill;
	bool
	    begins_shard; /* so no scan may come to refill the keys before pk */
	/* Out. */
	const struct st_segment *segment; /* to be released; or NULL */
	struct str start, end;            /* the range that the answer is for */
	/* In key order. Their bytes live as long as the segment. */
	struct st_segment_change *changes;
	uint32_t n_changes;
	bool worn; /* the changes have cost as much as a new segment would */
	/* 0, or the size of a segment to add from `start`. */
	uint32_t fill_rows;
};
void st_segments_find(
    struct st_segment_job *j, struct arena *a, struct st_segment_lookup *l);
/* Copies rows that the job has read, and keeps the copy if no write may have
 * overtaken it. Either way the job may use the copy, and must release it. */
const struct st_segment *st_segments_add(
    struct st_segment_job *j, const struct st_segment *rows);
/* Offers what the job has read under a changed key to later jobs. */
void st_segment_learn(struct st_segment_job *j, const struct st_segment *g,
    struct str key, struct str value);
/* `g` may be NULL. */
void st_segment_release(const struct st_segment *g);

/* Estimates the percentage of a table that repeated scans do not find: the part
 * that does not fit, and the part that recent scans found changing too fast. */
uint32_t st_segments_missing(const struct st_segment_job *j, uint32_t table,
    uint64_t rows, uint64_t bytes);

/* Data that is derived from a segment lives as long as the segment. */
struct st_segment_part {
	struct arena *arena; /* a root, which holds this struct too */
	struct str name;
	const void *data;
	struct st_segment_part *next;
};
/* Returns NULL if the segment has no part of that name. */
const struct st_segment_part *st_segment_part(
    const struct st_segment *g, struct str name);
/* Whether the cache keeps the segment, and has room for another part. */
bool st_segment_has_room(struct st_segment_job *j, const struct st_segment *g);
void st_segment_attach(struct st_segment_job *j, const struct st_segment *g,
    struct st_segment_part *part);

#endif
