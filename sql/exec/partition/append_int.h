/* The state that append_plan.c and append.c share. */
#ifndef SQL_EXEC_PARTITION_APPEND_INT_H
#define SQL_EXEC_PARTITION_APPEND_INT_H

#include "base/heap.h"
#include "sql/exec/partition/append.h"
#include "sql/exec/partition/leaves.h"

#define SQL_APPEND_WINDOW_MAX 32u /* scans that are started ahead */

/* The plan of one partition. */
struct branch {
	uint32_t number;               /* in `branches` */
	const struct sql_query *query; /* with the partition for its ancestor */
	struct sql_node *scan, *top;
	bool ordered; /* the scan returns the query's order */
	/* In a merge: its next row, and the sort key of that. */
	const struct val *row;
	struct buf key;
};

struct append {
	struct sql_node node;
	const struct sql_query *query;
	struct val *flat;
	struct sql_leaves leaves;
	struct branch **branches; /* the first `planned` are set */
	bool wants_order;
	bool limited; /* the query stops after few rows of that order */

	/* What the reader has asked for. */
	uint64_t limit;
	uint64_t top; /* it sorts the rows itself, and keeps so many */
	bool few;
	const struct ex_program *program;
	const struct expr **sent; /* NULL: all columns */

	/* The rows of merged branches have the sort keys, and then the table's
	 * columns of the base row. NULL: branches return base rows. */
	struct expr **outs;
	uint32_t n_outs;
	struct sql_sort_key *keys;

	/* The numbers of branches that are planned, have requested rows, and
	 * have been read from. */
	uint32_t planned, started, opened;
	uint32_t window;   /* branches that may be started and not yet read */
	uint32_t current;  /* the branch of the last row */
	struct heap heap;  /* the branches of a merge that have a row */
	uint32_t n_staged; /* of these, those not of SQL_STAGE_ANY */
};

static inline struct append *
append_of(const struct sql_node *n)
{
	ASSERT(sql_is_append(n));
	return (struct append *)(uintptr_t)n;
}

struct append *sql_append_new(struct sql_exec *x);
/* Plans the first n branches, unless that is done. May yield. */
struct err *sql_append_plan(struct append *p, uint32_t n);

#endif
