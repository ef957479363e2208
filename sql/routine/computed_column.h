/* The hidden columns that hold results of stored functions for indexes
 * (sql/define/computed.h). */
#ifndef SQL_ROUTINE_COMPUTED_COLUMN_H
#define SQL_ROUTINE_COMPUTED_COLUMN_H

#include "cluster/catalog.h"

static inline bool
sql_column_is_computed(const struct cl_table *t, const struct cl_column *c)
{
	/* The columns of a hidden key are NOT NULL. */
	return c->flags == CL_COL_HIDDEN && !t->open;
}

#endif
