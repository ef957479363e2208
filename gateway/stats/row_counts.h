/* The nodes' row counts as one statement sees them. Both calls can wait. */
#ifndef GATEWAY_STATS_ROW_COUNTS_H
#define GATEWAY_STATS_ROW_COUNTS_H

#include "gateway/system/skaidb/counts.h"

struct gw_counts_cache;
struct gw_session;

/* Of a table's rows, or of an index's entries. The first call fetches the
 * counts of all tables. */
struct gw_table_count gw_counts_of(struct gw_session *s, uint32_t id);
/* A replica counts a commit when it applies it, which can be after the client
 * was told. Waits briefly until all replicas of the table (or NULL) have done
 * so; only for the first few tables of a statement. */
void gw_counts_await(struct gw_session *s, const struct cl_table *t);
void gw_counts_forget(struct gw_counts_cache **cache);

#endif
