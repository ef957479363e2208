/* Functions that describe, build and change arrays. */
#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/array/syntax.h"
#include "expr/func_int.h"

/* ---- dimensions ---- */

BODY(array_ndims)
{
	struct ex_array r = ex_array_open(args[0]);

	UNUSED(ctx);
	UNUSED(n);
	if (r.n)
		ex_set_int(out, r.dims.n);
	return NULL;
}

BODY(array_dims)
{
	struct ex_array r = ex_array_open(args[0]);
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	ex_dims_text(&b, &r.dims);
	if (r.n)
		ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(cardinality)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, ex_array_open(args[0]).n);
	return NULL;
}

/* The bounds of dimension args[1] of args[0]; false if there is none. */
static bool
bounds(const struct val *args, int64_t *lower, int64_t *upper)
{
	struct ex_dims dims = ex_array_open(args[0]).dims;
	int64_t i = args[1].u.i - 1;

	if (i < 0 || i >= dims.n)
		return false;
	*lower = dims.lower[i];
	*upper = *lower + dims.length[i] - 1;
	return true;
}

#define BOUND_FUNCTION(name, value)                                            \
	BODY(name)                                                             \
	{                                                                      \
		int64_t lower, upper;                                          \
                                                                               \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		if (bounds(args, &lower, &upper))                              \
			ex_set_int(out, value);                                \
		return NULL;                                                   \
	}
BOUND_FUNCTION(array_lower, lower)
BOUND_FUNCTION(array_upper, upper)
BOUND_FUNCTION(array_length, upper - lower + 1)

/* ---- concatenation ---- */

/* Adds an element at either end. The lower bound stays. */
static struct err *
push(const struct ex_ctx *ctx, struct val array, struct val v, bool front,
    struct val *out)
{
	struct ex_dims dims = {0};
	struct ex_array_builder b;

	if (!array.null)
		dims = ex_array_open(array).dims;
	if (dims.n > 1)
		return ERR(ctx->arena, ERRCODE_DATA_EXCEPTION,
		    "argument must be empty or one-dimensional array");
	if (front && dims.n && dims.lower[0] == INT32_MIN)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "integer out of range");
	ex_array_begin(&b, ctx->arena, v.type);
	if (front)
		TRY(ex_array_add(&b, v));
	if (dims.n)
		TRY(ex_array_add_all(&b, array));
	if (!front)
		TRY(ex_array_add(&b, v));
	dims.length[0]++;
	return ex_array_finish(&b, ctx->arena, dims.n ? &dims : NULL, out);
}

BODY(array_append)
{
	UNUSED(n);
	return push(ctx, args[0], args[1], false, out);
}

BODY(array_prepend)
{
	UNUSED(n);
	return push(ctx, args[1], args[0], true, out);
}

static struct err *
incompatible(const struct ex_ctx *ctx)
{
	return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
	    "cannot concatenate incompatible arrays");
}

static struct err *
cat_dims(const struct ex_ctx *ctx, const struct ex_dims *x,
    const struct ex_dims *y, struct ex_dims *out)
{
	const struct ex_dims *small = x->n >= y->n ? y : x;
	int gap;

	*out = x->n >= y->n ? *x : *y;
	gap = out->n - small->n;
	if (gap > 1)
		return err_detail(incompatible(ctx),
		    "Arrays of %d and %d dimensions are not compatible for "
		    "concatenation.",
		    x->n, y->n);
	for (int i = 1; i < out->n; i++)
		if (out->length[i] != small->length[i - gap] ||
		    out->lower[i] != small->lower[i - gap])
			return err_detail(incompatible(ctx),
			    "Arrays with differing %sdimensions are not "
			    "compatible for concatenation.",
			    gap ? "" : "element ");
	out->length[0] += gap ? 1 : y->length[0];
	return NULL;
}

BODY(array_cat)
{
	struct ex_array x = {0}, y = {0};
	struct ex_array_builder b;
	struct ex_dims dims;

	UNUSED(n);
	if (!args[0].null)
		x = ex_array_open(args[0]);
	if (!args[1].null)
		y = ex_array_open(args[1]);
	if (!x.n || !y.n) {
		*out = y.n || args[0].null ? args[1] : args[0];
		return NULL;
	}
	TRY(cat_dims(ctx, &x.dims, &y.dims, &dims));
	ex_array_begin(&b, ctx->arena, x.elem);
	TRY(ex_array_add_all(&b, args[0]));
	TRY(ex_array_add_all(&b, args[1]));
	return ex_array_finish(&b, ctx->arena, &dims, out);
}

/* ---- array_fill, trim_array ---- */

/* Reads an int4[] of lengths or lower bounds. */
static struct err *
fill_numbers(const struct ex_ctx *ctx, struct val array, int32_t *out, int *n)
{
	struct ex_array r = ex_array_open(array);
	struct val v;

	if (r.dims.n > 1)
		return err_detail(ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
				      "wrong number of array subscripts"),
		    "Dimension array must be one dimensional.");
	for (*n = 0; ex_array_next(&r, &v); ++*n) {
		if (v.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "dimension values cannot be null");
		if (*n == EX_DIMS_MAX)
			return ex_dims_too_many(ctx->arena, r.n);
		out[*n] = (int32_t)v.u.i;
	}
	return NULL;
}

