/* Reading json and jsonb.  Both are text in memory, jsonb in canonical form. */
#include "base/guard.h"
#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/array/syntax.h"
#include "expr/corrected.h"
#include "expr/func_int.h"
#include "expr/json/json_int.h"
#include "expr/numeric/numeric.h"

static struct err *
malformed(const struct ex_ctx *ctx)
{
	return ERR(ctx->arena, ERRCODE_DATA_CORRUPTED, "malformed JSON value");
}

static struct err *
invalid(const struct ex_ctx *ctx, const char *what)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE, "%s", what);
}

/* ---- finding a part ---- */

/* Element i of an array, from the end when negative; NULL p if none. */
static struct err *
element(const struct ex_ctx *ctx, uint32_t type, struct str v, int64_t i,
    struct str *out)
{
	struct json_iter it = json_iter(v);
	struct str key, val;

	*out = STR_NONE;
	if (json_kind(v) != JSON_ARRAY ||
	    (type == EX_JSONB && jsonb_outline_element(v, i, out)))
		return NULL;
	if (i < 0) {
		int64_t count = 0;

		while (json_next(&it, &key, &val))
			count++;
		i += count;
		it = json_iter(v);
	}
	while (i >= 0 && json_next(&it, &key, &val)) {
		if (i-- == 0)
			*out = val;
	}
	return it.bad ? malformed(ctx) : NULL;
}

static struct err *
member(const struct ex_ctx *ctx, uint32_t type, struct str v, struct str name,
    struct str *out)
{
	if (type == EX_JSONB &&
	    (jsonb_outline_member(ctx->arena, v, name, out) ||
		jsonb_find_member(v, name, out)))
		return NULL;
	return ex_json_member(ctx->arena, v, name, out);
}

BODY(json_field)
{
	struct str part;

	UNUSED(n);
	TRY(member(ctx, args[0].type, args[0].u.s, args[1].u.s, &part));
	return ex_json_part(ctx->arena, part, out);
}

/* PostgreSQL keeps a jsonb scalar as an array of one, and here it shows. */
static bool
is_scalar_element(const struct val *v, int64_t i)
{
	enum json_kind k = json_kind(v->u.s);

	return v->type == EX_JSONB && k != JSON_ARRAY && k != JSON_OBJECT &&
	       (i == 0 || i == -1);
}

BODY(json_element)
{
	struct str part = args[0].u.s;

	UNUSED(n);
	if (!is_scalar_element(&args[0], args[1].u.i))
		TRY(element(
		    ctx, args[0].type, args[0].u.s, args[1].u.i, &part));
	return ex_json_part(ctx->arena, part, out);
}

/* ---- paths ---- */

/* With `lenient` an index is read as PostgreSQL does. Without, as the functions
 * on text paths always have, since indexes may hold their results. */
static struct err *
follow(const struct ex_ctx *ctx, struct val whole, const struct json_path *path,
    bool lenient, struct val *out)
{
	struct ex_work work = {0};
	struct str v = whole.u.s;

	for (uint32_t i = 0; i < path->n && v.p; i++) {
		struct str step = path->step[i];
		int64_t at;

		if (i > JSON_LONG_LOOP)
			TRY(ex_work_check(ctx, &work, "JSON path"));
		if (step.p && json_kind(v) == JSON_OBJECT)
			TRY(member(ctx, whole.type, v, step, &v));
		else if (lenient ? ex_json_subscript(step, &at)
				 : json_path_index(step, &at))
			TRY(element(ctx, whole.type, v, at, &v));
		else
			return NULL;
	}
	return ex_json_part(ctx->arena, v, out);
}

BODY(json_path)
{
	struct json_path path;

	UNUSED(n);
	TRY(ex_json_path_of(ctx->arena, args[1], false, &path));
	return follow(ctx, args[0], &path, args[1].type != EX_TEXT, out);
}

BODY(json_steps)
{
	struct json_path path = ex_json_steps(ctx->arena, args + 1, n - 1);

	return follow(ctx, args[0], &path, true, out);
}

