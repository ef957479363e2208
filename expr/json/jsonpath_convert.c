/* The methods of SQL/JSON paths that convert an item to a number, a boolean or
 * a string. */
#include "expr/json/json_int.h"
#include "expr/json/jsonpath.h"
#include "expr/numeric/digits.h"
#include "expr/numeric/numeric.h"
#include "expr/type_impl.h"

struct conversion {
	struct arena *arena;
	const struct jp_node *method;
	const char *name;
	enum json_kind kind;
	struct str text; /* without the quotes of a string */
};

#define FAIL(c, ...)                                                           \
	ERR((c)->arena, ERRCODE_NON_NUMERIC_SQL_JSON_ITEM, __VA_ARGS__)

static struct err *
misapplied(const struct conversion *c, const char *kinds)
{
	return FAIL(c,
	    "jsonpath item method .%s() can only be applied to a %s value",
	    c->name, kinds);
}

static struct err *
invalid(const struct conversion *c, const char *type)
{
	return FAIL(c,
	    "argument \"%.*s\" of jsonpath item method .%s() is invalid for "
	    "type %s",
	    STR_FMT(c->text), c->name, type);
}

static bool
read_as(
    const struct conversion *c, uint32_t type, struct str text, struct val *v)
{
	struct ex_env env = ex_env_default;

	env.no_compat = true; /* an index may store the result */
	return !ex_in(c->arena, &env, type, -1, text, v);
}

/* A number is rounded, but a string must be an integer. */
static struct err *
to_integer(const struct conversion *c, struct str *out)
{
	uint32_t type = c->method->kind == JP_BIGINT ? EX_INT8 : EX_INT4;
	struct val v;

	if (!read_as(
		c, c->kind == JSON_STRING ? type : EX_NUMERIC, c->text, &v) ||
	    (v.type == EX_NUMERIC && num_to_int(c->arena, v.u.s, type, &v.u.i)))
		return invalid(c, c->name);
	*out = num_of_i64(c->arena, v.u.i);
	return NULL;
}

static struct err *
modifier(const struct conversion *c, const struct jp_node *argument,
    const char *what, int32_t *out)
{
	struct val v = val_int(EX_INT4, 0);

	if (argument && !read_as(c, EX_INT4, argument->text, &v))
		return FAIL(c,
		    "%s of jsonpath item method .%s() is out of range for type "
		    "integer",
		    what, c->name);
	*out = (int32_t)v.u.i;
	return NULL;
}

static struct err *
to_decimal(const struct conversion *c, struct str *out)
{
	int32_t limits[2] = {0}, typmod;

	if (num_parse_spelled(c->arena, c->text, out))
		return invalid(c, "numeric");
	if (num_scale(*out) < 0)
		return FAIL(c,
		    "NaN or Infinity is not allowed for jsonpath item method "
		    ".%s()",
		    c->name);
	if (!c->method->left)
		return NULL;
	TRY(modifier(c, c->method->left, "precision", &limits[0]));
	TRY(modifier(c, c->method->right, "scale", &limits[1]));
	TRY(ex_typmod_in(c->arena, ex_type(EX_NUMERIC), limits, 2, &typmod));
	return num_typmod(c->arena, *out, typmod, out) ? invalid(c, "numeric")
						       : NULL;
}

static struct err *
to_number(const struct conversion *c, struct buf *b)
{
	enum jp_kind method = c->method->kind;
	struct str x = STR_NONE;

	if (c->kind != JSON_STRING && c->kind != JSON_NUMBER)
		return misapplied(c, "string or numeric");
	TRY(method == JP_BIGINT || method == JP_INTEGER ? to_integer(c, &x)
							: to_decimal(c, &x));
	num_text(b, x);
	return NULL;
}

static struct err *
to_boolean(const struct conversion *c, struct buf *b)
{
	bool number = c->kind == JSON_NUMBER;
	struct val v;

	if (!number && c->kind != JSON_STRING && c->kind != JSON_BOOL)
		return misapplied(c, "boolean, string, or numeric");
	if (ex_trim(c->text).len < c->text.len ||
	    !read_as(c, number ? EX_INT4 : EX_BOOL, c->text, &v))
		return invalid(c, "boolean");
	buf_str(b, (number ? v.u.i != 0 : v.u.b) ? STR("true") : STR("false"));
	return NULL;
}

static struct err *
to_string(const struct conversion *c, struct buf *b)
{
	if (c->kind != JSON_STRING && c->kind != JSON_NUMBER &&
	    c->kind != JSON_BOOL)
		return misapplied(c, "boolean, string, numeric, or datetime");
	json_quote(b, c->text);
	return NULL;
}

struct err *
ex_jsonpath_convert(
    struct arena *a, const struct jp_node *method, struct jp_item *v)
{
	struct conversion c = {a, method, ex_jsonpath_name(method->kind),
	    json_kind(v->json), v->json};
	struct buf b;

	if (v->moment && method->kind != JP_STRING)
		c.kind = JSON_BAD;
	if (c.kind == JSON_STRING)
		TRY(ex_json_unquote(a, v->json, &c.text));
	buf_init(&b, a);
	TRY(method->kind == JP_STRING    ? to_string(&c, &b)
	    : method->kind == JP_BOOLEAN ? to_boolean(&c, &b)
					 : to_number(&c, &b));
	*v = (struct jp_item){buf_view(&b), NULL};
	return NULL;
}