BODY(array_fill)
{
	struct ex_dims dims = {.lower = {1, 1, 1, 1, 1, 1}};
	struct ex_array_builder b;
	uint32_t count;
	int n_lower;

	if (args[1].null || args[n - 1].null)
		return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "dimension array or low bound array cannot be null");
	TRY(fill_numbers(ctx, args[1], dims.length, &dims.n));
	n_lower = dims.n;
	if (n > 2)
		TRY(fill_numbers(ctx, args[2], dims.lower, &n_lower));
	if (n_lower != dims.n)
		return err_detail(ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
				      "wrong number of array subscripts"),
		    "Low bound array has different size than dimensions "
		    "array.");
	TRY(ex_dims_count(ctx->arena, &dims, &count));
	ex_array_begin(&b, ctx->arena, args[0].type);
	for (uint32_t i = 0; i < count; i++) {
		guard_poll();
		TRY(ex_array_add(&b, args[0]));
		if (i == 0)
			TRY(ex_item_room(ctx->arena, b.items.len * count, 1));
	}
	return ex_array_finish(&b, ctx->arena, &dims, out);
}

BODY(trim_array)
{
	struct ex_array r = ex_array_open(args[0]);
	int32_t length = r.dims.length[0];
	struct ex_array_builder b;
	uint32_t keep;
	struct val v;

	UNUSED(n);
	if (args[1].u.i < 0 || args[1].u.i > length)
		return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "number of elements to trim must be between 0 and %d",
		    length);
	r.dims.length[0] -= (int32_t)args[1].u.i;
	for (int i = 0; i < r.dims.n; i++)
		r.dims.lower[i] = 1;
	TRY(ex_dims_count(ctx->arena, &r.dims, &keep));
	ex_array_begin(&b, ctx->arena, r.elem);
	while (b.n < keep && ex_array_next(&r, &v))
		TRY(ex_array_add(&b, v));
	return ex_array_finish(&b, ctx->arena, &r.dims, out);
}

/* ---- sets ---- */

SET_OPEN(unnest_open)
{
	struct ex_array r = ex_array_open(args[0]);

	UNUSED(n);
	*state = arena_dup(ctx->arena, &r, sizeof r);
	return NULL;
}

SET_NEXT(unnest_next)
{
	UNUSED(ctx);
	*done = !ex_array_next(state, out);
	return NULL;
}

struct subscripts {
	int64_t lower, upper;
	bool reverse;
};

SET_OPEN(subscripts_open)
{
	struct subscripts *s = NEW(ctx->arena, struct subscripts);

	if (!bounds(args, &s->lower, &s->upper))
		s->upper = -1;
	s->reverse = n > 2 && args[2].u.b;
	*state = s;
	return NULL;
}

SET_NEXT(subscripts_next)
{
	struct subscripts *s = state;

	UNUSED(ctx);
	*done = s->lower > s->upper;
	ex_set_int(out, s->reverse ? s->upper-- : s->lower++);
	return NULL;
}

static const struct ex_set unnest = {unnest_open, unnest_next, NULL};
static const struct ex_set subscripts = {
    subscripts_open, subscripts_next, NULL};

#define A  EX_ANYARRAY
#define CA EX_ANYCOMPATIBLEARRAY
#define C  EX_ANYCOMPATIBLE
#define I  EX_IMMUTABLE

static const struct ex_func funcs[] = {
    FN(748, "array_ndims", array_ndims, EX_INT4, A),
    FN(747, "array_dims", array_dims, EX_TEXT, A),
    FN_ROBUST(3179, "cardinality", cardinality, EX_INT4, A),
    FN(2091, "array_lower", array_lower, EX_INT4, A, EX_INT4),
    FN(2092, "array_upper", array_upper, EX_INT4, A, EX_INT4),
    FN_ROBUST(2176, "array_length", array_length, EX_INT4, A, EX_INT4),
    {FN_HEAD(EX_FN_ARRAY_APPEND, "array_append", CA, CA, C), .fn = array_append,
	.properties = EX_ROBUST},
    {FN_HEAD(379, "array_prepend", CA, C, CA), .fn = array_prepend,
	.properties = EX_ROBUST},
    {FN_HEAD(383, "array_cat", CA, CA, CA), .fn = array_cat,
	.properties = EX_ROBUST},
    FN_NULLS(
	1193, "array_fill", array_fill, I, A, EX_ANYELEMENT, EX_INT4_ARRAY),
    FN_NULLS(1286, "array_fill", array_fill, I, A, EX_ANYELEMENT, EX_INT4_ARRAY,
	EX_INT4_ARRAY),
    FN(6172, "trim_array", trim_array, A, A, EX_INT4),
    {FN_HEAD(2331, "unnest", EX_ANYELEMENT, A), .set = &unnest, .strict = true,
	.properties = EX_ROBUST},
    FN_SET(
	1191, "generate_subscripts", &subscripts, EX_INT4, A, EX_INT4, EX_BOOL),
    FN_SET(1192, "generate_subscripts", &subscripts, EX_INT4, A, EX_INT4),
};
static const struct ex_op ops[] = {
    {"||", CA, C, 378},
    {"||", C, CA, 379},
    {"||", CA, CA, 383},
};
EX_AREA(ex_funcs_array, EX_WITH(ops));
