/* Turns the rows of one side of a join into a condition on the other side. */
#ifndef SQL_EXEC_JOIN_LOOKUP_H
#define SQL_EXEC_JOIN_LOOKUP_H

#include "sql/exec/join.h"
#include "sql/exec/join_table.h"

/* The values that one batch of outer rows looks for. */
struct sql_sought {
	struct sql_exec *x;
	const struct sql_join_spec *spec;
	struct arena *arena;
	struct sql_sought_arm *arms;
	struct buf key;
	size_t bytes;
	/* Out. */
	uint32_t n_values; /* of the arm with the most; 0: no row can match */
	bool full;         /* one scan cannot take many more */
	bool everything;   /* some row may match any inner row */
};

void sql_sought_init(struct sql_sought *s, struct sql_exec *x, struct arena *a,
    const struct sql_join_spec *spec);
/* Adds the outer row in the base row. */
struct err *sql_sought_add(struct sql_sought *s);
/* Returns a folded condition that all partners of the batch satisfy. */
struct expr *sql_sought_condition(
    const struct sql_sought *s, struct sql_exec *run);

/* Sets *out to `outer key IN (its values in the table of inner rows)`, or to
 * NULL if there are more than `most`. Overwrites the inner side of the base
 * row. */
struct err *sql_key_filter(const struct sql_node *join,
    const struct sql_join_spec *spec, const struct sql_join_table *inner,
    uint32_t key, double most, struct expr **out);

#endif
