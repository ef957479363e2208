/* Conversions through the text form, and the casts that have functions. Those
 * between numbers are beside their arithmetic. */
#include "base/utf8.h"
#include "expr/array/array.h"
#include "expr/cast_int.h"
#include "expr/corrected.h"
#include "expr/func_int.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"
#include "expr/scalar/oid.h"

BODY(cast_out)
{
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	ex_out(&b, ex_env_of(ctx), args[0]);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* out->type, the function's result type, says what to read. */
struct err *
ex_cast_in(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct ex_type *from = ex_type(args[0].type);

	UNUSED(n);
	if (!from || (from->category != 'S' && args[0].type != EX_JSON &&
			 args[0].type != EX_JSONB))
		return ERR(ctx->arena, ERRCODE_CANNOT_COERCE,
		    "cannot cast type %s to %s",
		    ex_type_format(ctx->arena, args[0].type, -1),
		    ex_type_format(ctx->arena, out->type, -1));
	return ex_in(
	    ctx->arena, ex_env_of(ctx), out->type, -1, args[0].u.s, out);
}

BODY(cast_keep)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[0];
	return NULL;
}

BODY(bpchar_text)
{
	struct str s = args[0].u.s;

	UNUSED(ctx);
	UNUSED(n);
	while (s.len && s.p[s.len - 1] == ' ')
		s.len--;
	ex_set_str(out, s);
	return NULL;
}

#define NAME_MAX_LEN 63

BODY(text_name)
{
	struct str s = args[0].u.s;

	UNUSED(ctx);
	UNUSED(n);
	s = utf8_clip(s, NAME_MAX_LEN);
	while (args[0].type == EX_BPCHAR && s.len && s.p[s.len - 1] == ' ')
		s.len--;
	ex_set_str(out, s);
	return NULL;
}

struct err *
ex_cast_text(const struct ex_ctx *ctx, struct val v, struct str *out)
{
	struct val text = val_null(EX_TEXT);
	const struct ex_func *cast;
	bool found = ex_find_cast(v.type, EX_TEXT, EX_EXPLICIT, &cast);

	ASSERT(found && !v.null);
	if (cast)
		TRY(cast->fn(ctx, &v, 1, &text));
	*out = cast ? text.u.s : v.u.s;
	return NULL;
}

/* Casts v, which may be NULL; 42846 if there is no such cast. */
static struct err *
ex_cast_value(const struct ex_ctx *ctx, struct val v, uint32_t type,
    int32_t typmod, enum ex_coercion c, struct val *out)
{
	const struct ex_type *t = ex_type(type);
	const struct ex_func *f = NULL;
	struct val cast = val_null(type);

	if (v.type != EX_UNKNOWN && !ex_find_cast(v.type, type, c, &f))
		return ERR(ctx->arena, ERRCODE_CANNOT_COERCE,
		    "cannot cast type %s to %s",
		    ex_type_format(ctx->arena, v.type, -1),
		    ex_type_format(ctx->arena, type, -1));
	*out = cast;
	if (v.null)
		return NULL;
	if (v.type == EX_UNKNOWN)
		TRY(ex_in(ctx->arena, ex_env_of(ctx), type, -1, v.u.s, &cast));
	else if (f)
		TRY(f->fn(ctx, &v, 1, &cast));
	else
		cast = ex_relabel(v, type);
	cast.type = type;
	*out = cast;
	if (cast.null || typmod < 0 || !t->apply_typmod)
		return NULL;
	return t->apply_typmod(ctx->arena, cast, typmod, c == EX_EXPLICIT, out);
}

BODY(cast_array)
{
	struct ex_array r = ex_array_open(args[0]);
	struct ex_array_builder b;
	struct val v;

	UNUSED(n);
	if (!ex_type_elem(out->type))
		return ERR(ctx->arena, ERRCODE_CANNOT_COERCE,
		    "cannot cast an array to type %s",
		    ex_type_format(ctx->arena, out->type, -1));
	ex_array_begin(&b, ctx->arena, ex_type_elem(out->type));
	while (ex_array_next(&r, &v)) {
		TRY(ex_cast_value(ctx, v, b.elem, -1, EX_EXPLICIT, &v));
		TRY(ex_array_add(&b, v));
	}
	return ex_array_finish(&b, ctx->arena, &r.dims, out);
}

