#include "expr/t/forms.h"

static bool
describe(void *arg, struct arena *a, uint32_t oid, struct ex_user_type *out)
{
	static const struct ex_field pair[] = {
	    {"n", EX_INT4, -1}, {"s", EX_VARCHAR, 3 + 4}};
	static const struct ex_field nested[] = {{"p", FORMS_PAIR, -1},
	    {"ps", FORMS_PAIR | EX_USER_ARRAY, -1}, {"x", EX_NUMERIC, -1}};

	(void)arg;
	(void)a;
	out->name = oid == FORMS_PAIR ? "pair" : "nested";
	out->shape = oid == FORMS_PAIR ? (struct ex_shape){2, pair, NULL}
				       : (struct ex_shape){3, nested, NULL};
	return oid == FORMS_PAIR || oid == FORMS_NESTED;
}

const struct ex_user_types forms_types = {.describe = describe};

struct str
forms_text(struct arena *a, struct val v)
{
	struct buf b;

	buf_init(&b, a);
	ex_out(&b, &ex_env_default, v);
	return str_c(buf_cstr(&b));
}

struct str
forms_key(struct arena *a, struct cl_key_order o, struct val v)
{
	struct buf b;

	buf_init(&b, a);
	ex_key_put(&b, CL_TAG_NONE, o, v);
	return buf_view(&b);
}

const char *
forms_disagree(struct arena *a, struct val v)
{
	const struct ex_type *t = ex_type(v.type);
	struct val back = {.type = v.type};
	struct buf b;
	struct cur c;

	if (!t->row_dec(a, v.u.s, &back) || back.type != v.type ||
	    !str_eq(back.u.s, v.u.s))
		return "row";
	if (ex_in(a, &ex_env_default, v.type, -1, forms_text(a, v), &back) ||
	    t->cmp(v, back) != 0)
		return "text";
	buf_init(&b, a);
	ex_send(&b, v);
	if (ex_recv(a, v.type, -1, buf_view(&b), &back) || t->cmp(v, back) != 0)
		return "binary";
	c = cur_of(forms_key(a, CL_KEY_DESC, v));
	if (!ex_key_get(&c, CL_KEY_DESC, a, v.type, &back) || !cur_done(&c) ||
	    t->cmp(v, back) != 0)
		return "key";
	return NULL;
}
