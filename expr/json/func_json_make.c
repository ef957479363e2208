/* Making json and jsonb. A function that makes a jsonb puts text together and
 * lets ex_json_result make it canonical. */
#include "cluster/level.h"
#include "expr/array/array.h"
#include "expr/func_int.h"
#include "expr/json/json_int.h"
#include "expr/json/json_lex.h"
#include "expr/json/to_json.h"

/* (value [, pretty]) */
BODY(to_json)
{
	struct buf b;

	buf_init(&b, ctx->arena);
	TRY(n > 1 && args[1].u.b ? ex_json_put_lines(ctx, &b, args[0])
				 : ex_json_put(ctx, &b, args[0]));
	return ex_json_result(ctx, &b, out);
}

BODY(build_array)
{
	struct buf b;

	buf_init(&b, ctx->arena);
	buf_u8(&b, '[');
	for (uint32_t i = 0; i < n; i++) {
		if (i)
			buf_str(&b, STR(", "));
		TRY(ex_json_put(ctx, &b, args[i]));
	}
	buf_u8(&b, ']');
	return ex_json_result(ctx, &b, out);
}

static struct err *
null_key(const struct ex_ctx *ctx, uint32_t i, bool jsonb)
{
	if (jsonb)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "argument %u: key must not be null", i + 1);
	return err_hint(ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "argument %u cannot be null", i + 1),
	    "Object keys should be text.");
}

BODY(build_object)
{
	bool jsonb = out->type == EX_JSONB;
	struct buf b;

	if (n % 2)
		return err_hint(
		    ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			"argument list must have even number of elements"),
		    "The arguments of %s() must consist of alternating keys "
		    "and values.",
		    jsonb ? "jsonb_build_object" : "json_build_object");
	buf_init(&b, ctx->arena);
	buf_u8(&b, '{');
	for (uint32_t i = 0; i < n; i += 2) {
		if (args[i].null)
			return null_key(ctx, i, jsonb);
		buf_str(&b, i ? STR(", ") : STR(""));
		TRY(ex_json_put_key(ctx, &b, args[i]));
		buf_str(&b, STR(" : "));
		TRY(ex_json_put(ctx, &b, args[i + 1]));
	}
	buf_u8(&b, '}');
	return ex_json_result(ctx, &b, out);
}

/* Why json_object() refuses these arrays; NULL if it does not. */
static const char *
bad_pairs(const struct ex_array *keys, const struct ex_array *values)
{
	const struct ex_dims *d = &keys->dims;

	if (keys == values ? d->n > 2 : d->n > 1 || d->n != values->dims.n)
		return "wrong number of array subscripts";
	if (keys->n != values->n)
		return "mismatched array dimensions";
	if (d->n == 2 && d->length[1] != 2)
		return "array must have two columns";
	if (keys == values && keys->n % 2)
		return "array must have even number of elements";
	return NULL;
}

/* From one array of keys and values in turn, or from one array of each. */
BODY(object_of_arrays)
{
	struct ex_array keys = ex_array_open(args[0]);
	struct ex_array second = ex_array_open(args[n - 1]);
	struct ex_array *values = n > 1 ? &second : &keys;
	const char *why = bad_pairs(&keys, values);
	struct val key, value;
	struct buf b;

	if (why)
		return ERR(
		    ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR, "%s", why);
	buf_init(&b, ctx->arena);
	buf_u8(&b, '{');
	while (ex_array_next(&keys, &key) && ex_array_next(values, &value)) {
		if (key.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "null value not allowed for object key");
		buf_str(&b, b.len > 1 ? STR(", ") : STR(""));
		json_quote(&b, key.u.s);
		buf_str(&b, STR(" : "));
		TRY(ex_json_put(ctx, &b, value));
	}
	buf_u8(&b, '}');
	return ex_json_result(ctx, &b, out);
}

/* ---- strip_nulls ---- */

/* Rewrites the events of a parse without white space. */
struct stripper {
	struct buf out, closers;
	struct str key;
	bool has_key, in_arrays;
};

