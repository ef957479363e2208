/* The planner's statistics at a gateway (doc/internals/statistics.md). Any of
 * these calls may yield, unless it says otherwise. */
#ifndef GATEWAY_ANALYZE_ANALYZE_H
#define GATEWAY_ANALYZE_ANALYZE_H

#include "gateway/worker/stmt.h"
#include "sql/analyze/analyze.h"

/* The rows that only one session sees: its uncommitted writes, or the rows of
 * its temporary tables. */
struct gw_own_rows {
	uint64_t size; /* keys in all tables */
	uint64_t (*count)(const struct gw_own_rows *own, uint32_t table);
	/* Whether the session has changed or deleted a stored row. */
	bool (*replaces)(
	    const struct gw_own_rows *own, uint32_t table, struct str key);
	/* Advances to the row above row->key, or returns false. */
	bool (*next)(
	    const struct gw_own_rows *own, uint32_t table, struct cl_row *row);
};

/* Starts the worker's automatic analysis if necessary, and gives a new session
 * its state, in `a`. It does not yield. */
void gw_analyze_attach(
    struct gw_worker *w, struct arena *a, struct gw_ops *ops);
/* Handles the letter ANALYZED. It does not yield. */
void gw_analyze_receive(struct gw_worker *w, const struct cl_analyzed *m);

/* ---- reading ---- */

/* As gw_stats_rows, but after a bulk write of this gateway it first waits until
 * the leaders have applied that. */
uint64_t gw_rows_for_plan(struct gw_stmt *s, const struct cl_table *t);
/* For sql_source_ops.statistics. The result lives as long as `a`. `own` may be
 * NULL. */
const struct sql_statistics *gw_statistics_for_plan(struct gw_stmt *s,
    struct arena *a, const struct cl_table *t, const struct gw_own_rows *own);
/* For views: the newest statistics, or NULL. It starts no analysis. */
const struct sql_statistics *gw_statistics_newest(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
/* Returns the latest analysis of each of up to CL_OBJECTS_MAX tables, or NULL
 * if no node answers. */
const struct cl_analysis *gw_analyses_of(struct gw_stmt *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n);

/* ---- ANALYZE ---- */

/* Analyzes the table, and with `partitions` also each table below it. If the
 * result rests on uncommitted rows or `uncommitted` definitions, only the
 * session sees it, and gw_analyze_end repeats the analysis. */
struct gw_analyze {
	struct sql_analyze how; /* without `previous` and `check` */
	const struct gw_own_rows *own;
	bool partitions, uncommitted;
	uint64_t rows, sampled; /* out */
};
struct err *gw_analyze(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct gw_analyze *job);
/* Stores the shared statistics of a table for its rewritten copy, if it can. */
void gw_statistics_pass_on(struct gw_stmt *s, struct arena *a,
    const struct cl_table *from, const struct cl_table *to);
/* Tells the other workers which tables this one has analyzed. */
void gw_analyze_announce(struct gw_worker *w);
/* To be called when a transaction has ended and released its locks. Returns a
 * warning, in `a`, if the transaction's imports could not be stored. */
struct err *gw_analyze_end(
    struct gw_worker *w, struct arena *a, struct gw_ops *ops, bool committed);

/* ---- imports; none of these calls yields ---- */

/* Replaces the table's statistics by an encoded `body`. Only the session sees
 * them until gw_analyze_end. */
void gw_statistics_import(struct gw_stmt *s, const struct cl_table *t,
    struct str body, uint64_t rows);
/* The numbers of a transaction's savepoints ascend from 1. */
void gw_statistics_savepoint(struct gw_ops *ops, uint32_t savepoint);
/* Discards what was imported since that savepoint. */
void gw_statistics_back(struct gw_ops *ops, uint32_t savepoint);

/* ---- before ids are reused (cluster/object_ids.h) ---- */

/* Forgets the worker's statistics of the ids that this lap or a later one
 * lists. */
void gw_analyze_forget_listed(
    struct gw_worker *w, const struct cl_catalog *c, uint32_t lap);
/* Forgets the session's statistics of these temporary ids. */
void gw_analyze_forget_own(struct gw_ops *ops, struct cl_id_range ids);

#endif
