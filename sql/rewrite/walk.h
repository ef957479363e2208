/* Visits the expressions of a bound query, and of the subqueries in its FROM.
 */
#ifndef SQL_REWRITE_WALK_H
#define SQL_REWRITE_WALK_H

#include "sql/bind/bind_int.h"

#define SQL_WALK_EFFECTS 1u

struct sql_exec;

struct sql_walk {
	struct sql_exec *x; /* NULL outside a run */
	/* Is called for each node, until it returns true. */
	bool (*expr)(const struct expr *e, void *walk);
	/* If set, it decides how to descend into each relation. */
	void (*rel)(struct sql_walk *w, const struct sql_rel *r);
	/* For the visitor. The walk itself adds SQL_WALK_EFFECTS for a query
	 * that locks rows or is too deep to visit. */
	unsigned found;
	bool matched; /* `expr` has returned true, or the query is too deep */
};

/* e and es may be NULL. The input is all but the select list and the limits. */
void sql_walk_expr(struct sql_walk *w, const struct expr *e);
void sql_walk_list(struct sql_walk *w, struct expr *const *es, uint32_t n);
void sql_walk_tree(struct sql_walk *w, const struct sql_join_node *j);
void sql_walk_grouping(struct sql_walk *w, const struct sql_query *q);
void sql_walk_input(struct sql_walk *w, const struct sql_query *q);
void sql_walk_query(struct sql_walk *w, const struct sql_query *q);

#endif