/* Picks the fields that the row of a child table has from an ancestor. */
static struct val *
inherited_fields(
    struct arena *a, struct val row, const struct ex_shape *wanted, uint32_t *n)
{
	const struct val *all = ex_record_values(a, row, n);
	struct ex_shape own = ex_record_shape(a, row);
	struct val *fields = NEW_N(a, struct val, own.n + 1);

	*n = 0;
	for (uint32_t i = 0; i < wanted->n; i++)
		for (uint32_t k = 0; k < own.n; k++)
			if (strcmp(own.fields[k].name,
				wanted->fields[i].name) == 0)
				fields[(*n)++] = all[k];
	return fields;
}

BODY(cast_record)
{
	struct arena *a = ctx->arena;
	const struct val row = ex_record_present(a, args[0]);
	struct val *fields = ex_record_values(a, row, &n);
	struct ex_user_type t;

	if (out->type == EX_RECORD) {
		t.shape = ex_record_shape(a, row);
		return ex_record_make(a, EX_RECORD, &t.shape, fields, n, out);
	}
	TRY(ex_user_type_get(a, out->type, &t));
	if (ex_row_type_inherits(args[0].type, out->type))
		fields = inherited_fields(a, row, &t.shape, &n);
	if (n != t.shape.n)
		return err_detail(ERR(a, ERRCODE_CANNOT_COERCE,
				      "cannot cast type record to %s", t.name),
		    "Input has too %s columns.",
		    n < t.shape.n ? "few" : "many");
	for (uint32_t i = 0; i < n; i++) {
		const struct ex_field *f = &t.shape.fields[i];

		TRY(ex_cast_value(ctx, fields[i], f->type, f->typmod,
		    EX_ASSIGNMENT, &fields[i]));
		TRY(ex_user_field_check(a, &t, i, fields[i]));
	}
	return ex_record_make_planned(a, out->type, NULL, fields, n, out);
}

BODY(bool_text)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_str(out, args[0].u.b ? STR("true") : STR("false"));
	return NULL;
}

BODY(int_bool)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(out, args[0].u.i != 0);
	return NULL;
}

BODY(bool_int)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, args[0].u.b);
	return NULL;
}

/* "char" is one byte, or none. */
BODY(text_char)
{
	UNUSED(n);
	return ex_in(
	    ctx->arena, &ex_env_default, EX_CHAR, -1, args[0].u.s, out);
}

/* Unlike the cast to text, this one keeps the byte and writes no escape. */
BODY(char_bpchar)
{
	struct str s = args[0].u.s;

	UNUSED(n);
	if (s.len && s.p[0] & 0x80)
		return ERR(ctx->arena, ERRCODE_CHARACTER_NOT_IN_REPERTOIRE,
		    "invalid byte sequence for encoding \"UTF8\": 0x%02x",
		    (uint8_t)s.p[0]);
	ex_set_str(out, s);
	return NULL;
}

BODY(char_int)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, args[0].u.s.len ? (signed char)args[0].u.s.p[0] : 0);
	return NULL;
}

BODY(int_char)
{
	int64_t i = args[0].u.i;
	char *p = arena_alloc(ctx->arena, 1);

	UNUSED(n);
	if (i < INT8_MIN || i > INT8_MAX)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "\"char\" out of range");
	*p = (char)i;
	ex_set_str(out, str_of(p, i != 0));
	return NULL;
}

#define OUT_TO(is, t, tname)                                                   \
	FN_IS(is, EX_FN_OUT + (t), "skaidb_out_" tname, cast_out, t, EX_ANY),  \
	    FN_STABLE_IS(is, EX_FN_OUT_STABLE + (t),                           \
		"skaidb_out_stable_" tname, cast_out, t, EX_ANY)

