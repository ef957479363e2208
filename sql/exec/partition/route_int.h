/* What the files that write to partitioned tables share. */
#ifndef SQL_EXEC_PARTITION_ROUTE_INT_H
#define SQL_EXEC_PARTITION_ROUTE_INT_H

#include "sql/exec/partition/route.h"
#include "sql/partition/tree.h"

/* A partition that the statement writes to through `root`. */
struct sql_leaf {
	const struct cl_table *root, *table;
	uint32_t *at; /* by column of root: its index here, or UINT32_MAX */
	uint32_t *extra, n_extra; /* indexes of the columns that root lacks */
	bool has_triggers;
	bool admitted; /* by sql_env.may_route */
	struct sql_triggers *on_insert, *on_update, *on_delete;
	const struct sql_change *update; /* that `change` was made from */
	struct sql_change change;
	struct sql_indexes indexes;
	const struct sql_arbiters *on; /* that `arbiters` were made from */
	struct sql_arbiters arbiters;
};

static inline bool
sql_is_extra_column(const struct cl_table *root, const struct cl_column *c)
{
	return sql_column_visible(c) && !cl_table_column(root, c->name);
}

/* ---- route.c ---- */
/* The partition of a routed key. */
struct err *sql_leaf_of_key(struct sql_exec *x, const struct cl_table *root,
    struct str key, struct sql_leaf **out);
/* Convert a row, which may be NULL, between the layouts. */
struct val *sql_row_to_leaf(
    struct arena *a, const struct sql_leaf *l, const struct val *row);
void sql_row_from_leaf(
    const struct sql_leaf *l, const struct val *row, struct val *out);

#endif
