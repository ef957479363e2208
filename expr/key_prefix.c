#include "expr/key_prefix.h"

#include "cluster/msg.h"
#include "expr/scalar/integer.h"

uint32_t
ex_key_width(const struct cl_table *t, const struct cl_index *index)
{
	return (index ? index->n_columns : 0) + t->n_pkey;
}

struct cl_index_column
ex_key_column(
    const struct cl_table *t, const struct cl_index *index, uint32_t i)
{
	uint32_t id;

	if (index && i < index->n_columns) {
		struct cl_index_column own = index->columns[i];

		if (own.locale.len)
			own.column = 0;
		return own;
	}
	id = t->pkey[index ? i - index->n_columns : i];
	return (struct cl_index_column){
	    .column = id, .type = cl_table_column_id(t, id)->type};
}

size_t
ex_key_prefix_length(struct arena *scratch, const struct cl_table *t,
    const struct cl_index *index, struct str key, uint32_t n)
{
	struct cur c = cur_of(key);

	if (n > ex_key_width(t, index))
		return 0;
	for (uint32_t i = 0; i < n; i++) {
		struct cl_index_column col = ex_key_column(t, index, i);
		struct val v;

		if (!ex_key_get(&c,
			(struct cl_key_order){col.desc, col.nulls_first},
			scratch, col.type, &v))
			return 0;
	}
	return key.len - c.left;
}

static uint32_t
key_type(uint32_t type)
{
	if (ex_is_integer(type))
		return EX_INT8;
	return type == EX_VARCHAR ? EX_TEXT : type;
}

bool
ex_key_put_last(struct buf *b, const struct cl_table *t, struct val v)
{
	if (v.null || !t->n_pkey ||
	    key_type(v.type) !=
		key_type(ex_key_column(t, NULL, t->n_pkey - 1).type) ||
	    (val_has_bytes(v.type) && v.u.s.len > CL_KEY_MAX))
		return false;
	ex_key_put(b, CL_TAG_NONE, CL_KEY_ASC, v);
	return true;
}
