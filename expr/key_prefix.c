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

		if (cl_index_column_is_keyed(&own))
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

/* Counts the leading columns that have the same bytes in both keys. */
static uint32_t
shared_columns(const struct cl_table *t, const struct cl_index *index)
{
	uint32_t n = 0;

	for (; n < t->n_pkey && n < index->n_columns; n++) {
		struct cl_index_column own = ex_key_column(t, index, n);

		if (own.column != t->pkey[n] || own.desc || own.nulls_first ||
		    own.type != ex_key_column(t, NULL, n).type)
			break;
	}
	return n;
}

/* Returns as many whole columns of a bound as it has, up to n. */
static struct str
leading_columns(
    struct arena *a, const struct cl_table *t, struct str bound, uint32_t n)
{
	size_t len = 0;

	while (n && !len)
		len = ex_key_prefix_length(a, t, NULL, bound, n--);
	return str_of(bound.p, len);
}

struct cl_key_range
ex_index_row_bounds(struct arena *a, const struct cl_table *t,
    const struct cl_index *index, struct cl_key_range entries)
{
	uint32_t n =
	    index->inverted || index->exclusion ? 0 : shared_columns(t, index);
	struct str first = leading_columns(a, t, entries.start, n);
	struct str last = leading_columns(a, t, entries.end, n);
	struct str after = cl_key_after_prefix(a, first);

	if (last.len == entries.end.len)
		return (struct cl_key_range){first, last};
	/* The successor of a prefix need not consist of whole columns. */
	if (str_cmp(entries.end, after) > 0)
		after = cl_key_after_prefix(a, last);
	return (struct cl_key_range){first, after};
}

struct cl_key_range
ex_read_row_bounds(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_read_item *r)
{
	struct cl_key_range keys = {r->start, r->end};
	const struct cl_index *index;

	if (r->kind != CL_READ_RANGE)
		keys.end = cl_key_after(a, r->start);
	if (!r->index)
		return keys;
	index = cl_catalog_index(c, r->index);
	return index && index->table == t->id
		   ? ex_index_row_bounds(a, t, index, keys)
		   : (struct cl_key_range){STR_NONE, STR_NONE};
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
