/* What policies and views add to a data change: conditions on the rows that it
 * finds, and checks of the rows that it writes. */
#ifndef SQL_REWRITE_ROW_CHECK_H
#define SQL_REWRITE_ROW_CHECK_H

#include "sql/rewrite/policy.h"

enum sql_checked_row {
	SQL_CHECK_INSERTED,
	SQL_CHECK_UPDATED,
	SQL_CHECK_CONFLICTING, /* the row that DO UPDATE has met */
	SQL_CHECK_MERGED,      /* the target row of MERGE's UPDATE or DELETE */
	SQL_CHECKED_ROWS
};

struct sql_row_checks {
	struct sql_policy_tests policies[SQL_CHECKED_ROWS];
	/* Check options, innermost first; each has the name of its view. */
	struct sql_policy_tests views;
	/* The conditions of all views, for the row that DO UPDATE has met. */
	struct sql_policy_tests conflicting;
};

/* Adds them to a change whose own clauses are all bound, and settles the
 * privileges that it needs on the relations below a view. */
struct err *sql_restrict_change(struct sql_bind *b, struct sql_change *ch);

#endif
