/* The parts of json and jsonb values as rows. */
#include "expr/func_int.h"
#include "expr/json/json_int.h"

/* PostgreSQL words each of these refusals in its own way. */
static struct err *
refuse(const struct ex_ctx *ctx, struct val v, enum json_kind wanted)
{
	const struct ex_func *f = ctx->call->u.func;
	bool scalar = !ex_json_is_container(v.u.s), each = f->columns.n == 2;
	const char *what = scalar ? "a scalar" : "an array";
	struct err *err =
	    ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE, "%s", "");

	if (wanted == JSON_ARRAY && !scalar)
		what = v.type == EX_JSON ? "a non-array" : "an object";
	if (each && v.type == EX_JSON)
		err->message = scalar
				   ? "cannot deconstruct a scalar"
				   : "cannot deconstruct an array as an object";
	else if (wanted == JSON_ARRAY && v.type == EX_JSONB)
		err->message = arena_printf(
		    ctx->arena, "cannot extract elements from %s", what);
	else
		err->message = arena_printf(ctx->arena, "cannot call %s on %s",
		    f->name, each ? "a non-object" : what);
	return err;
}

static struct err *
open_parts(
    const struct ex_ctx *ctx, struct val v, enum json_kind wanted, void **state)
{
	struct json_iter *it = NEW(ctx->arena, struct json_iter);

	if (json_kind(v.u.s) != wanted)
		return refuse(ctx, v, wanted);
	*it = json_iter(v.u.s);
	*state = it;
	return NULL;
}

SET_OPEN(open_object)
{
	UNUSED(n);
	return open_parts(ctx, args[0], JSON_OBJECT, state);
}

SET_OPEN(open_array)
{
	UNUSED(n);
	return open_parts(ctx, args[0], JSON_ARRAY, state);
}

SET_NEXT(next_member)
{
	struct str key, part;

	*done = !json_next(state, &key, &part);
	if (*done)
		return NULL;
	TRY(ex_json_part(ctx->arena, key, &out[0]));
	return ex_json_part(ctx->arena, part, &out[1]);
}

/* A key of an object, or an element of an array. */
SET_NEXT(next_single)
{
	struct json_iter *it = state;
	struct str key, part;

	*done = !json_next(it, &key, &part);
	return *done ? NULL
		     : ex_json_part(ctx->arena, it->object ? key : part, out);
}

static const struct ex_set members = {open_object, next_member, NULL};
static const struct ex_set keys = {open_object, next_single, NULL};
static const struct ex_set elements = {open_array, next_single, NULL};

#define EACH(id, name, value, arg)                                             \
	{                                                                      \
		FN_HEAD(id, name, EX_RECORD, arg),                             \
		    .set = &members, .strict = true, FN_NAMES("from_json"),    \
		    FN_COLUMNS({"key", EX_TEXT, -1}, {"value", value, -1})     \
	}
#define ELEMENTS(id, name, value, arg)                                         \
	{                                                                      \
		FN_HEAD(id, name, value, arg),                                 \
		    .set = &elements, .strict = true, FN_NAMES("from_json"),   \
		    FN_COLUMNS({"value", value, -1})                           \
	}

static const struct ex_func funcs[] = {
    EACH(3958, "json_each", EX_JSON, EX_JSON),
    EACH(3959, "json_each_text", EX_TEXT, EX_JSON),
    EACH(3208, "jsonb_each", EX_JSONB, EX_JSONB),
    EACH(3932, "jsonb_each_text", EX_TEXT, EX_JSONB),
    ELEMENTS(3955, "json_array_elements", EX_JSON, EX_JSON),
    ELEMENTS(3969, "json_array_elements_text", EX_TEXT, EX_JSON),
    ELEMENTS(3219, "jsonb_array_elements", EX_JSONB, EX_JSONB),
    ELEMENTS(3465, "jsonb_array_elements_text", EX_TEXT, EX_JSONB),
    FN_SET(3957, "json_object_keys", &keys, EX_TEXT, EX_JSON),
    FN_SET(3931, "jsonb_object_keys", &keys, EX_TEXT, EX_JSONB),
};
EX_FUNCS(ex_funcs_json_each);
