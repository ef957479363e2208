/* Recursion here is as deep as values nest, which their format bounds. */
#include "expr/json/to_json.h"

#include "base/ascii.h"
#include "expr/array/array.h"
#include "expr/extension/extension.h"
#include "expr/json/json_int.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"
#include "expr/user_type.h"

/* ISO 8601 whatever DateStyle is, with the minutes of the zone's offset. */
static void
put_moment(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	struct ex_env env = *ex_env_of(ctx);
	uint8_t *blank;
	bool bc;

	env.datestyle = EX_ISO;
	ex_out(b, &env, v);
	bc = b->p[b->len - 1] == 'C';
	b->len -= bc ? 3 : 0;
	blank = memchr(b->p, ' ', b->len);
	if (blank)
		*blank = 'T';
	if (v.type == EX_TIMESTAMPTZ &&
	    (b->p[b->len - 3] == '+' || b->p[b->len - 3] == '-'))
		buf_str(b, STR(":00"));
	buf_str(b, bc ? STR(" BC") : STR(""));
}

/* Writes a scalar into the empty buffer b; true if it needs no quotes. */
static bool
scalar_text(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	switch (v.type) {
	case EX_BOOL:
		buf_str(b, v.u.b ? STR("true") : STR("false"));
		return true;
	case EX_DATE:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		put_moment(ctx, b, v);
		return false;
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
	case EX_FLOAT4:
	case EX_FLOAT8:
	case EX_NUMERIC:
		ex_out(b, ex_env_of(ctx), v);
		/* NaN and Infinity are strings. */
		return ascii_is_digit(b->p[b->len - 1]);
	default:
		ex_out(b, ex_env_of(ctx), v);
		return false;
	}
}

static struct err *
put_dimension(const struct ex_ctx *ctx, struct buf *b, struct ex_array *r,
    int dim, struct str comma)
{
	struct ex_ctx element = *ctx;
	struct val v;

	element.arena = arena_new(ctx->arena, "JSON element");
	buf_u8(b, '[');
	for (int32_t i = 0; dim < r->dims.n && i < r->dims.length[dim]; i++) {
		if (i)
			buf_str(b, comma);
		if (dim + 1 < r->dims.n)
			TRY(put_dimension(ctx, b, r, dim + 1, STR(",")));
		else if (ex_array_next(r, &v))
			TRY(ex_json_put(&element, b, v));
		arena_reset(element.arena);
	}
	arena_free(element.arena);
	buf_u8(b, ']');
	return NULL;
}

static struct err *
put_record(
    const struct ex_ctx *ctx, struct buf *b, struct val v, struct str comma)
{
	const struct val row = ex_record_present(ctx->arena, v);
	struct ex_shape shape = ex_record_shape(ctx->arena, row);
	struct ex_record r = ex_record_open(row);

	buf_u8(b, '{');
	for (uint32_t i = 0; i < shape.n && ex_record_next(&r, &v); i++) {
		if (i)
			buf_str(b, comma);
		json_quote(b, str_c(shape.fields[i].name));
		buf_u8(b, ':');
		TRY(ex_json_put(ctx, b, v));
	}
	buf_u8(b, '}');
	return NULL;
}

/* Returns the function by which an extension casts its type to json, or NULL.
 */
static const struct ex_func *
extension_cast(uint32_t type)
{
	const struct ex_func *f;

	return ex_is_extension_type(type) &&
		       ex_find_cast(type, EX_JSON, EX_EXPLICIT, &f) && f &&
		       !f->stored && ex_extension_of_name(f->name)
		   ? f
		   : NULL;
}

/* As in PostgreSQL, casts of built-in types, arrays and records do not count.
 */
static struct err *
apply_user_cast(struct arena *a, struct val *v)
{
	const struct ex_user_types *hook;

	if (v->null ||
	    (ex_type_kind(v->type) == EX_KIND_BUILTIN &&
		!ex_is_extension_type(v->type)) ||
	    ex_type_elem(v->type) || ex_type_is_record(v->type))
		return NULL;
	hook = ex_user_types();
	return hook && hook->to_json ? hook->to_json(hook->arg, a, v) : NULL;
}

static struct err *
put(const struct ex_ctx *ctx, struct buf *b, struct val v, struct str comma)
{
	const struct ex_func *cast;
	struct ex_array array;
	struct buf text;

	TRY(apply_user_cast(ctx->arena, &v));
	if (v.null) {
		buf_str(b, STR("null"));
	} else if (v.type == EX_JSON || v.type == EX_JSONB) {
		buf_str(b, v.u.s);
	} else if (v.type == EX_TEXT || v.type == EX_VARCHAR) {
		json_quote(b, v.u.s);
	} else if (ex_type_elem(v.type) || v.type == EX_ANYARRAY) {
		array = ex_array_open(v);
		TRY(put_dimension(ctx, b, &array, 0, comma));
	} else if (ex_type_is_record(v.type)) {
		TRY(put_record(ctx, b, v, comma));
	} else if ((cast = extension_cast(v.type))) {
		struct val json = val_null(EX_JSON);

		TRY(cast->fn(ctx, &v, 1, &json));
		buf_str(b, json.u.s);
	} else {
		buf_init(&text, ctx->arena);
		if (scalar_text(ctx, &text, v))
			buf_str(b, buf_view(&text));
		else
			json_quote(b, buf_view(&text));
	}
	return ex_room(ctx, b->len);
}

struct err *
ex_json_put(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	return put(ctx, b, v, STR(","));
}

struct err *
ex_json_put_lines(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	return put(ctx, b, v, STR(",\n "));
}

struct err *
ex_json_put_key(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	struct buf text;

	ASSERT(!v.null);
	if (v.type == EX_JSON || v.type == EX_JSONB || ex_type_elem(v.type) ||
	    v.type == EX_ANYARRAY || ex_type_is_record(v.type) ||
	    extension_cast(v.type))
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "key value must be scalar, not array, composite, or json");
	buf_init(&text, ctx->arena);
	scalar_text(ctx, &text, v);
	json_quote(b, buf_view(&text));
	return NULL;
}
