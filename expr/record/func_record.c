/* The functions behind record syntax, and comparison of records. */
#include "expr/func_int.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"

/* ---- ROW(...), (x).field ---- */

BODY(make_row)
{
	if (!ex_type_is_record(out->type) || n > EX_FIELDS_MAX)
		return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
		    "cannot make a record of this type");
	return ex_record_make(ctx->arena, out->type, NULL, args, n, out);
}

BODY(make_named_row)
{
	return ex_record_make(
	    ctx->arena, out->type, ctx->call->shape, args, n, out);
}

/* A stored value lacks the fields that its type gained later: they are NULL. */
BODY(get_field)
{
	struct ex_record r = ex_record_open(args[0]);
	struct val v;

	UNUSED(n);
	if (args[1].u.i < 0 || args[1].u.i >= r.n ||
	    ex_field_is_dropped(args[0].type, (uint32_t)args[1].u.i))
		return NULL;
	for (int64_t i = 0; i <= args[1].u.i; i++)
		(void)ex_record_next(&r, &v);
	if (!v.null && v.type != out->type)
		return err_detail(
		    ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
			"attribute %d has wrong type", (int)args[1].u.i + 1),
		    "Table has type %s, but query expects %s.",
		    ex_type_format(ctx->arena, v.type, -1),
		    ex_type_format(ctx->arena, out->type, -1));
	*out = v;
	return NULL;
}

BODY(set_field)
{
	struct arena *a = ctx->arena;
	uint32_t i = (uint32_t)args[1].u.i;
	struct ex_user_type t;
	struct val *fields, old;

	TRY(ex_user_type_get(a, out->type, &t));
	if (ex_field_is_dropped(out->type, i)) {
		*out = args[0];
		return NULL;
	}
	for (uint32_t k = i; k-- > 0;)
		i -= ex_field_is_dropped(out->type, k);
	if (i >= t.shape.n || t.shape.fields[i].type != args[2].type)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "attribute %u has wrong type", i + 1);
	old = ex_record_present(a, args[0]);
	n = t.shape.n;
	fields = NEW_N(a, struct val, n);
	/* Fields that are newer than the statement keep their values. */
	if (!old.null && ex_record_open(old).n > n)
		fields = ex_record_values(a, old, &n);
	else
		TRY(ex_record_spread(a, old, &t.shape, fields));
	fields[i] = args[2];
	TRY(ex_user_field_check(a, &t, i, fields[i]));
	return ex_record_make_planned(a, out->type, NULL, fields, n, out);
}

/* Whether each field is NULL (or each is not); a NULL record has only NULLs. */
static bool
each_field(struct val v, bool null)
{
	struct ex_record r;

	if (v.null)
		return null;
	for (r = ex_record_open(v); ex_record_next(&r, &v);)
		if (v.null != null)
			return false;
	return true;
}

BODY(row_is_null)
{
	UNUSED(n);
	ex_set_bool(
	    out, each_field(ex_record_present(ctx->arena, args[0]), true));
	return NULL;
}

BODY(row_is_not_null)
{
	UNUSED(n);
	ex_set_bool(
	    out, each_field(ex_record_present(ctx->arena, args[0]), false));
	return NULL;
}

/* ---- comparison ---- */

static struct err *
compare(const struct ex_ctx *ctx, const struct val *args, bool equality, int *c)
{
	return ex_record_compare(ctx->arena, args[0], args[1], equality, c);
}

EX_COMPARISONS(record, compare)

#define EXTREME(fname, op)                                                     \
	BODY(fname)                                                            \
	{                                                                      \
		int c;                                                         \
		UNUSED(n);                                                     \
		TRY(compare(ctx, args, false, &c));                            \
		*out = args[c op 0];                                           \
		return NULL;                                                   \
	}
EXTREME(record_larger, <=)
EXTREME(record_smaller, >=)

static struct err *
compare_images(
    const struct ex_ctx *ctx, const struct val *args, bool equality, int *c)
{
	UNUSED(equality);
	return ex_record_compare_images(ctx->arena, args[0], args[1], c);
}

EX_COMPARISONS(image, compare_images)

#define R EX_RECORD
static const struct ex_func funcs[] = {
    FN_VARIADIC(
	EX_FN_ROW, "skaidb_row", make_row, EX_IMMUTABLE, EX_ANY, EX_ANY),
    /* Stable, because the names in the call's shape do not travel. */
    {FN_HEAD(EX_FN_NAMED_ROW, "skaidb_named_row", EX_ANY, EX_ANY),
	.fn = make_named_row, .variadic = true, .wants_call = true,
	.volatility = EX_STABLE},
    FN(EX_FN_FIELD, "skaidb_field", get_field, EX_ANY, R, EX_INT4),
    FN_NULLS(EX_FN_SET_FIELD, "skaidb_set_field", set_field, EX_STABLE, EX_ANY,
	R, EX_INT4, EX_ANY),
    FN_NULLS(EX_FN_ROW_IS_NULL, "skaidb_row_is_null", row_is_null, EX_IMMUTABLE,
	EX_BOOL, R),
    FN_NULLS(EX_FN_ROW_IS_NOT_NULL, "skaidb_row_is_not_null", row_is_not_null,
	EX_IMMUTABLE, EX_BOOL, R),
    FN(2981, "record_eq", record_eq, EX_BOOL, R, R),
    FN(2982, "record_ne", record_ne, EX_BOOL, R, R),
    FN(2983, "record_lt", record_lt, EX_BOOL, R, R),
    FN(2985, "record_le", record_le, EX_BOOL, R, R),
    FN(2984, "record_gt", record_gt, EX_BOOL, R, R),
    FN(2986, "record_ge", record_ge, EX_BOOL, R, R),
    FN(2987, "btrecordcmp", record_order, EX_INT4, R, R),
    FN(6375, "record_larger", record_larger, R, R, R),
    FN(6376, "record_smaller", record_smaller, R, R, R),
    FN(3181, "record_image_eq", image_eq, EX_BOOL, R, R),
    FN(3182, "record_image_ne", image_ne, EX_BOOL, R, R),
    FN(3183, "record_image_lt", image_lt, EX_BOOL, R, R),
    FN(3185, "record_image_le", image_le, EX_BOOL, R, R),
    FN(3184, "record_image_gt", image_gt, EX_BOOL, R, R),
    FN(3186, "record_image_ge", image_ge, EX_BOOL, R, R),
    FN(3187, "btrecordimagecmp", image_order, EX_INT4, R, R),
};
static const struct ex_op ops[] = {
    {"=", R, R, 2981},
    {"<>", R, R, 2982},
    {"<", R, R, 2983},
    {"<=", R, R, 2985},
    {">", R, R, 2984},
    {">=", R, R, 2986},
    {"*=", R, R, 3181},
    {"*<>", R, R, 3182},
    {"*<", R, R, 3183},
    {"*<=", R, R, 3185},
    {"*>", R, R, 3184},
    {"*>=", R, R, 3186},
};
EX_AREA(ex_funcs_record, EX_WITH(ops));
