/* Functions that compare arrays or search in them. */
#include <stdlib.h>

#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/array/syntax.h"
#include "expr/func_int.h"
#include "expr/record/record.h"

/* 42883 unless the elements of the array type have an order. */
static struct err *
need_order(const struct ex_ctx *ctx, uint32_t array, bool equality)
{
	uint32_t elem = ex_type_elem(array);

	if (ex_type(elem)->cmp)
		return NULL;
	return ex_no_comparison(ctx->arena, elem, equality);
}

/* ---- comparison ---- */

static struct err *
compare(const struct ex_ctx *ctx, const struct val *args, bool equality, int *c)
{
	struct ex_array x = ex_array_open(args[0]), y = ex_array_open(args[1]);
	struct val u, v;

	*c = 1;
	if (equality && !ex_dims_equal(&x.dims, &y.dims))
		return NULL;
	TRY(need_order(ctx, args[0].type, equality));
	/* Records can fail to compare. */
	for (*c = 0; ex_type_is_record(x.elem) && !*c &&
		     ex_array_next(&x, &u) && ex_array_next(&y, &v);) {
		if (u.null || v.null)
			*c = ex_item_cmp(u, v);
		else
			TRY(ex_record_compare(ctx->arena, u, v, equality, c));
	}
	if (!*c)
		*c = ex_array_cmp(args[0], args[1]);
	return NULL;
}

EX_COMPARISONS(array, compare)

BODY(array_larger)
{
	int c;

	UNUSED(n);
	TRY(compare(ctx, args, false, &c));
	*out = args[c > 0 ? 0 : 1];
	return NULL;
}

BODY(array_smaller)
{
	int c;

	UNUSED(n);
	TRY(compare(ctx, args, false, &c));
	*out = args[c < 0 ? 0 : 1];
	return NULL;
}

/* ---- containment ---- */

/* Up to this many lookups, scanning is cheaper than sorting. */
#define SCANS_MAX 8

static bool
scan_for(struct ex_array r, struct val v)
{
	struct val x;

	while (ex_array_next(&r, &x))
		if (ex_item_cmp(x, v) == 0)
			return true;
	return false;
}

/* Whether all (or any) of the elements of `needles` are in `haystack`. NULL is
 * in no array. */
static struct err *
contains(const struct ex_ctx *ctx, struct val haystack, struct val needles,
    bool all, struct val *out)
{
	struct ex_array in = ex_array_open(haystack),
			r = ex_array_open(needles);
	struct val *sorted = NULL, v;
	uint32_t n = 0;

	TRY(need_order(ctx, haystack.type, true));
	if (r.n > SCANS_MAX && in.n > SCANS_MAX) {
		TRY(ex_room(ctx, in.n * sizeof *sorted / 8));
		sorted = ex_array_values(ctx->arena, haystack, &n);
		guard_sort(sorted, n, sizeof *sorted, ex_item_order);
	}
	ex_set_bool(out, all);
	while (out->u.b == all && ex_array_next(&r, &v))
		out->u.b = !v.null && (sorted ? bsearch(&v, sorted, n, sizeof v,
						    ex_item_order) != NULL
					      : scan_for(in, v));
	return NULL;
}

BODY(array_contains)
{
	UNUSED(n);
	return contains(ctx, args[0], args[1], true, out);
}

BODY(array_contained)
{
	UNUSED(n);
	return contains(ctx, args[1], args[0], true, out);
}

BODY(array_overlap)
{
	UNUSED(n);
	return contains(ctx, args[0], args[1], false, out);
}

/* ---- searching ---- */

/* Opens an array that must have one dimension at most for `what`. */
static struct err *
open_list(const struct ex_ctx *ctx, struct val v, const char *what,
    struct ex_array *r)
{
	*r = ex_array_open(v);
	if (r->dims.n > 1)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s multidimensional arrays is not supported", what);
	return r->n ? need_order(ctx, v.type, true) : NULL;
}

BODY(array_position)
{
	struct ex_array r;
	struct val v;

	if (args[0].null)
		return NULL;
	TRY(open_list(ctx, args[0], "searching for elements in", &r));
	if (n > 2 && args[2].null && r.n)
		return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "initial position must not be null");
	for (int64_t at = r.dims.lower[0]; out->null && ex_array_next(&r, &v);
	     at++)
		if ((n < 3 || at >= args[2].u.i) && !ex_item_cmp(v, args[1]))
			ex_set_int(out, at);
	return NULL;
}

