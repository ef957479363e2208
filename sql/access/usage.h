/* Counts the scans and rows of a session's transaction for the cumulative
 * statistics. The sql_count functions do nothing without source->usage. */
#ifndef SQL_ACCESS_USAGE_H
#define SQL_ACCESS_USAGE_H

#include "base/map.h"
#include "cluster/tally.h"
#include "sql/source.h"

struct sql_used {
	uint32_t oid;
	bool listed;
	struct sql_used *next;
	struct cl_tally tally;
};

struct sql_usage {
	struct cl_tally database; /* without the counts of relations */
	struct sql_used *used;    /* the relations that have counts */
	struct sql_used *latest;
	const struct cl_catalog *(*catalog)(struct sql_usage *u); /* current */
	struct arena *arena;
	struct map *by_oid; /* struct sql_used; reused by later transactions */
};

void sql_usage_init(struct sql_usage *u, struct arena *parent);
void sql_usage_clear(struct sql_usage *u);

/* sql_usage_cut undoes the counting since the mark, which is made in `a`. `u`
 * may be NULL. */
struct sql_usage_mark *sql_usage_mark(
    const struct sql_usage *u, struct arena *a);
void sql_usage_cut(struct sql_usage *u, const struct sql_usage_mark *m);

/* Counts the searches of each index that a scan uses, or else a sequential
 * scan. Returns whether the rows of the scan are to be counted. */
bool sql_count_scan(struct sql_source *s, const struct sql_scan_req *what);
/* Counts rows that such a scan has read, before any filter. */
void sql_count_rows(
    struct sql_source *s, const struct sql_scan_req *what, uint64_t n);
/* Counts searches of the key of a table, or of an index's table of entries. */
void sql_count_searches(struct sql_source *s, const struct cl_table *t,
    uint64_t searches, uint64_t rows);
/* As sql_count_searches, for the result of sql_source_ops.get. */
void sql_count_found(struct sql_source *s, const struct cl_table *t,
    const bool *found, size_t n);
/* Counts a row that was inserted, updated or deleted. */
void sql_count_change(
    struct sql_source *s, const struct cl_table *t, enum cl_count_kind kind);
/* Counts a row or an index entry that is to be written to the nodes. */
void sql_count_write(struct sql_source *s, size_t bytes);
/* Counts a VACUUM of the table at that Unix time. `u` may be NULL. */
void sql_count_vacuum(
    struct sql_usage *u, const struct cl_table *t, uint64_t now_us);

#endif
