/* The computed columns of an index, as a query would write them. */
#ifndef SQL_PLAN_INDEX_TREE_H
#define SQL_PLAN_INDEX_TREE_H

#include "sql/plan/plan_int.h"

/* Returns the expression or equality key in column i of the index, over the
 * base row; NULL if the query does not read all of its columns. */
struct expr *sql_index_column_tree(struct sql_exec *x, const struct sql_rel *r,
    const struct cl_index *index, uint32_t i);

#endif