BODY(array_positions)
{
	struct ex_array_builder b;
	struct ex_array r;
	struct val v;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	TRY(open_list(ctx, args[0], "searching for elements in", &r));
	ex_array_begin(&b, ctx->arena, EX_INT4);
	for (int64_t at = r.dims.lower[0]; ex_array_next(&r, &v); at++)
		if (!ex_item_cmp(v, args[1]))
			TRY(ex_array_add(&b, val_int(EX_INT4, at)));
	return ex_array_finish(&b, ctx->arena, NULL, out);
}

BODY(array_remove)
{
	struct ex_array_builder b;
	struct ex_array r;
	struct val v;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	TRY(open_list(ctx, args[0], "removing elements from", &r));
	ex_array_begin(&b, ctx->arena, r.elem);
	while (ex_array_next(&r, &v))
		if (ex_item_cmp(v, args[1]))
			TRY(ex_array_add(&b, v));
	r.dims.length[0] = (int32_t)b.n;
	return ex_array_finish(&b, ctx->arena, &r.dims, out);
}

BODY(array_replace)
{
	struct ex_array_builder b;
	struct ex_array r;
	struct val v;

	UNUSED(n);
	if (args[0].null)
		return NULL;
	r = ex_array_open(args[0]);
	if (r.n)
		TRY(need_order(ctx, args[0].type, true));
	ex_array_begin(&b, ctx->arena, r.elem);
	while (ex_array_next(&r, &v))
		TRY(ex_array_add(&b, ex_item_cmp(v, args[1]) ? v : args[2]));
	return ex_array_finish(&b, ctx->arena, &r.dims, out);
}

/* A binary search, so that unsorted thresholds give PostgreSQL's answer too. */
BODY(width_bucket)
{
	struct val *thresholds;
	uint32_t low = 0, high;

	UNUSED(n);
	if (ex_array_open(args[1]).dims.n > 1)
		return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "thresholds must be one-dimensional array");
	thresholds = ex_array_values(ctx->arena, args[1], &high);
	for (uint32_t i = 0; i < high; i++)
		if (thresholds[i].null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "thresholds array must not contain NULLs");
	TRY(need_order(ctx, args[1].type, false));
	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (ex_item_cmp(args[0], thresholds[middle]) < 0)
			high = middle;
		else
			low = middle + 1;
	}
	ex_set_int(out, low);
	return NULL;
}

#define A  EX_ANYARRAY
#define CA EX_ANYCOMPATIBLEARRAY
#define C  EX_ANYCOMPATIBLE
#define I  EX_IMMUTABLE

static const struct ex_func funcs[] = {
    FN_SAFE(744, "array_eq", array_eq, EX_BOOL, A, A),
    FN_SAFE(390, "array_ne", array_ne, EX_BOOL, A, A),
    FN_SAFE(391, "array_lt", array_lt, EX_BOOL, A, A),
    FN_SAFE(393, "array_le", array_le, EX_BOOL, A, A),
    FN_SAFE(392, "array_gt", array_gt, EX_BOOL, A, A),
    FN_SAFE(396, "array_ge", array_ge, EX_BOOL, A, A),
    FN(382, "btarraycmp", array_order, EX_INT4, A, A),
    FN(515, "array_larger", array_larger, A, A, A),
    FN(516, "array_smaller", array_smaller, A, A, A),
    FN_SAFE(EX_FN_ARRAY_OVERLAP, "arrayoverlap", array_overlap, EX_BOOL, A, A),
    FN_SAFE(2748, "arraycontains", array_contains, EX_BOOL, A, A),
    FN_SAFE(2749, "arraycontained", array_contained, EX_BOOL, A, A),
    FN_NULLS(3277, "array_position", array_position, I, EX_INT4, CA, C),
    FN_NULLS(
	3278, "array_position", array_position, I, EX_INT4, CA, C, EX_INT4),
    FN_NULLS(3279, "array_positions", array_positions, I, EX_INT4_ARRAY, CA, C),
    FN_NULLS(3167, "array_remove", array_remove, I, CA, CA, C),
    FN_NULLS(3168, "array_replace", array_replace, I, CA, CA, C, C),
    FN(3218, "width_bucket", width_bucket, EX_INT4, C, CA),
};
static const struct ex_op ops[] = {
    {"=", A, A, 744},
    {"<>", A, A, 390},
    {"<", A, A, 391},
    {"<=", A, A, 393},
    {">", A, A, 392},
    {">=", A, A, 396},
    {"&&", A, A, 2747},
    {"@>", A, A, 2748},
    {"<@", A, A, 2749},
};
EX_AREA(ex_funcs_array_search, EX_WITH(ops));
