/* Estimates of scans of partitioned tables. */
#ifndef SQL_PLAN_PARTITION_COST_H
#define SQL_PLAN_PARTITION_COST_H

#include "sql/plan/estimate.h"

/* A request that overlaps others costs this share of a round trip. */
#define SQL_OVERLAPPED_TRIP 0.3

/* What is asked of the scan. */
struct sql_partition_demand {
	const struct sql_lookup *lookup; /* may be NULL */
	const struct sql_query *order;   /* may be NULL */
	double wanted;                   /* rows; 0: all */
};

/* As sql_estimate_lookup and sql_estimate_ordered, if r has partitions. */
bool sql_estimate_partitions(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, struct sql_partition_demand how,
    struct sql_estimate *out);
/* Returns how many partitions of r the conditions leave; 1 for a plain table.
 */
double sql_tables_read(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs);
/* As sql_can_push, but it accepts a partitioned table too. */
bool sql_can_push_to_partitions(struct sql_exec *x, const struct sql_rel *r);

#endif