static const struct ex_func funcs[] = {
    OUT_TO(EX_ROBUST, EX_TEXT, "text"),
    OUT_TO(EX_ROBUST, EX_VARCHAR, "varchar"),
    OUT_TO(0, EX_BPCHAR, "bpchar"),
    OUT_TO(0, EX_NAME, "name"),
    FN(EX_FN_READ, "skaidb_in", ex_cast_in, EX_ANY, EX_ANY),
    FN_STABLE(
	EX_FN_READ_STABLE, "skaidb_in_stable", ex_cast_in, EX_ANY, EX_ANY),
    FN(EX_FN_CAST_ARRAY, "skaidb_cast_array", cast_array, EX_ANY, EX_ANYARRAY),
    FN_STABLE(EX_FN_CAST_ARRAY_STABLE, "skaidb_cast_array_stable", cast_array,
	EX_ANY, EX_ANYARRAY),
    FN_STABLE(EX_FN_CAST_RECORD, "skaidb_cast_record", cast_record, EX_ANY,
	EX_RECORD),
    IN_TO(EX_BOOL, "bool"),
    IN_TO(EX_BYTEA, "bytea"),
    IN_TO(EX_INT2, "int2"),
    IN_TO(EX_INT4, "int4"),
    IN_TO(EX_INT8, "int8"),
    IN_TO(EX_OID, "oid"),
    IN_TO(EX_FLOAT4, "float4"),
    IN_TO(EX_FLOAT8, "float8"),
    IN_TO(EX_NUMERIC, "numeric"),
    IN_TO(EX_UUID, "uuid"),
    IN_TO(EX_JSON, "json"),
    IN_TO(EX_JSONB, "jsonb"),
    IN_TO_STABLE(EX_DATE, "date"),
    IN_TO_STABLE(EX_TIME, "time"),
    IN_TO_STABLE(EX_TIMESTAMP, "timestamp"),
    IN_TO_STABLE(EX_TIMESTAMPTZ, "timestamptz"),
    IN_TO_STABLE(EX_INTERVAL, "interval"),
    IN_TO(EX_CHAR, "char"),
    FN_IS(EX_INFALLIBLE, 946, "text", cast_out, EX_TEXT, EX_CHAR),
    FN_ROBUST(1000106, "varchar", cast_out, EX_VARCHAR, EX_CHAR),
    FN(EX_FN_CHAR_BPCHAR, "bpchar", cast_out, EX_BPCHAR, EX_CHAR),
    FN(EX_FN_CHAR_BPCHAR_CORRECTED, "skaidb_bpchar", char_bpchar, EX_BPCHAR,
	EX_CHAR),
    FN(944, "char", text_char, EX_CHAR, EX_TEXT),
    FN(1000107, "char", text_char, EX_CHAR, EX_VARCHAR),
    FN(1000108, "char", text_char, EX_CHAR, EX_BPCHAR),
    FN(77, "int4", char_int, EX_INT4, EX_CHAR),
    FN(78, "char", int_char, EX_CHAR, EX_INT4),
    FN_SAFE(401, "text", bpchar_text, EX_TEXT, EX_BPCHAR),
    FN_ROBUST(1000100, "varchar", bpchar_text, EX_VARCHAR, EX_BPCHAR),
    FN_SAFE(406, "text", cast_keep, EX_TEXT, EX_NAME),
    FN_ROBUST(1401, "varchar", cast_keep, EX_VARCHAR, EX_NAME),
    FN(408, "bpchar", cast_keep, EX_BPCHAR, EX_NAME),
    FN_ROBUST(407, "name", text_name, EX_NAME, EX_TEXT),
    FN_ROBUST(1400, "name", text_name, EX_NAME, EX_VARCHAR),
    FN_ROBUST(409, "name", text_name, EX_NAME, EX_BPCHAR),
    FN_ROBUST(2971, "text", bool_text, EX_TEXT, EX_BOOL),
    FN_ROBUST(1000101, "varchar", bool_text, EX_VARCHAR, EX_BOOL),
    FN(1000102, "bpchar", bool_text, EX_BPCHAR, EX_BOOL),
    FN(2557, "bool", int_bool, EX_BOOL, EX_INT4),
    FN(2558, "int4", bool_int, EX_INT4, EX_BOOL),
};
EX_FUNCS(ex_funcs_cast);
