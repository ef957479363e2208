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

/* Work that runs while requests are in flight. It may yield, but must not wait
 * for another transaction. False means that the requests had the wrong keys. */
struct sql_overlap {
	bool (*run)(struct sql_overlap *o);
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
	/* If set, the keys of the writes are predicted, and this confirms them.
	 * The source runs it at most once, and only beside its own requests. */
	struct sql_overlap *confirm;
	/* With `confirm`: ON CONFLICT looks up the only write's key in this
	 * way. */
	const struct sql_get_req *lookup;
	/* Instead of all the above: rows that a query reads from its snapshot.
	 */
	const struct sql_parent *reads;
	uint32_t n_reads;
};

#endif
