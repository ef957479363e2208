/* Rows of a partitioned table that disappear while a statement waits for them.
 *
 * A row that another transaction has moved to a different partition looks like
 * one that it has deleted. Skipping it could lose an update, so the statement
 * fails, and the gateway runs it again with a new snapshot. */
#ifndef SQL_ROUTE_VANISHED_H
#define SQL_ROUTE_VANISHED_H

#include "sql/source.h"

struct sql_exec;

/* Call this for a row of t that the statement has read with `stamp`, and that
 * seems to be gone. Returns 40001 if t is partitioned, and another transaction
 * has changed or deleted the row. May yield. */
struct err *sql_check_vanished(struct sql_exec *x, struct arena *a,
    const struct cl_table *t, struct str key, cl_stamp stamp);
/* Whether e is that error. */
bool sql_is_vanished(const struct err *e);

#endif