static void
strip_begin_value(struct stripper *s)
{
	if (s->out.len && !strchr("[{", s->out.p[s->out.len - 1]))
		buf_u8(&s->out, ',');
	if (s->has_key) {
		json_quote(&s->out, s->key);
		buf_u8(&s->out, ':');
	}
	s->has_key = false;
}

static void
strip_open(void *arg, bool object)
{
	struct stripper *s = arg;

	strip_begin_value(s);
	buf_u8(&s->out, object ? '{' : '[');
	buf_u8(&s->closers, object ? '}' : ']');
}

static void
strip_close(void *arg)
{
	struct stripper *s = arg;

	buf_u8(&s->out, s->closers.p[--s->closers.len]);
}

static void
strip_key(void *arg, struct str key)
{
	struct stripper *s = arg;

	s->key = key;
	s->has_key = true;
}

static struct err *
strip_scalar(void *arg, enum js_tok tok, struct str value)
{
	struct stripper *s = arg;

	if (tok == JS_NULL &&
	    (s->has_key || (s->in_arrays && s->closers.len))) {
		s->has_key = false;
		return NULL;
	}
	strip_begin_value(s);
	if (tok == JS_STRING)
		json_quote(&s->out, value);
	else
		buf_str(&s->out, value);
	return NULL;
}

BODY(strip_nulls)
{
	struct stripper s = {.in_arrays = n > 1 && args[1].u.b};
	struct js_sink sink = {
	    strip_open, strip_close, strip_key, strip_scalar, &s};

	buf_init(&s.out, ctx->arena);
	buf_init(&s.closers, ctx->arena);
	TRY(js_parse(ctx->arena, args[0].u.s, true, &sink));
	return ex_json_result(ctx, &s.out, out);
}

#define J    EX_JSON
#define JB   EX_JSONB
#define TXTS EX_TEXT_ARRAY

#define STRIP(number, name, type)                                              \
	{                                                                      \
		FN_HEAD(CL_FUNCTIONS_18_FROM + (number), name, type, type,     \
		    EX_BOOL),                                                  \
		    .fn = strip_nulls, .strict = true,                         \
		    FN_NAMES("target", "strip_in_arrays")                      \
	}

static const struct ex_func funcs[] = {
    FN_STABLE(3176, "to_json", to_json, J, EX_ANY),
    FN_STABLE(3787, "to_jsonb", to_json, JB, EX_ANY),
    FN_STABLE(3153, "array_to_json", to_json, J, EX_ANYARRAY),
    FN_STABLE(3154, "array_to_json", to_json, J, EX_ANYARRAY, EX_BOOL),
    FN_STABLE(3155, "row_to_json", to_json, J, EX_RECORD),
    FN_STABLE(3156, "row_to_json", to_json, J, EX_RECORD, EX_BOOL),
    FN_VARIADIC(3198, "json_build_array", build_array, EX_STABLE, J, EX_ANY),
    FN_VARIADIC(3271, "jsonb_build_array", build_array, EX_STABLE, JB, EX_ANY),
    FN_VARIADIC(3200, "json_build_object", build_object, EX_STABLE, J, EX_ANY),
    FN_VARIADIC(
	3273, "jsonb_build_object", build_object, EX_STABLE, JB, EX_ANY),
    FN_STABLE(3199, "json_build_array", build_array, J),
    FN_STABLE(3272, "jsonb_build_array", build_array, JB),
    FN_STABLE(3201, "json_build_object", build_object, J),
    FN_STABLE(3274, "jsonb_build_object", build_object, JB),
    FN(3202, "json_object", object_of_arrays, J, TXTS),
    FN(3203, "json_object", object_of_arrays, J, TXTS, TXTS),
    FN(3263, "jsonb_object", object_of_arrays, JB, TXTS),
    FN(3264, "jsonb_object", object_of_arrays, JB, TXTS, TXTS),
    FN(3261, "json_strip_nulls", strip_nulls, J, J),
    FN(3262, "jsonb_strip_nulls", strip_nulls, JB, JB),
    STRIP(10, "json_strip_nulls", J),
    STRIP(11, "jsonb_strip_nulls", JB),
};
EX_FUNCS(ex_funcs_json_make);
