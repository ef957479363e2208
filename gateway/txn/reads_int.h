/* The inside of what a transaction has read: reads.c (looking again),
 * reads_source.c (remembering), reads_open.c (the columns of open tables),
 * reads_schema.c (schema changes). */
#ifndef GATEWAY_TXN_READS_INT_H
#define GATEWAY_TXN_READS_INT_H

#include "base/list.h"
#include "base/map.h"
#include "gateway/txn/reads.h"

/* What identifies a read after its index has been rebuilt or dropped. */
struct gw_read_origin {
	uint32_t table; /* the id of the indexed table */
	uint32_t index; /* an OID; 0: the read used no index */
};

/* A row that was read by key. */
struct gw_read_row {
	struct list link;
	uint32_t table;
	struct gw_read_origin origin;
	struct str key;
	cl_stamp stamp; /* 0: it was not there */
	bool of_newest; /* it was also locked, or read without the snapshot */
	/* Only checks of keys have found it, so it just has to exist. They
	 * read the newest version, which may differ from that of a query. */
	bool key_only;
	/* Unless `exact` is set, a version with the same values in these
	 * columns would have done as well. */
	bool exact;
	uint64_t columns; /* bits by id */
	uint64_t digest;  /* ex_value_digest */
};

#define GW_RANGE_KEYS 64u

/* A scan, and what came of it. */
struct gw_read_range {
	struct list link;
	uint32_t table, index; /* index 0: by primary key */
	uint64_t version;      /* of the table */
	uint32_t *columns;     /* that the scan returns, and its filter reads */
	uint32_t n_columns;
	uint64_t unsent; /* as in sql_scan_req */
	struct gw_read_origin origin;
	struct str start, end;
	struct cl_key_range *among;
	uint32_t n_among;
	struct str *places;
	uint32_t n_places;
	struct str filter; /* encoded */
	uint32_t inverted; /* an index, or 0; and its term query, encoded */
	struct str term_request;
	bool reverse;
	/* Rows so far. Not whole: these are all in order up to `last`. */
	uint64_t n;
	bool whole;
	uint64_t digest;
	/* Unless `exact` is set, other versions of the rows would have done as
	 * well if they had the same gw_scanned_row_digest. */
	bool exact;
	uint64_t values;
	struct buf last;
	struct str *keys; /* of an index scan's first GW_RANGE_KEYS rows */
	uint32_t cap_keys;
	bool of_newest;           /* it did not read the snapshot */
	const struct err *failed; /* its filter, on a row behind these */
	/* The nodes have omitted some of at most so many rows, so `digest` is
	 * not valid. Validation computes it from the snapshot. 0: all rows
	 * came. */
	uint64_t omitted;
	bool summarized; /* rows that did not come have affected the result */
};

/* The columns of an open table, as all statements that read it knew them. */
struct gw_read_shape {
	uint32_t table;
	uint32_t n;
	uint32_t *types; /* by column id, below n */
};

struct gw_reads {
	struct arena *arena;
	unsigned refs;
	struct gw_stmt *stmt;         /* that commits it */
	struct gw_snapshot *snapshot; /* of the reads; set at COMMIT */
	uint32_t max;
	uint32_t n_rows, n_ranges;
	bool full;
	/* A row is a sample, which has no key that a condition could name. */
	bool has_samples;
	struct map *by_key;
	struct list rows, ranges;
	struct map *queried; /* ids of the tables that queries have read */
	struct map *shapes;  /* by table */
	/* The catalog of the first statement that named each table, by its id.
	 */
	struct map *bound;
	bool has_trees; /* one of them has partitions or inheritance children */
	/* Reads that can be escalated may take up `max` entries, so the others
	 * get as many again. */
	bool escalates;
	struct map *escalated; /* by table: the range that covers all of it */
	/* Ids of tables that count as read entirely, see gw_reads_undo. */
	struct map *undone;
	/* By table and version: the version that the transaction's own DDL has
	 * made of it. May be NULL. */
	struct map *own_versions;
	/* Whether a precondition requires the version of a row of which less
	 * was read; and the write buffer before the first precondition. */
	enum {
		GW_READS_UNUSED,
		GW_READS_EXACT,
		GW_READS_STRICTER,
		GW_READS_WITHDRAWN
	} conditions;
	struct gw_overlay_mark unconditioned;
};

