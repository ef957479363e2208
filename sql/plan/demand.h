/* What the reader of a subquery tells its planner, in sql_query.demand. */
#ifndef SQL_PLAN_DEMAND_H
#define SQL_PLAN_DEMAND_H

#include "expr/pushdown/program.h"
#include "sql/plan/tree.h"

struct sql_demand {
	double rows;  /* that the reader will probably pull; 0: all */
	double share; /* and at least this share of all rows, a few at a time */
	/* The reader discards the rows whose rank in their window partition is
	 * above this. Without `ties` the rank is the row number. 0: none. */
	uint64_t rank;
	enum ex_ties ties;
	uint64_t per_group; /* rows that DISTINCT ON keeps; 0: one */
	double cost;        /* out: of `rows` rows; infinite if unknown */
	/* It reads one of so many partitions that their parent's statistics
	 * have to do. */
	bool among_many;
};

/* Returns a copy of q with a demand of its own, which starts as that of q. */
struct sql_query *sql_with_demand(struct arena *a, const struct sql_query *q);

#endif
