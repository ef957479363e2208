/* Row counts of tables for the planner, cached per worker.
 *
 * A count is fetched from the nodes when it is first needed, when it has aged,
 * and when the gateway has written many rows to the table since. Counts are
 * estimates: no call fails, and none waits long for a node. */
#ifndef GATEWAY_WORKER_STATS_H
#define GATEWAY_WORKER_STATS_H

#include "gateway/worker/stmt.h"

struct gw_stats;
/* Counters of written rows, which all workers of a gateway may share. */
struct gw_write_counts;

struct gw_write_counts *gw_write_counts_new(struct arena *a);
/* The cache lives in `a`, and has write counters of its own at first. */
struct gw_stats *gw_stats_new(struct arena *a);
/* Makes the cache use shared counters, which must outlive it. */
void gw_stats_share(struct gw_stats *st, struct gw_write_counts *shared);

/* Records that n rows of a table were inserted, updated or deleted. */
void gw_stats_wrote(struct gw_stats *st, uint32_t table, uint64_t n);
/* The same for a large transaction, which the nodes apply after its commit. */
void gw_stats_loaded(const struct gw_stmt *s, uint32_t table, uint64_t n);
/* Whether the table's last bulk write was such a load by another session. */
bool gw_stats_has_other_loader(const struct gw_stmt *s, uint32_t table);
/* Returns the rows that the gateway has written to the table, or more. */
uint64_t gw_stats_written(const struct gw_stats *st, uint32_t table);
/* Has fn called whenever this worker has written some more rows of a table. */
void gw_stats_watch(
    struct gw_stats *st, void (*fn)(void *arg, uint32_t table), void *arg);
/* Makes all workers fetch the table's count again when they next need it. */
void gw_stats_expire(struct gw_stats *st, uint32_t table);
/* Whether the gateway has written far more rows than the cached count has. */
bool gw_stats_is_outrun(const struct gw_stats *st, uint32_t table);
/* Returns the estimated number of committed rows. May yield. */
uint64_t gw_stats_rows(struct gw_stmt *s, const struct cl_table *t);
/* Returns the percentage of the table that the scan caches could not serve when
 * its count was fetched; 0 if that is not known. */
uint32_t gw_stats_uncached(const struct gw_stats *st, uint32_t table);

#endif