void
ex_json_renew_path(struct arena *a, struct expr *call)
{
	uint32_t id = call->u.func->id;
	struct json_path path;
	struct val *steps, array;
	int64_t at;

	if (id < 1000001 || id > 1000004 || call->args[1]->node != EX_CONST ||
	    call->args[1]->u.con.null ||
	    json_path_parse(a, call->args[1]->u.con.u.s, &path))
		return;
	steps = NEW_N(a, struct val, path.n);
	for (uint32_t i = 0; i < path.n; i++) {
		if (ex_json_subscript(path.step[i], &at) !=
		    json_path_index(path.step[i], &at))
			return;
		steps[i] = val_str(EX_TEXT, path.step[i]);
	}
	if (ex_array_make(a, EX_TEXT, steps, path.n, &array))
		return;
	call->u.func = ex_func(id - 1000001 + 1420201);
	call->args[1] = ex_const(a, array);
}

/* ---- facts ---- */

BODY(json_typeof)
{
	enum json_kind k = json_kind(args[0].u.s);

	UNUSED(n);
	if (k == JSON_BAD)
		return malformed(ctx);
	ex_set_str(out, str_c(ex_json_kind_name(k)));
	return NULL;
}

BODY(json_array_length)
{
	struct json_iter it = json_iter(args[0].u.s);
	enum json_kind k = json_kind(args[0].u.s);
	struct str key, val;
	int64_t count = 0;

	UNUSED(n);
	if (k == JSON_OBJECT)
		return invalid(ctx, "cannot get array length of a non-array");
	if (k != JSON_ARRAY)
		return invalid(ctx, "cannot get array length of a scalar");
	if (args[0].type != EX_JSONB ||
	    !jsonb_outline_length(args[0].u.s, &count))
		while (json_next(&it, &key, &val))
			count++;
	ex_set_int(out, count);
	return it.bad ? malformed(ctx) : NULL;
}

/* Whether a string is a key of the object, or an element of the array. */
static struct err *
has(const struct ex_ctx *ctx, struct str v, struct str name, bool *out)
{
	struct json_iter it = json_iter(v);
	struct str key, val, text;

	*out = false;
	if (jsonb_outline_member(ctx->arena, v, name, &val)) {
		*out = val.p != NULL;
		return NULL;
	}
	if (json_kind(v) == JSON_STRING) {
		if (!json_unquote(ctx->arena, v, &text))
			return malformed(ctx);
		*out = str_eq(text, name);
		return NULL;
	}
	while (!*out && json_next(&it, &key, &val)) {
		struct str s = it.object ? key : val;

		if (json_kind(s) != JSON_STRING)
			continue;
		if (!json_unquote(ctx->arena, s, &text))
			return malformed(ctx);
		*out = str_eq(text, name);
	}
	return it.bad ? malformed(ctx) : NULL;
}

BODY(jsonb_exists)
{
	bool found;

	UNUSED(n);
	TRY(has(ctx, args[0].u.s, args[1].u.s, &found));
	ex_set_bool(out, found);
	return NULL;
}

/* Looks for a name whose presence is `decisive`; the result is that or not. */
static struct err *
exists_among(const struct ex_ctx *ctx, const struct val *args, bool decisive,
    struct val *out)
{
	struct ex_array names = ex_array_open(args[1]);
	struct ex_work work = {0};
	bool found = !decisive;
	struct val name;

	while (found != decisive && ex_array_next(&names, &name)) {
		if (!name.null)
			TRY(has(ctx, args[0].u.s, name.u.s, &found));
		if (names.n > JSON_LONG_LOOP)
			TRY(ex_work_check(ctx, &work, "search of keys"));
	}
	ex_set_bool(out, found);
	return NULL;
}

BODY(jsonb_exists_any)
{
	UNUSED(n);
	return exists_among(ctx, args, true, out);
}

BODY(jsonb_exists_all)
{
	UNUSED(n);
	return exists_among(ctx, args, false, out);
}

/* ---- containment ---- */

#define CONTAINS_DEPTH_MAX 64 /* recursion on a node's fiber */

static bool
same_scalar(struct str x, struct str y)
{
	struct val a = val_str(EX_JSONB, x), b = val_str(EX_JSONB, y);

	return json_kind(x) == json_kind(y) && ex_cmp(a, b) == 0;
}

