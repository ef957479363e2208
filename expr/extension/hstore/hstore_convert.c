/* Conversions between hstore and arrays, sets, records and JSON. */
#include <ctype.h>

#include "expr/array/array.h"
#include "expr/domain.h"
#include "expr/extension/hstore/hstore.h"
#include "expr/input.h"
#include "expr/json/jsonb.h"
#include "expr/json/to_json.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"

/* ---- from texts and arrays ---- */

BODY(of_pair)
{
	struct hs_builder b = {.arena = ctx->arena};

	UNUSED(n);
	if (args[0].null)
		return NULL;
	ex_hstore_add(&b, args[0].u.s, args[1]);
	return ex_hstore_finish(&b, out);
}

static struct err *
bad_shape(const struct ex_ctx *ctx, const char *message)
{
	return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR, "%s", message);
}

/* Both readers may be the same. Without `values`, all values are NULL. */
static struct err *
zip(struct arena *a, struct ex_array *keys, struct ex_array *values,
    struct val *out)
{
	struct hs_builder b = {.arena = a};
	struct val key, value = val_null(EX_TEXT);

	while (ex_array_next(keys, &key)) {
		if (key.null)
			return ex_hstore_null_key(a);
		if (values)
			(void)ex_array_next(values, &value);
		ex_hstore_add(&b, key.u.s, value);
	}
	return ex_hstore_finish(&b, out);
}

BODY(of_arrays)
{
	struct ex_array keys, values;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	keys = ex_array_open(args[0]);
	values = args[1].null ? keys : ex_array_open(args[1]);
	if (keys.dims.n > 1 || values.dims.n > 1)
		return bad_shape(ctx, "wrong number of array subscripts");
	if (!ex_dims_equal(&keys.dims, &values.dims))
		return bad_shape(ctx, "arrays must have same bounds");
	return zip(ctx->arena, &keys, args[1].null ? NULL : &values, out);
}

BODY(of_array)
{
	struct ex_array items = ex_array_open(args[0]);

	UNUSED(n);
	if (items.dims.n > 2)
		return bad_shape(ctx, "wrong number of array subscripts");
	if (items.dims.n == 2 && items.dims.length[1] != 2)
		return bad_shape(ctx, "array must have two columns");
	if (items.n % 2)
		return bad_shape(
		    ctx, "array must have even number of elements");
	return zip(ctx->arena, &items, &items, out);
}

/* ---- to arrays and sets ---- */

enum { KEYS = 1, VALUES = 2, MATRIX = 4 };

static struct err *
array_of(struct arena *a, struct val v, unsigned what, struct val *out)
{
	struct hs_map m = ex_hstore_open(v);
	const struct ex_dims matrix = {2, {(int32_t)m.n, 2}, {1, 1}};
	struct ex_array_builder b;

	ex_array_begin(&b, a, EX_TEXT);
	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		if (what & KEYS)
			TRY(ex_array_add(&b, val_str(EX_TEXT, p.key)));
		if (what & VALUES)
			TRY(ex_array_add(&b, p.value));
	}
	return ex_array_finish(
	    &b, a, what & MATRIX && m.n ? &matrix : NULL, out);
}

#define ARRAY_OF(name, what)                                                   \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return array_of(ctx->arena, args[0], what, out);               \
	}
ARRAY_OF(key_array, KEYS)
ARRAY_OF(value_array, VALUES)
ARRAY_OF(to_array, KEYS | VALUES)
ARRAY_OF(to_matrix, KEYS | VALUES | MATRIX)

struct walk {
	struct hs_map map;
	uint32_t next;
};

SET_OPEN(open_pairs)
{
	const struct walk w = {.map = ex_hstore_open(args[0])};

	UNUSED(n);
	*state = arena_dup(ctx->arena, &w, sizeof w);
	return NULL;
}

