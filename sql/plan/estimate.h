/* Estimates of what reading one table returns and costs.
 *
 * They rest on the table's row count and statistics (selectivity.h). No
 * function here changes its arguments. Each may yield to fetch a count or
 * statistics. */
#ifndef SQL_PLAN_ESTIMATE_H
#define SQL_PLAN_ESTIMATE_H

#include "sql/plan/tree.h"

/* Costs are in units of one row that a cursor reads at a node. */
#define SQL_COST_ROW_SENT   3.0   /* sending a row to the gateway */
#define SQL_COST_SEEK       4.0   /* positioning a cursor at a node */
#define SQL_COST_POINT      10.0  /* reading a row by its key */
#define SQL_COST_ROUND_TRIP 400.0 /* one request to a node, and its reply */

enum sql_access_kind {
	SQL_ACCESS_NONE,       /* the conditions are never true */
	SQL_ACCESS_POINTS,     /* by primary keys, or by a unique index */
	SQL_ACCESS_PARTITIONS, /* by ranges within known partitions */
	SQL_ACCESS_RANGES,     /* by ranges, from every node */
	SQL_ACCESS_FULL        /* the whole table, from every node */
};

struct sql_estimate {
	double table_rows; /* at least 1 */
	double rows;       /* that satisfy all conditions; at least 1 */
	double cost;
	enum sql_access_kind access;
	double startup; /* the part of the cost that precedes the first row */
};

/* Estimates a scan of table r under n folded conditions, which refer to no
 * other relation. Conditions that are marked as taken are ignored. */
void sql_estimate_scan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conj *conjs, uint32_t n,
    struct sql_estimate *out);

/* Values that are not known yet: each of the expressions over the table will be
 * compared for equality, with n_values combinations of values in all. */
struct sql_lookup {
	struct expr *const *exprs;
	uint32_t n_exprs;
	uint32_t n_values;
	/* Each combination also bounds this expression; may be NULL. */
	struct expr *range;
	bool lower, upper;
};
/* Estimates one batch of a lookup join: the scan with `lookup` added. */
void sql_estimate_lookup(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, const struct sql_lookup *lookup,
    struct sql_estimate *out);

/* Returns the estimated number of rows of a table, at least 1. */
double sql_table_rows(struct sql_exec *x, const struct cl_table *t);
/* Returns the estimated number of distinct values of e in table r, at least 1.
 */
double sql_distinct_values(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *e);
/* Returns the fraction of the rows of table r that satisfy a condition. */
double sql_selectivity(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *cond);

/* Estimates a scan of r that returns rows in the order of q->sort, and stops
 * after `wanted` of them (0: all). Returns false if no key has that order. Only
 * q->sort and q->outs are read. */
bool sql_estimate_ordered(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conj *conjs, uint32_t n,
    double wanted, struct sql_estimate *out);
/* Returns the cost of sorting rows, of which `wanted` are kept (0: all). */
double sql_sort_cost(double rows, double wanted);
/* Returns the cost of one request to every node that a scan of t asks. */
double sql_round_trip_cost(struct sql_exec *x, const struct cl_table *t);

/* The values of an expression over one table. */
struct sql_values_estimate {
	double distinct;      /* at least 1; NULL is not counted */
	double null_fraction; /* this and the next: of all rows */
	double top_fraction;  /* with the most common value */
	bool sampled;         /* false: these are guesses */
};
void sql_estimate_values(struct sql_exec *x, const struct sql_rel *r,
    const struct expr *e, struct sql_values_estimate *out);
/* Returns the fraction of all pairs of rows of two tables in which a = b. */
double sql_equality_selectivity(struct sql_exec *x, const struct sql_rel *ra,
    const struct expr *a, const struct sql_rel *rb, const struct expr *b);
/* Returns the number of distinct combinations of n expressions among so many
 * base rows of q. */
double sql_group_count(struct sql_exec *x, const struct sql_query *q,
    struct expr *const *es, uint32_t n, double rows);
/* Returns the average bytes of the columns of table r that the query reads. */
uint32_t sql_row_width(struct sql_exec *x, const struct sql_rel *r);

#endif
