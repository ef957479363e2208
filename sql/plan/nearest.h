/* Nearest-neighbour order: ORDER BY the distance between an indexed spatial
 * value or vector and a constant (doc/internals/ordering.md).
 *
 * The table is read in *rings* of growing distance, each by an ordinary scan
 * and sort. The rings partition the rows of one snapshot, and the last ring has
 * no outer limit, so their radii affect only the speed.
 *
 * A vector index finds the nearest rows, and not those within a radius. So a
 * *ranked* ring has a number of rows, and its last one gives the radius.
 *
 * If the nodes can search an index of rectangles (expr/inverted/proximity.h),
 * the first rings are ranked too. With a known number of rows, one is enough.
 */
#ifndef SQL_PLAN_NEAREST_H
#define SQL_PLAN_NEAREST_H

#include "sql/plan/goal.h"

struct sql_rings {
	struct sql_planning planning;
	const struct sql_path *table;
	struct sql_goal goal; /* over the table alone */
	/* A sort above a select list, which each ring copies above its scan. */
	const struct sql_plan_node *sort;
	uint64_t ranked; /* the rows of the first ring; 0: it has a radius */
	/* Set by sql_rings_plan: */
	struct expr *distance;
};

/* How far an execution has come. All zero at first. */
struct sql_ring_position {
	uint32_t rings;
	double radius; /* of the last one; infinite if no other follows */
	uint64_t rows; /* in these rings; the executor counts them */
	double nearest, farthest; /* among the sample rows, if there are any */
	/* Ranked rings use these two instead of the radius. */
	struct val
	    last; /* the distance of the last row; the executor sets it */
	uint64_t
	    full; /* `rows` if the last ring is full, so that more may follow */
};

/* A quick test of whether the first term may be such a distance. */
bool sql_may_be_nearest(const struct sql_goal *g);
/* Returns the cost of the first `wanted` rows of the table in the order of the
 * term. It is infinite if rings cannot supply that order. */
double sql_rings_cost(struct sql_exec *x, const struct sql_path *table,
    const struct sql_term *term, double wanted);
/* Returns how many of the table's rows are cheaper to find by ranked rings than
 * by reading all of them. */
double sql_ranked_rows_max(const struct sql_path *table);
/* Returns the index in which the nodes can search for the path's rows by their
 * values of e, and sets *column to its position there. Otherwise NULL. */
const struct cl_index *sql_searchable_index(struct sql_exec *x,
    const struct sql_path *table, const struct expr *e, uint32_t *column);
/* Makes a scan by primary key ask the index for its candidates. */
struct ex_term_query;
void sql_scan_by_terms(struct sql_plan_node *scan, const struct cl_index *index,
    const struct ex_term_query *q);
struct sql_plan_node *sql_rings_plan(const struct sql_rings *how);
/* Plans the ring after *at, and advances *at. Sets *out to NULL at the end. */
struct err *sql_next_ring(const struct sql_rings *r,
    struct sql_ring_position *at, struct sql_plan_node **out);

#endif
