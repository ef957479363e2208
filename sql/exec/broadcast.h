/* A broadcast join: the gateway reads the small sides of some joins and sends
 * them to the nodes, which join them with the rows of one large table. */
#ifndef SQL_EXEC_BROADCAST_H
#define SQL_EXEC_BROADCAST_H

#include "sql/exec/pushdown.h"
#include "sql/plan/path.h"

/* What the gateway needs beside the ex_program_side. */
struct sql_broadcast_side {
	const struct sql_path *path;
	struct expr **keys; /* over the side's rows */
	/* For each key: so many values become a condition of the scan. */
	uint32_t *list_max;
};

struct sql_broadcast {
	struct sql_planning planning;
	/* The plan that runs instead if a side turns out too large. */
	const struct sql_path *ordinary;
	const struct sql_path *table;
	struct ex_program program; /* over the base row, without rows so far */
	struct sql_broadcast_side *sides;
	struct expr *indexed_key; /* is expected to select an index; or NULL */
};

/* The node returns base rows, and the computed rows of a GROUP program. */
struct err *sql_broadcast_node(
    const struct sql_broadcast *spec, struct sql_node **out);
bool sql_is_broadcast(const struct sql_node *n);
/* Whether the row that it returned last is a computed one. */
bool sql_broadcast_computed(const struct sql_node *n);

#endif
