/* Errors for a row that a statement cannot follow to its newest version.
 *
 * Skipping the row could lose an update, so the statement fails with 40001. The
 * gateway may then restart it with a new snapshot. */
#ifndef SQL_CONSTRAINT_VANISHED_H
#define SQL_CONSTRAINT_VANISHED_H

#include "sql/source.h"

/* For a row that changed again at each of many attempts. */
struct err *sql_lost_race(struct arena *a);
/* `restart` says that a new snapshot would let the statement find the row. The
 * first error is for SQL_FATE_UNKNOWN, the second for SQL_FATE_LEFT. */
struct err *sql_vanished_error(struct arena *a, bool restart);
struct err *sql_moved_error(struct arena *a, bool restart);
/* Whether e is one of the two with `restart`; and whether it is the second. */
bool sql_is_vanished(const struct err *e);
bool sql_is_moved(const struct err *e);
/* Whether e may depend on a row's values, so that a newer version of the row
 * might not cause it. */
bool sql_is_about_row(const struct err *e);
/* Returns 40001 for a row with SQL_STAMP_SHADOWED. */
struct err *sql_check_unshadowed(struct arena *a, cl_stamp stamp);

#endif
