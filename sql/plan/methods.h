/* The plan methods that the enable_* parameters turn off. The planner still
 * uses such a method where no other one can answer the query. */
#ifndef SQL_PLAN_METHODS_H
#define SQL_PLAN_METHODS_H

/* Bits of sql_env.disabled. */
enum sql_method {
	SQL_METHOD_SEQSCAN = 1 << 0,
	SQL_METHOD_INDEXSCAN = 1 << 1,
	SQL_METHOD_INDEXONLYSCAN = 1 << 2,
	SQL_METHOD_BITMAPSCAN = 1 << 3,
	SQL_METHOD_HASHJOIN = 1 << 4,
	SQL_METHOD_NESTLOOP = 1 << 5,
	SQL_METHOD_HASHAGG = 1 << 6,
	SQL_METHOD_SORT = 1 << 7,
	SQL_METHOD_INCREMENTAL_SORT = 1 << 8,
	SQL_METHOD_MATERIAL = 1 << 9,
	SQL_METHOD_MEMOIZE = 1 << 10,
	SQL_METHOD_PARTITION_PRUNING = 1 << 11,
	SQL_METHOD_ASYNC_APPEND = 1 << 12,
	SQL_METHOD_REPARTITION = 1 << 13,
	/* Not a method: prices that follow the size and latency of the cluster.
	 */
	SQL_METHOD_NETWORK_COSTS = 1 << 14,
	/* Not a method: without these prices, the planner always repartitions.
	 */
	SQL_METHOD_REPARTITION_COSTS = 1 << 15
};

/* Added to the cost of a path whose method is turned off. */
#define SQL_COST_DISABLED 1e10

#endif
