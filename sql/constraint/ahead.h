/* What a statement is about to ask of its table source (sql_source_ops.ahead).
 * It is only a hint: the calls follow as they would without it. */
#ifndef SQL_CONSTRAINT_AHEAD_H
#define SQL_CONSTRAINT_AHEAD_H

#include "sql/source.h"

/* A key that a foreign key needs; `table` is sql_foreign.key. */
struct sql_parent {
	const struct cl_table *table;
	struct str key;
};

struct sql_ahead {
	const struct sql_write *writes; /* of the next `write` or `finish` */
	size_t n_writes;
	struct sql_parent *parents; /* a key may come several times */
	uint32_t n_parents;
	/* The statement looks up exactly these parents and then calls `finish`.
	 * If that reports the writes as changed, the statement starts over with
	 * a new hint. So the source may report the parents as found, and leave
	 * the check to its commit. */
	bool retries;
};

#endif