static bool
step(struct walk *w, unsigned what, struct val *out)
{
	struct hs_pair p;

	if (w->next == w->map.n)
		return false;
	p = ex_hstore_at(&w->map, w->next++);
	if (what & KEYS)
		ex_set_str(out++, p.key);
	if (what & VALUES)
		*out = p.value;
	return true;
}

#define SET_OF(name, what)                                                     \
	SET_NEXT(name##_next)                                                  \
	{                                                                      \
		UNUSED(ctx);                                                   \
		*done = !step(state, what, out);                               \
		return NULL;                                                   \
	}                                                                      \
	static const struct ex_set name = {open_pairs, name##_next, NULL}
SET_OF(key_set, KEYS);
SET_OF(value_set, VALUES);
SET_OF(pair_set, KEYS | VALUES);

/* ---- records ---- */

/* A NULL record has its type's fields, which are all NULL. */
static struct err *
open_record(struct arena *a, struct val v, struct ex_user_type *type,
    struct val **fields)
{
	*type = (struct ex_user_type){0};
	*fields = NULL;
	if (!ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "first argument must be a rowtype");
	if (v.type != EX_RECORD)
		TRY(ex_user_type_fields(a, v.type, type));
	else if (v.null)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "record type has not been registered");
	else
		type->shape = ex_record_shape(a, v);
	*fields = NEW_N(a, struct val, type->shape.n + 1);
	return ex_record_spread(
	    a, ex_record_present(a, v), &type->shape, *fields);
}

BODY(of_record)
{
	struct hs_builder b = {.arena = ctx->arena};
	struct ex_user_type type;
	struct val *fields;

	UNUSED(n);
	TRY(open_record(ctx->arena, args[0], &type, &fields));
	for (uint32_t i = 0; i < type.shape.n; i++) {
		struct val text = val_null(EX_TEXT);

		if (!fields[i].null)
			TRY(ex_io_output(ctx, &fields[i], 1, &text));
		ex_hstore_add(&b, str_c(type.shape.fields[i].name), text);
	}
	return ex_hstore_finish(&b, out);
}

static struct err *
read_field(const struct ex_ctx *ctx, const struct ex_field *f, struct val text,
    struct val *out)
{
	*out = val_null(f->type);
	if (text.null)
		return NULL;
	return ex_in_field(
	    ctx->arena, ex_env_of(ctx), f, EX_FORMER_ARRAYS, text.u.s, out);
}

BODY(populate)
{
	uint32_t domain = ctx->call->args[0]->domain;
	struct arena *a = ctx->arena;
	struct ex_user_type type;
	struct val *fields, text;
	struct hs_map m;

	UNUSED(n);
	*out = args[0];
	if (args[1].null && ex_type_is_record(args[0].type))
		return NULL;
	TRY(open_record(a, args[0], &type, &fields));
	m = ex_hstore_open(args[1]);
	for (uint32_t i = 0; i < type.shape.n; i++) {
		const struct ex_field *f = &type.shape.fields[i];
		bool given = ex_hstore_find(&m, str_c(f->name), &text);

		if (given)
			TRY(read_field(ctx, f, text, &fields[i]));
		if (given || args[0].null)
			TRY(ex_user_field_check(a, &type, i, fields[i]));
	}
	TRY(ex_record_make_planned(
	    a, args[0].type, &type.shape, fields, type.shape.n, out));
	return domain ? ex_domain_check(a, domain, *out) : NULL;
}

/* ---- JSON ---- */

static bool
is_json_number(struct arena *a, struct str s)
{
	struct val json;

	return s.len && (s.p[0] == '-' || isdigit((unsigned char)s.p[0])) &&
	       isdigit((unsigned char)s.p[s.len - 1]) &&
	       !ex_in(a, &ex_env_default, EX_JSON, -1, s, &json);
}

/* The loose form writes what looks like a Boolean or a number without quotes.
 */
static void
put_json_value(struct buf *b, struct val v, bool loose)
{
	if (v.null)
		buf_str(b, STR("null"));
	else if (loose && str_eq(v.u.s, STR("t")))
		buf_str(b, STR("true"));
	else if (loose && str_eq(v.u.s, STR("f")))
		buf_str(b, STR("false"));
	else if (loose && is_json_number(b->arena, v.u.s))
		buf_str(b, v.u.s);
	else
		json_quote(b, v.u.s);
}

static struct err *
json_of(const struct ex_ctx *ctx, struct val v, bool loose, struct val *out)
{
	struct hs_map m = ex_hstore_open(v);
	struct buf b;

	buf_init(&b, ctx->arena);
	buf_u8(&b, '{');
	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		if (i)
			buf_str(&b, STR(", "));
		json_quote(&b, p.key);
		buf_str(&b, STR(": "));
		put_json_value(&b, p.value, loose);
		TRY(ex_room(ctx, b.len + 1));
	}
	buf_u8(&b, '}');
	ex_set_str(out, buf_view(&b));
	return out->type == EX_JSONB
		   ? jsonb_parse(ctx->arena, buf_view(&b), &out->u.s)
		   : NULL;
}

