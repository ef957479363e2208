/* OLD and NEW of a rewrite rule (doc/internals/rules.md).
 *
 * A rule's action joins the rows of the statement that it rewrites, which is
 * its *source*. The columns of OLD and NEW stand for expressions over those
 * rows, so each reference evaluates its expression again, as in PostgreSQL. */
#ifndef SQL_BIND_RULE_ROWS_H
#define SQL_BIND_RULE_ROWS_H

#include "sql/bind/bind_int.h"

enum sql_rule_side { SQL_OLD, SQL_NEW, SQL_RULE_SIDES };

struct sql_rule_rows {
	const struct cl_object *relation;
	const struct cl_table *table;
	/* Returns its base row. NULL: there is one row without columns. */
	struct sql_query *query;
	/* By column of `table`, over that row. NULL: the event has no such row.
	 */
	struct expr **values[SQL_RULE_SIDES];
	/* What the rule reads, by 1 + the position among the visible columns.
	 * They are no needs of the statement. */
	struct sql_need *read[SQL_RULE_SIDES];
	/* The query of an action that is to join the rows, or NULL. */
	const struct sql_select *reader;
	/* Once they are joined: their columns, over the action's base row. */
	struct expr **joined;
};

/* Rows of a table or view, with neither a query nor values yet. */
struct sql_rule_rows *sql_rule_rows_new(
    struct sql_bind *b, const struct cl_object *relation);
/* Binds a rule's WHERE over the base row of rows->query. */
struct err *sql_bind_rule_condition(struct sql_bind *b,
    const struct sql_rule_rows *rows, const struct sql_expr *where,
    struct expr **out);
/* Adds the rows to the FROM of q, and brings OLD and NEW into its scope. */
void sql_join_rule_rows(
    struct sql_bind *b, struct sql_query *q, struct sql_rule_rows *rows);

#endif