/* As gw_reads_row, for a query that has read `row` from the snapshot, with at
 * most a KEY SHARE lock. `vals` is NULL if it has seen more than their values,
 * or no row. */
struct err *gw_reads_values(struct gw_reads *r, struct arena *a,
    const struct sql_get_req *what, struct str key, cl_stamp stamp,
    const struct val *vals);
/* Adds a hash of the row's position and values to *sum. Returns false if only
 * its version can stand for what the scan has read. */
bool gw_scanned_row_digest(struct arena *a, const struct sql_scan_req *what,
    const struct sql_row *row, uint64_t *sum);
/* Whether keys and ranges of existing tables describe all reads. */
bool gw_reads_have_keys(const struct gw_reads *r, const struct gw_stmt *s);
/* The part of a scan's range that the transaction has consumed. */
struct cl_key_range gw_read_range_consumed(
    struct arena *a, const struct gw_read_range *r);

/* One read that may have changed: a row or a range. */
struct gw_suspect {
	const struct gw_read_row *row;
	const struct gw_read_range *range;
};
/* Repeats the read, and returns true if it differs. An error or a schema change
 * gives false. */
bool gw_suspect_changed(const struct gw_reads *r, struct gw_stmt *s,
    struct arena *a, struct gw_suspect read);

/* NULL when there is no room for it. */
struct gw_read_range *gw_reads_range(
    struct gw_reads *r, const struct sql_scan_req *what);
/* Is it what the scan's filter made of a row, and not trouble of the cluster's?
 * e may be NULL. */
bool gw_reads_filter_failed(
    const struct sql_scan_req *what, const struct err *e);

/* A statement was bound with this open table, and is about to read it. */
void gw_reads_shape(struct gw_reads *r, const struct cl_table *t);
/* A scan of the columns that are new since, or have a new type; there may be
 * none. */
struct sql_scan_req gw_shape_news(
    const struct gw_read_shape *x, struct arena *a, const struct cl_table *now);
/* *fits: that scan ends before its limit, and no row has what is new. */
struct err *gw_shape_fits(const struct gw_read_shape *x, struct sql_source *src,
    struct arena *a, const struct sql_scan_req *news, bool *fits);

struct gw_read_origin gw_read_origin(
    const struct cl_table *t, const struct cl_index *index);
/* *same: the scan has the same digest in the transaction's snapshot and in that
 * of src. It is false if the nodes have discarded the former. */
struct err *gw_reads_same_digest(const struct gw_reads *r,
    struct sql_source *src, struct arena *a, const struct sql_scan_req *what,
    bool *same);
/* Whether reads of the table mean the same under its present definition. The
 * functions below require this. They read at the commit timestamp, or the
 * newest rows in a check that precedes the validation. */
bool gw_reads_can_repeat(
    const struct gw_reads *r, struct arena *a, uint32_t table);
/* Returns the index that REINDEX has put in the place of of.index, or NULL. */
const struct cl_index *gw_reads_successor(
    const struct gw_reads *r, struct gw_read_origin of);
/* *same: no row of the table differs from the snapshot's. */
struct err *gw_reads_same_table(
    const struct gw_reads *r, struct arena *a, uint32_t table, bool *same);
/* *same: x has in the range the n entry rows that its predecessor had there. */
struct err *gw_reads_same_entries(const struct gw_reads *r, struct arena *a,
    const struct cl_index *x, struct sql_scan_req range, uint64_t n,
    bool *same);

#endif
