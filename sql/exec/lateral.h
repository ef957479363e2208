/* The lateral join: a nested loop whose inner side reads the outer row. */
#ifndef SQL_EXEC_LATERAL_H
#define SQL_EXEC_LATERAL_H

#include "sql/exec/join.h"

/* Makes the node of the inner side in `run`, for the present outer row. */
struct sql_lateral_inner {
	struct err *(*open)(
	    const void *arg, struct sql_exec *run, struct sql_node **out);
	const void *arg;
};

/* The join has no keys. If the inner side is one relation, `rel` is that one
 * and `filter` has its conditions; both may be NULL. */
struct err *sql_lateral_node(struct sql_node *outer,
    const struct sql_join_spec *spec, struct sql_lateral_inner inner,
    const struct sql_rel *rel, const struct sql_conjs *filter,
    struct sql_node **out);

#endif