static struct err *contains(
    const struct ex_ctx *ctx, struct str x, struct str y, int depth, bool *out);

/* Canonical objects spell and order their keys alike, so the search for the
 * next key resumes at `members`. Returns a NULL p if x lacks the key. */
static struct str
next_member(
    struct arena *a, struct str x, struct json_iter *members, struct str key)
{
	struct str name, val;

	if (!mutate("containment_passes_members") &&
	    jsonb_outline_quoted_member(a, x, key, &val))
		return val;
	while (json_next(members, &name, &val))
		if (str_eq(name, key))
			return val;
	return STR_NONE;
}

static struct err *
object_contains(
    const struct ex_ctx *ctx, struct str x, struct str y, int depth, bool *out)
{
	struct json_iter it = json_iter(y), members = json_iter(x);
	struct str key, val;

	*out = true;
	while (*out && json_next(&it, &key, &val)) {
		struct str mine = next_member(ctx->arena, x, &members, key);

		*out = mine.p != NULL;
		if (*out)
			TRY(contains(ctx, mine, val, depth, out));
	}
	return it.bad || members.bad ? malformed(ctx) : NULL;
}

/* Some element of array x contains (or, for scalars, equals) v. */
static struct err *
element_contains(
    const struct ex_ctx *ctx, struct str x, struct str v, int depth, bool *out)
{
	struct json_iter it = json_iter(x);
	struct str key, mine;

	*out = false;
	while (!*out && json_next(&it, &key, &mine)) {
		if (ex_json_is_container(v) != ex_json_is_container(mine))
			continue;
		TRY(contains(ctx, mine, v, depth, out));
	}
	return it.bad ? malformed(ctx) : NULL;
}

static struct err *
array_contains(
    const struct ex_ctx *ctx, struct str x, struct str y, int depth, bool *out)
{
	struct json_iter it = json_iter(y);
	struct ex_work work = {0};
	struct str key, val;

	*out = true;
	for (size_t i = 0; *out && json_next(&it, &key, &val); i++) {
		if (i > JSON_LONG_LOOP)
			TRY(ex_work_check(ctx, &work, "containment"));
		TRY(element_contains(ctx, x, val, depth, out));
	}
	return it.bad ? malformed(ctx) : NULL;
}

static struct err *
contains(
    const struct ex_ctx *ctx, struct str x, struct str y, int depth, bool *out)
{
	*out = false;
	if (depth > CONTAINS_DEPTH_MAX)
		return ERR(ctx->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	if (json_kind(x) == JSON_OBJECT && json_kind(y) == JSON_OBJECT)
		return object_contains(ctx, x, y, depth + 1, out);
	if (json_kind(x) == JSON_ARRAY && json_kind(y) == JSON_ARRAY)
		return array_contains(ctx, x, y, depth + 1, out);
	if (!ex_json_is_container(x) && !ex_json_is_container(y))
		*out = same_scalar(x, y);
	return NULL;
}

/* At the top an array also contains a bare scalar. */
static struct err *
contains_top(
    const struct ex_ctx *ctx, struct str x, struct str y, struct val *out)
{
	bool yes;

	if (json_kind(x) == JSON_ARRAY && !ex_json_is_container(y))
		TRY(element_contains(ctx, x, y, 0, &yes));
	else
		TRY(contains(ctx, x, y, 0, &yes));
	ex_set_bool(out, yes);
	return NULL;
}

BODY(jsonb_contains)
{
	UNUSED(n);
	return contains_top(ctx, args[0].u.s, args[1].u.s, out);
}

BODY(jsonb_contained)
{
	UNUSED(n);
	return contains_top(ctx, args[1].u.s, args[0].u.s, out);
}

/* ---- jsonb to SQL scalars ---- */

static struct err *
cannot_cast(const struct ex_ctx *ctx, struct str v, const struct val *out)
{
	static const char *const what[] = {
	    "value", "object", "array", "string", "numeric", "boolean", "null"};

	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "cannot cast jsonb %s to type %s", what[json_kind(v)],
	    ex_type_format(ctx->arena, out->type, -1));
}

