/* An index over the inner rows of a join whose condition has ranges, sets or
 * ORs. It finds the candidates of an outer row without visiting the other rows.
 */
#ifndef SQL_EXEC_JOIN_INDEX_H
#define SQL_EXEC_JOIN_INDEX_H

#include "sql/exec/join.h"
#include "sql/exec/join_table.h"

struct sql_join_index;

/* Returns an empty index in `a` for the arms of the join. */
struct sql_join_index *sql_join_index_new(struct arena *a,
    const struct sql_node *node, const struct sql_join_spec *spec);
/* Adds a row whose values are also in the base row. No probe may precede it. */
struct err *sql_join_index_add(
    struct sql_join_index *ix, struct sql_join_row *row);
/* Starts the search for the outer row in the base row. */
struct err *sql_join_index_probe(struct sql_join_index *ix);
/* Returns each candidate once, and then NULL. All partners are among them.
 * *passes if the candidate is known to satisfy spec->cond. */
struct sql_join_row *sql_join_index_next(
    struct sql_join_index *ix, bool *passes);

#endif
