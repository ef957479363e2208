/* Rows and bytes of tables, as the nodes count them. */
#ifndef GATEWAY_SYSTEM_SKAIDB_COUNTS_H
#define GATEWAY_SYSTEM_SKAIDB_COUNTS_H

#include "cluster/shards.h"
#include "gateway/worker/stmt.h"

struct gw_table_count {
	uint32_t table;
	uint64_t rows;
	uint64_t bytes;
};

/* Of every table, each row once, from the members that answer in time; *missing
 * is how many do not. In `a`. */
struct err *gw_counts(struct gw_stmt *s, struct arena *a,
    struct gw_table_count **counts, uint32_t *n, uint32_t *missing);
/* The same, waiting for the members until `deadline_us` at most. */
struct err *gw_counts_by(struct gw_stmt *s, struct arena *a,
    uint64_t deadline_us, struct gw_table_count **counts, uint32_t *n,
    uint32_t *missing);

/* As gw_counts, for the table with this id; 0 means every table. */
struct err *gw_counts_for(struct gw_stmt *s, struct arena *a, uint32_t table,
    struct gw_table_count **counts, uint32_t *n, uint32_t *missing);

/* Looks a table up in such a result. One that it lacks has no rows. */
struct gw_table_count gw_counts_find(
    const struct gw_table_count *counts, uint32_t n, uint32_t table);

/* What one copy has when the copies that these members hold of a table
 * have `sum` together: exact where all copies are equal and all were heard. */
uint64_t gw_counts_once(struct cl_owners owners, const uint32_t *heard,
    uint32_t n_heard, uint64_t sum);

#endif