BODY(to_json)
{
	UNUSED(n);
	return json_of(ctx, args[0], false, out);
}

BODY(to_json_loose)
{
	UNUSED(n);
	return json_of(ctx, args[0], true, out);
}

#define HS   EX_HSTORE
#define TXT  EX_TEXT
#define TXTS EX_TEXT_ARRAY

static const struct ex_func funcs[] = {
    FN_NULLS(2021100, "hstore.hstore", of_pair, EX_IMMUTABLE, HS, TXT, TXT),
    FN_NULLS(2021101, "hstore.tconvert", of_pair, EX_IMMUTABLE, HS, TXT, TXT),
    FN_NULLS(2021102, "hstore.hstore", of_arrays, EX_IMMUTABLE, HS, TXTS, TXTS),
    FN(2021103, "hstore.hstore", of_array, HS, TXTS),
    FN(2021104, "hstore.akeys", key_array, TXTS, HS),
    FN(2021105, "hstore.avals", value_array, TXTS, HS),
    FN(2021106, "hstore.hstore_to_array", to_array, TXTS, HS),
    FN(2021107, "hstore.hstore_to_matrix", to_matrix, TXTS, HS),
    FN_SET(2021108, "hstore.skeys", &key_set, TXT, HS),
    FN_SET(2021109, "hstore.svals", &value_set, TXT, HS),
    {FN_HEAD(2021110, "hstore.each", EX_RECORD, HS), .set = &pair_set,
	.strict = true, FN_NAMES("hs"),
	FN_COLUMNS({"key", TXT, -1}, {"value", TXT, -1})},
    FN_NULLS(2021111, "hstore.hstore", of_record, EX_STABLE, HS, EX_RECORD),
    {FN_HEAD(
	 2021112, "hstore.populate_record", EX_ANYELEMENT, EX_ANYELEMENT, HS),
	.fn = populate, .volatility = EX_STABLE, .wants_call = true},
    FN(2021113, "hstore.hstore_to_json", to_json, EX_JSON, HS),
    FN(2021114, "hstore.hstore_to_jsonb", to_json, EX_JSONB, HS),
    FN(2021115, "hstore.hstore_to_json_loose", to_json_loose, EX_JSON, HS),
    FN(2021116, "hstore.hstore_to_jsonb_loose", to_json_loose, EX_JSONB, HS),
};

static const struct ex_op ops[] = {
    {"%%", 0, HS, 2021106},
    {"%#", 0, HS, 2021107},
    {"#=", EX_ANYELEMENT, HS, 2021112},
};

static const struct ex_cast casts[] = {
    {TXTS, HS, EX_EXPLICIT, 2021103},
    {HS, EX_JSON, EX_EXPLICIT, 2021113},
    {HS, EX_JSONB, EX_EXPLICIT, 2021114},
};
EX_AREA(ex_funcs_hstore_convert, EX_WITH(ops), EX_WITH(casts));
