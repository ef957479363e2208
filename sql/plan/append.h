/* The plan for a scan of a partitioned table (doc/internals/partitioning.md).
 */
#ifndef SQL_PLAN_APPEND_H
#define SQL_PLAN_APPEND_H

#include "sql/plan/leaves.h"
#include "sql/plan/scan.h"

/* The plan of one partition. */
struct sql_branch {
	const struct sql_query *query; /* with the partition for its ancestor */
	struct sql_plan_node *scan, *top;
	bool ordered; /* the scan returns the query's order */
};

struct sql_append_spec {
	struct sql_plan_node node;
	struct sql_leaves leaves;
	struct sql_branch **branches;
	uint32_t planned; /* so many first branches are set */
	bool wants_order;
	bool limited; /* the query stops after few rows of that order */

	/* What the reader has asked for. */
	uint64_t limit;
	uint64_t top; /* it sorts the rows itself, and keeps so many */
	bool few;
	bool reads_all; /* it needs every partition */
	const struct ex_program *program;
	const struct expr **sent; /* NULL: all columns */

	/* The rows of merged branches have the sort keys, and then the table's
	 * columns of the base row. NULL: branches return base rows. */
	struct expr **outs;
	uint32_t n_outs;
	struct sql_sort_key *keys;
};

/* Plans the first n branches, unless that is done. May yield. */
struct err *sql_plan_branches(struct sql_append_spec *p, uint32_t n);
/* As sql_scan_plan, for the partitions of r that the conditions leave. If q
 * sorts the rows of r alone, the node may do that and set its `sorted`. */
struct err *sql_append_plan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_plan_node **out);

/* Whether n is such a node, and gets its order by sorting each partition. */
bool sql_append_sorts(const struct sql_plan_node *n);
/* Makes the node read its partitions in turn, each still by the key that it has
 * chosen for the order. *scans lists their scans, and ends with NULL. */
struct err *sql_append_unmerged(
    struct sql_plan_node *n, struct sql_plan_node ***scans);
/* As sql_scan_send_only, for the partitions whose scans allow it. */
void sql_append_send_only(struct sql_plan_node *n, const struct expr **read);
/* Tells the node that its query q reads at most `wanted` of its rows, after
 * sorting them; 0: all. */
void sql_append_take_limit(
    struct sql_plan_node *n, const struct sql_query *q, uint64_t wanted);
/* Returns the partial aggregates of q over the node's rows, or NULL if the
 * storage nodes are not to compute them. */
struct sql_plan_node *sql_append_groups(
    struct sql_plan_node *n, const struct sql_query *q);
/* As sql_scan_expect_few, sql_scan_run and sql_count_plan. */
void sql_append_expect_few(struct sql_plan_node *n);
bool sql_append_run(struct sql_plan_node *n, const struct ex_program *program);
struct sql_plan_node *sql_append_count(struct sql_plan_node *n);

#endif
