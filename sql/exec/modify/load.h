/* Lets the caller of an INSERT or an inserter divert its rows to a copy of the
 * table, between two batches. That is the executor's part of a direct load
 * (doc/internals/large-writes.md).
 *
 * The run goes on computing and checking rows by its plan. It no longer checks
 * foreign keys, not even for the earlier rows: that is left to the caller. */
#ifndef SQL_EXEC_MODIFY_LOAD_H
#define SQL_EXEC_MODIFY_LOAD_H

#include "sql/sql.h"

struct sql_exec;

struct sql_load {
	/* Precedes each batch but the last, until it has set the fields below.
	 * `bytes` is about the stored size of the batch. May yield. */
	struct err *(*step)(struct sql_load *l, uint32_t rows, size_t bytes);
	/* An INSERT calls it with its outcome, which the result replaces. The
	 * user of an inserter does the same by itself. */
	struct err *(*end)(struct sql_load *l, struct err *e);
	/* Whether the table's defaults and constraints, or the statement, may
	 * call a stored routine. Valid during `step`. */
	bool calls_routines;

	/* The copy has the columns and the key of the table. */
	const struct sql_env *env;
	const struct cl_table *copy;
	struct sql_source *source;
};

/* Offers l to the latest run that was opened on `src`, before its first row.
 * Returns the table, or NULL if that run does more than insert into one table,
 * or reads that table. The caller must rule out triggers. */
const struct cl_table *sql_load_offer(
    struct sql_source *src, struct sql_load *l);

/* ---- for the executor ---- */

/* The load that was offered to x, or NULL. */
struct sql_load *sql_load_of(const struct sql_exec *x);
/* Whether x writes its rows to a copy of its table. */
bool sql_load_is_direct(const struct sql_exec *x);

#endif
