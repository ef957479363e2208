/* Statements that name rows by their whole primary key. That is known from the
 * bound statement, so a run only has to compute the keys. */
#ifndef SQL_PLAN_POINT_H
#define SQL_PLAN_POINT_H

#include "sql/sql.h"

struct sql_exec;
struct sql_plan_node;
struct sql_query;

struct sql_point {
	const struct cl_table *table;
	/* For each key column, an immutable expression without columns. */
	const struct expr **values;
};

struct sql_points {
	const struct sql_query *query;
	struct sql_point *items;
	uint32_t n;
	/* The statement reads no other rows, unless it finds these. */
	bool complete;
	bool alone; /* the query has one table, and no condition but its key */
};

/* Returns NULL if the statement has no such key and is not complete. */
const struct sql_points *sql_find_points(
    struct arena *a, const struct sql_prepared *p);
/* Returns NULL for a utility, and as sql_find_points. */
const struct sql_points *sql_points_of(const struct sql_prepared *p);
/* Whether a query reads just one row by its key, and does so before it calls
 * any volatile function. */
bool sql_reads_one_row(const struct sql_prepared *p);
/* Computes the primary key from ctx->params. Returns false after an error, and
 * for a NULL or a value that the column cannot have. */
bool sql_point_key(
    const struct ex_ctx *ctx, const struct sql_point *point, struct str *key);
/* Sets *out to the scan for FROM and WHERE of q, or to NULL if that takes the
 * planner. `flat` is the base row. */
struct err *sql_plan_point(struct sql_exec *x, const struct sql_query *q,
    struct val *flat, struct sql_plan_node **out);

/* Whether the statement is an inner join that names one row of each table. Its
 * plan does not depend on the sizes of the tables. */
bool sql_is_point_join(const struct sql_exec *x);
/* Lets the source read the rows of such a join together. */
void sql_announce_points(struct sql_exec *x);

#endif
