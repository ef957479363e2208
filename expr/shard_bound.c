#include "expr/shard_bound.h"

#include "cluster/key.h"
#include "expr/guarded.h"

#define PADDING 17u /* completes any key column of a fixed length */

/* A bound may end within a column. This reads such a column as a value that
 * begins with its bytes: a round number, or a short string. */
static bool
read_partial(struct arena *a, struct str bytes, struct cl_key_order order,
    uint32_t type, struct val *out)
{
	static const uint8_t endings[][PADDING] = {
	    {0}, {0, 1}, {1}, {0xff, 0xfe}};
	const size_t n = sizeof endings / sizeof *endings;

	/* A uuid is a string of fixed length, so it needs escaped zeros first.
	 */
	for (size_t i = 0; i < n * (type == EX_UUID ? PADDING : 1); i++) {
		struct buf b;
		struct cur c;

		buf_init(&b, a);
		buf_str(&b, bytes);
		for (size_t zeros = i / n; zeros > 0; zeros--)
			buf_be16(&b, order.desc ? 0xff00 : 0x00ff);
		buf_str(&b, str_of(endings[i % n], PADDING));
		c = cur_of(buf_view(&b));
		if (ex_key_get(&c, order, a, type, out))
			return true;
	}
	return false;
}

/* Takes one column off *key. Returns false if it has no text form. */
static bool
put_column(struct buf *b, struct arena *a, const struct ex_env *env,
    struct str *key, struct cl_key_order order, uint32_t type)
{
	struct cur c = cur_of(*key);
	struct buf text;
	struct val v;
	size_t bad;
	bool whole = ex_key_get(&c, order, a, type, &v);

	if (!whole && !read_partial(a, *key, order, type, &v))
		return false;
	buf_init(&text, a);
	if (v.null)
		buf_str(&text, STR("NULL"));
	else if (ex_output(&text, a, env, v, false) ||
		 !str_utf8(buf_view(&text), &bad))
		return false;
	buf_str(b, buf_view(&text));
	*key = whole ? str_skip(*key, key->len - c.left) : STR_NONE;
	return true;
}

/* Returns false beyond the last column. The key of an entry table has the
 * index's columns, and then the table's primary key. */
static bool
key_column(const struct cl_catalog *c, const struct cl_table *t, uint32_t i,
    struct cl_key_order *order, uint32_t *type)
{
	const struct cl_index *x =
	    t->index && t->index->ordered ? t->index : NULL;
	uint32_t leading = x ? x->n_columns : 0;

	if (x)
		t = cl_catalog_table(c, x->table);
	if (i >= leading + t->n_pkey)
		return false;
	if (i < leading) {
		*order = (struct cl_key_order){
		    x->columns[i].desc, x->columns[i].nulls_first};
		*type = x->columns[i].type;
	} else {
		*type = cl_table_column_id(t, t->pkey[i - leading])->type;
	}
	if (t->open)
		*type = 0;
	return true;
}

void
ex_shard_bound_text(struct buf *b, struct arena *a, const struct ex_env *env,
    const struct cl_catalog *c, const struct cl_table *t, struct str key)
{
	for (uint32_t i = 0; key.len; i++) {
		struct cl_key_order order = CL_KEY_ASC;
		uint32_t type;

		buf_str(b, i ? STR(", ") : STR(""));
		if (key_column(c, t, i, &order, &type) &&
		    put_column(b, a, env, &key, order, type))
			continue;
		for (buf_str(b, STR("\\x")); key.len; key = str_skip(key, 1))
			buf_printf(b, "%02x", (uint8_t)key.p[0]);
	}
}
