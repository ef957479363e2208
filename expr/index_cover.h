/* Which columns can be read from the entries of an index, without their rows.
 */
#ifndef EXPR_INDEX_COVER_H
#define EXPR_INDEX_COVER_H

#include "cluster/catalog.h"
#include "expr/type.h"

/* The key of some types loses part of a value, such as the scale of a numeric.
 */
static inline bool
ex_index_covers(
    const struct cl_table *t, const struct cl_index *index, uint32_t column)
{
	const struct cl_column *c = cl_table_column_id(t, column);
	const struct ex_type *type = c && !t->open ? ex_type(c->type) : NULL;

	if (!type || !type->key_exact)
		return false;
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (index->columns[i].column == column &&
		    !index->columns[i].locale.len)
			return true;
	return cl_table_in_key(t, column);
}

#endif
