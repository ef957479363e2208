/* The constructors that sql_build calls; plan/tree.h describes their nodes. A
 * constructor may put helpers, such as a lookahead, below its own node. */
#ifndef SQL_EXEC_BUILD_H
#define SQL_EXEC_BUILD_H

#include "sql/exec/exec_int.h"

/* Makes a node above one child. */
typedef struct sql_node *sql_build_fn(
    const struct sql_plan_node *plan, struct sql_node *child);

sql_build_fn sql_build_agg, sql_build_buffer, sql_build_colocated,
    sql_build_count, sql_build_distinct, sql_build_filter, sql_build_keyed,
    sql_build_late_fetch, sql_build_limit, sql_build_lock, sql_build_mark,
    sql_build_partial, sql_build_reserve, sql_build_run_limit,
    sql_build_scatter, sql_build_select, sql_build_sort, sql_build_unique_keys,
    sql_build_window;

/* Makes any other node, and builds its children itself. */
typedef struct err *sql_build_tree_fn(struct sql_exec *x,
    const struct sql_plan_node *plan, struct sql_node **out);

sql_build_tree_fn sql_build_append, sql_build_broadcast, sql_build_cte,
    sql_build_exchange, sql_build_function, sql_build_join, sql_build_lateral,
    sql_build_merge, sql_build_recursion, sql_build_scan, sql_build_rings,
    sql_build_setop, sql_build_staged, sql_build_subquery, sql_build_union,
    sql_build_virtual, sql_build_working;

extern const struct sql_services sql_executor_services;

#endif