BODY(jsonb_bool)
{
	UNUSED(n);
	if (json_kind(args[0].u.s) != JSON_BOOL)
		return cannot_cast(ctx, args[0].u.s, out);
	ex_set_bool(out, json_trim(args[0].u.s).p[0] == 't');
	return NULL;
}

BODY(jsonb_number)
{
	struct str v = json_trim(args[0].u.s), x;

	UNUSED(n);
	if (json_kind(v) != JSON_NUMBER)
		return cannot_cast(ctx, v, out);
	TRY(num_parse(ctx->arena, v, &x));
	out->null = false;
	if (out->type == EX_NUMERIC) {
		out->u.s = x;
		return NULL;
	}
	if (out->type == EX_FLOAT4 || out->type == EX_FLOAT8)
		return num_to_double(ctx->arena, x, out->type, &out->u.d);
	return num_to_int(ctx->arena, x, out->type, &out->u.i);
}

/* Since version 18, a JSON null casts to NULL. */
BODY(jsonb_cast_18)
{
	if (json_kind(args[0].u.s) == JSON_NULL)
		return NULL;
	return (out->type == EX_BOOL ? jsonb_bool : jsonb_number)(
	    ctx, args, n, out);
}

/* ---- printing ---- */

static void
indent(struct buf *b, int depth)
{
	buf_u8(b, '\n');
	for (int i = 0; i < depth; i++)
		buf_str(b, STR("    "));
}

