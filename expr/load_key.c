#include "expr/load_key.h"

#include "expr/scalar/integer.h"

/* An ordinary block of type uuid has these bytes before its number. */
#define UUID_BLOCK_HEAD STR("\xff\xff\xff\xff\xff\xff\xff\xff")

static const struct cl_column *
first_not_null(const struct cl_column *columns, uint32_t n)
{
	for (const struct cl_column *c = columns; c < columns + n; c++)
		if (cl_column_is_visible(c) && c->flags & CL_COL_NOT_NULL)
			return c;
	return NULL;
}

uint32_t
ex_block_type(const struct cl_column *columns, uint32_t n)
{
	const struct cl_column *c = first_not_null(columns, n);

	return c && c->type == EX_UUID ? EX_UUID : EX_INT8;
}

struct val
ex_block_value(struct arena *a, uint32_t type, uint64_t block)
{
	struct buf b = {.arena = a};

	if (type != EX_UUID)
		return val_int(type, (int64_t)block);
	buf_str(&b, UUID_BLOCK_HEAD);
	buf_be64(&b, block);
	return val_str(type, buf_view(&b));
}

/* A row must store the column, which rules out missing and generated values.
 * Only ordered tables have the same shards under both keys. */
const struct cl_column *
ex_load_column(const struct cl_table *t)
{
	const struct cl_column *c;

	if (t->n_pkey != 2 || cl_table_has_key(t) || t->open || !t->ordered ||
	    t->partitioning.strategy || cl_id_is_temp(t->id))
		return NULL;
	c = first_not_null(t->columns, t->n_columns);
	if (!c || c->missing.len || c->generated)
		return NULL;
	return (cl_table_column_id(t, t->pkey[0])->type == EX_UUID
		       ? c->type == EX_UUID
		       : ex_is_integer(c->type))
		   ? c
		   : NULL;
}

bool
ex_is_load_value(struct val v)
{
	if (v.null)
		return false;
	return v.type == EX_UUID ? !str_has_prefix(v.u.s, UUID_BLOCK_HEAD)
				 : v.u.i < (int64_t)EX_FIRST_BLOCK;
}
