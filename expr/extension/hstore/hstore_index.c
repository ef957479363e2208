/* The terms of an hstore in gin and gist indexes. They are stored. Each pair
 * has two: "k" and the key; and "p", the key and, unless the value is NULL, a
 * zero byte and the value. */
#include "expr/array/array.h"
#include "expr/extension/hstore/hstore.h"

static void
add_key(struct ex_term_set *s, struct str key)
{
	buf_u8(&s->term, 'k');
	buf_str(&s->term, key);
	ex_term_set_add(s);
}

static void
add_pairs(struct ex_term_set *s, struct val v)
{
	struct hs_map m = ex_hstore_open(v);

	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		buf_u8(&s->term, 'p');
		buf_str(&s->term, p.key);
		if (!p.value.null) {
			buf_u8(&s->term, 0);
			buf_str(&s->term, p.value.u.s);
		}
		ex_term_set_add(s);
	}
}

void
ex_hstore_terms(struct ex_term_set *out, struct val v)
{
	struct hs_map m = ex_hstore_open(v);

	for (uint32_t i = 0; i < m.n; i++)
		add_key(out, ex_hstore_at(&m, i).key);
	add_pairs(out, v);
}

static void
add_keys(struct ex_term_set *s, struct val array)
{
	struct ex_array keys = ex_array_open(array);
	struct val key;

	while (ex_array_next(&keys, &key))
		if (!key.null)
			add_key(s, key.u.s);
}

struct ex_term_query
ex_hstore_query(struct arena *a, const struct ex_term_condition *c)
{
	struct ex_term_set s = ex_term_set_new(a);
	uint32_t id = c->call->u.func->id;

	if (id == (c->side ? HS_FN_CONTAINED : HS_FN_CONTAINS))
		add_pairs(&s, c->value);
	else if (id == HS_FN_EXISTS)
		add_key(&s, c->value.u.s);
	else if (id == HS_FN_EXISTS_ANY || id == HS_FN_EXISTS_ALL)
		add_keys(&s, c->value);
	else
		return (struct ex_term_query){.op = EX_TERM_ANY};
	return ex_term_set_query(
	    &s, id == HS_FN_EXISTS_ANY ? EX_TERM_OR : EX_TERM_AND, c->column);
}
