/* Raw scans, from which backups and the archive are made: the stored rows of
 * one id as of a stamp, or all their versions within an interval of stamps.
 * Rows are neither decoded nor copied (doc/internals/backup.md). */
#ifndef GATEWAY_KV_SOURCE_VERSIONS_H
#define GATEWAY_KV_SOURCE_VERSIONS_H

#include "cluster/group_set.h"
#include "gateway/worker/stmt.h"

/* An id under which rows are stored: a table, the entries of a unique or global
 * index, a sequence, CL_TABLE_OUTCOMES, CL_TABLE_OBJECTS or CL_TABLE_NAMES. */
struct gw_raw_table {
	uint32_t id;
	/* Where its rows were last known to be. A scan follows a table that has
	 * moved since, so this matters only for one that has been dropped. */
	uint32_t placement;
};

/* Returns false if the catalog has no such rows under that id. */
bool gw_raw_table_of(
    const struct cl_catalog *c, uint32_t id, struct gw_raw_table *t);
/* Returns all such ids of a catalog in rising order, allocated in `a`. The
 * first two are the catalog's own tables. */
struct gw_raw_table *gw_raw_tables(
    struct arena *a, const struct cl_catalog *c, uint32_t *n);

/* Whether the placement, which may be NULL, has only dropped tables, and a
 * quorum of one of its groups needs nodes that are dead or being removed. A
 * removal waits for the reader's hold. */
bool gw_raw_is_abandoned(
    const struct cl_catalog *c, const struct cl_placement *p);

struct gw_raw_request {
	struct gw_raw_table table;
	cl_stamp until; /* not 0 */
	/* 0: the live rows as of `until`. Otherwise every version with a stamp
	 * in (since, until], tombstones included. */
	cl_stamp since;
	/* With `since`, from CL_FEATURE_LOGICAL_REPLICATION on: see
	 * CL_HINT_CHANGES. */
	bool changes;
	/* Without it, from that level on: a range of primary keys; may be
	 * empty. */
	struct str start, end;
	/* Groups that are not asked; may be NULL. It outlives the scan. */
	const struct cl_group_set *skipped;
};

enum gw_raw_status {
	GW_RAW_ROWS, /* the page has at least one row */
	GW_RAW_END,  /* all rows have been returned */
	/* The versions of one key do not fit into a page. The caller discards
	 * what it has received, and uses a shorter interval. */
	GW_RAW_TOO_MANY,
	/* The result cannot be known any more: a
	 * node lacks versions as of `until` or tombstones above `since`, or the
	 * rows of a dropped table are gone. */
	GW_RAW_LOST
};

struct gw_raw_page {
	enum gw_raw_status status;
	/* Whole keys with their slot field, and values with their header
	 * (cluster/row.h). They are valid until the next call. Pages come in no
	 * particular order. The versions of a key are adjacent in one page,
	 * newest first. */
	const struct cl_row *rows;
	uint32_t n_rows;
	/* The highest over all pages so far, so it is final at GW_RAW_END. 0:
	 * no version is missing. Otherwise it is in (since, until]: versions
	 * that were replaced at or before this stamp may be missing, so states
	 * can be reconstructed for `since` and from this stamp on, but not in
	 * between. */
	cl_stamp exact_from;
	const char *why; /* for GW_RAW_LOST: a clause for an error message */
	/* For GW_RAW_LOST: only `until` is too old, as after a replica's move.
	 * A scan with the same `since` and a new `until` may succeed. */
	bool too_old;
};

struct gw_raw_scan;

/* Begins a scan in a child of `a`, and sends its first requests, so several
 * open scans wait for the nodes side by side. `s` outlives the scan and is used
 * by one fiber; the scan takes its deadlines and its cancel flag from it, but
 * neither its catalog nor its snapshot. Reads are always linearizable. */
struct err *gw_raw_open(struct gw_stmt *s, struct arena *a,
    const struct gw_raw_request *req, struct gw_raw_scan **out);
/* Waits for the next page. After an error (57P03 if a group stays unreachable,
 * 57014 after a cancel), which is allocated in `a`, or any status but
 * GW_RAW_ROWS, the scan can only be closed. */
struct err *gw_raw_next(
    struct gw_raw_scan *scan, struct arena *a, struct gw_raw_page *page);
void gw_raw_close(struct gw_raw_scan *scan);

#endif