/* Over the canonical text, byte by byte: nesting costs no stack. */
BODY(jsonb_pretty)
{
	struct str s = args[0].u.s;
	bool in_string = false;
	int depth = 0;
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	for (size_t i = 0; i < s.len; i++) {
		char c = s.p[i];
		bool opens = !in_string && (c == '{' || c == '[');
		bool closes = !in_string && (c == '}' || c == ']');

		guard_poll();
		if (c == '"')
			in_string = !in_string;
		if (closes)
			indent(&b, --depth);
		buf_u8(&b, (uint8_t)c);
		if (in_string && c == '\\' && i + 1 < s.len)
			buf_u8(&b, (uint8_t)s.p[++i]);
		if (opens && s.p[i + 1] != '}' && s.p[i + 1] != ']')
			indent(&b, depth + 1);
		depth += opens;
		if (!in_string && c == ',') {
			indent(&b, depth);
			while (i + 1 < s.len && s.p[i + 1] == ' ')
				i++;
		}
		if (b.len > EX_VALUE_MAX)
			break;
	}
	TRY(ex_room(ctx, b.len));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

#define J    EX_JSON
#define JB   EX_JSONB
#define TXT  EX_TEXT
#define I4   EX_INT4
#define TXTS EX_TEXT_ARRAY
#define TEXT_PATH(id, name, ret, arg)                                          \
	{                                                                      \
		FN_HEAD(id, name, ret, arg, TXT),                              \
		    .fn = json_path, .strict = true, .typed_args = 2,          \
		    .properties = EX_ROBUST                                    \
	}
#define STEPS(id, name, ...)                                                   \
	{                                                                      \
		FN_HEAD(id, name, __VA_ARGS__),                                \
		    .fn = json_steps, .strict = true, .variadic = true         \
	}

static const struct ex_func funcs[] = {
    FN(3949, "json_array_element", json_element, J, J, I4),
    FN(3947, "json_object_field", json_field, J, J, TXT),
    FN_IS(EX_INFALLIBLE, 3215, "jsonb_array_element", json_element, JB, JB, I4),
    FN_IS(EX_INFALLIBLE, 3478, "jsonb_object_field", json_field, JB, JB, TXT),
    FN(3950, "json_array_element_text", json_element, TXT, J, I4),
    FN(3948, "json_object_field_text", json_field, TXT, J, TXT),
    FN_IS(EX_INFALLIBLE, 3216, "jsonb_array_element_text", json_element, TXT,
	JB, I4),
    FN_IS(EX_INFALLIBLE, 3214, "jsonb_object_field_text", json_field, TXT, JB,
	TXT),
    FN_SAFE(4050, "jsonb_contained", jsonb_contained, EX_BOOL, JB, JB),
    FN_SAFE(4047, "jsonb_exists", jsonb_exists, EX_BOOL, JB, TXT),
    FN_SAFE(4046, "jsonb_contains", jsonb_contains, EX_BOOL, JB, JB),
    FN_SAFE(4048, "jsonb_exists_any", jsonb_exists_any, EX_BOOL, JB, TXTS),
    FN_SAFE(4049, "jsonb_exists_all", jsonb_exists_all, EX_BOOL, JB, TXTS),
    TEXT_PATH(1000001, "skaidb_json_extract_path", J, J),
    TEXT_PATH(1000002, "skaidb_json_extract_path_text", TXT, J),
    TEXT_PATH(1000003, "skaidb_jsonb_extract_path", JB, JB),
    TEXT_PATH(1000004, "skaidb_jsonb_extract_path_text", TXT, JB),
    FN_ROBUST(1420201, "skaidb_json_at", json_path, J, J, TXTS),
    FN_ROBUST(1420202, "skaidb_json_text_at", json_path, TXT, J, TXTS),
    FN_ROBUST(1420203, "skaidb_jsonb_at", json_path, JB, JB, TXTS),
    FN_ROBUST(1420204, "skaidb_jsonb_text_at", json_path, TXT, JB, TXTS),
    STEPS(3951, "json_extract_path", J, J, TXT),
    STEPS(3953, "json_extract_path_text", TXT, J, TXT),
    STEPS(3217, "jsonb_extract_path", JB, JB, TXT),
    STEPS(3940, "jsonb_extract_path_text", TXT, JB, TXT),
    STEPS(EX_FN_JSONB_ELEMENT, "skaidb_jsonb_subscript", JB, JB, EX_ANY),
    FN(3968, "json_typeof", json_typeof, TXT, J),
    FN_ROBUST(3210, "jsonb_typeof", json_typeof, TXT, JB),
    FN(3956, "json_array_length", json_array_length, I4, J),
    FN(3207, "jsonb_array_length", json_array_length, I4, JB),
    FN(3306, "jsonb_pretty", jsonb_pretty, TXT, JB),
    FN(3556, "bool", jsonb_bool, EX_BOOL, JB),
    FN(3449, "numeric", jsonb_number, EX_NUMERIC, JB),
    FN(3450, "int2", jsonb_number, EX_INT2, JB),
    FN(3451, "int4", jsonb_number, EX_INT4, JB),
    FN(3452, "int8", jsonb_number, EX_INT8, JB),
    FN(3453, "float4", jsonb_number, EX_FLOAT4, JB),
    FN(2580, "float8", jsonb_number, EX_FLOAT8, JB),
    FN(EX_FN_FORMS_18, "skaidb.bool_18", jsonb_cast_18, EX_BOOL, JB),
    FN(EX_FN_FORMS_18 + 1, "skaidb.numeric_18", jsonb_cast_18, EX_NUMERIC, JB),
    FN(EX_FN_FORMS_18 + 2, "skaidb.int2_18", jsonb_cast_18, EX_INT2, JB),
    FN(EX_FN_FORMS_18 + 3, "skaidb.int4_18", jsonb_cast_18, EX_INT4, JB),
    FN(EX_FN_FORMS_18 + 4, "skaidb.int8_18", jsonb_cast_18, EX_INT8, JB),
    FN(EX_FN_FORMS_18 + 5, "skaidb.float4_18", jsonb_cast_18, EX_FLOAT4, JB),
    FN(EX_FN_FORMS_18 + 6, "skaidb.float8_18", jsonb_cast_18, EX_FLOAT8, JB),
};
static const struct ex_op ops[] = {
    {"#>", J, TXTS, 1420201},
    {"#>>", J, TXTS, 1420202},
    {"#>", JB, TXTS, 1420203},
    {"#>>", JB, TXTS, 1420204},
    {"?|", JB, TXTS, 4048},
    {"?&", JB, TXTS, 4049},
};
EX_AREA(ex_funcs_json, EX_WITH(ops));
