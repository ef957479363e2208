/* The inside of scans: scan.c (pages), scan_walk.c (slices over the slots'
 * ranges), scan_keys.c (an index' rows by primary key), scan_row.c (what
 * becomes of a row). */
#ifndef STORAGE_READ_SCAN_INT_H
#define STORAGE_READ_SCAN_INT_H

#include "expr/expr.h"
#include "storage/rows/index.h"
#include "storage/runtime/node_int.h"

/* Where a scan stands: everything before it is done. */
struct st_scan_position {
	uint64_t returned; /* rows, over all pages: for the limit */
	uint32_t slot;     /* index in the list of slots */
	bool begun;        /* key is the last one seen, in that slot */
	bool by_rows;      /* there the index is of no use (scan_keys.c) */
	/* Without its prefix: of the index when that gives the order, else a
	 * primary key. */
	struct str key;
};

struct st_scan_wanted {
	uint32_t *ids;
	uint32_t *types; /* what the filter takes each for; 0 = not used */
	uint32_t n;
	uint64_t bits[CL_COLUMNS_MAX / 64 + 1]; /* ids to return */
};

struct st_scan {
	struct st_node *node;
	struct arena *arena; /* the request's */
	struct arena *job;   /* a root: an engine thread's during a slice */
	struct arena *row;   /* its child, emptied for each row */
	const struct cl_scan *m;
	const struct cl_table *table; /* NULL: a system table */
	const struct cl_index *index; /* NULL: by primary key */
	const struct cl_key_range *among;
	uint32_t n_among; /* 0: all is wanted */
	struct expr *filter;
	struct st_scan_wanted wanted;
	uint32_t bytes_max;

	/* Of the page; a slice that is run again starts from `at` and the
	 * counts that it found. */
	struct st_scan_position at;
	struct cl_row *rows;
	uint32_t n_rows, cap_rows;
	uint64_t bytes;
	uint64_t count, scanned;
	uint64_t astray; /* entries of an index without a row */
	bool end, full;
	bool mismatch; /* a value is not of the type the filter expects */
	bool unready;  /* the index is not filled in here */
	struct err *err;
};

/* Takes in what a cursor stands at: a row, or an entry of the index; end, full,
 * err or mismatch end the page. In a job. */
void st_scan_take(
    struct st_scan *s, struct kv *kv, struct str key, struct str value);

/* The same for a row, given with its key, that may not be in the index' ranges.
 */
void st_scan_take_if(struct st_scan *s, const struct ex_index *keys,
    struct str key, struct str value);
/* How long the columns of an entry are; false, with s->err: it is malformed. */
bool st_scan_columns(
    struct st_scan *s, struct str key, struct str value, size_t *columns);

struct st_scan_slice {
	struct st_scan *scan;
	struct arena *arena;   /* of bounds and ranges: child of the job's */
	struct st_scan before; /* to start again from */
	bool finished;         /* nothing is left in any slot */
	uint64_t until_us;
	uint64_t rows_max;
};
#define ST_SCAN_SLICE_US 10000u
bool st_scan_page_ends(const struct st_scan *s);
/* A job, with the slice as argument; begins by undoing an earlier attempt. */
void st_scan_slice(struct kv *kv, void *arg);

/* One slot's range, with a cursor on its next row. */
struct st_scan_range {
	struct kv_cur *cur;
	uint32_t slot; /* index */
	struct str lo, hi;
	struct str key, value;
	struct buf spare; /* room for a key */
	bool live;
	uint64_t rows; /* of the table in that slot; UINT64_MAX: not known */
};
/* Opens it on the first key of the slot, behind `from` unless that is NULL;
 * `taken`: this slot had that very key. The caller closes the cursor. */
void st_scan_range_open(struct kv *kv, struct st_scan_slice *sl,
    struct st_scan_range *r, const struct str *from, bool taken);
void st_scan_range_next(struct st_scan *s, struct st_scan_range *r);
/* Forwards, to the first key at or above that one, which has its prefix. */
void st_scan_range_seek(
    struct st_scan *s, struct st_scan_range *r, struct str key);
/* After so many rows: is the page, or the slice, over? */
bool st_scan_slice_ends(const struct st_scan_slice *sl, uint64_t looked);
/* All up to that key, which has its prefix, is done. */
void st_scan_stand_at(struct st_scan *s, uint32_t slot, struct str key);

/* Goes on in the slot where an unordered scan by an index stands; true when
 * that slot is done. */
bool st_scan_by_keys(struct kv *kv, struct st_scan_slice *sl);

#endif
