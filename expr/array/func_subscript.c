/* ARRAY[...], subscripts and slices, and assignment to them. */
#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/array/syntax.h"
#include "expr/func_int.h"
#include "expr/outline.h"

static struct err *
bad_subscript(const struct ex_ctx *ctx, const char *message)
{
	return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR, "%s", message);
}

/* ---- ARRAY[...] ---- */

/* Stacks arrays of equal dimensions. If all are NULL or empty, so is the
 * result. */
static struct err *
stack(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct ex_array_builder *b, struct val *out)
{
	struct ex_dims inner = {0}, dims = {1, {(int32_t)n}, {1}};

	for (uint32_t i = 0; i < n; i++) {
		struct ex_dims d = {0};

		if (!args[i].null) {
			d = ex_array_open(args[i]).dims;
			TRY(ex_array_add_all(b, args[i]));
		}
		if (d.n == EX_DIMS_MAX)
			return ex_dims_too_many(ctx->arena, d.n + 1);
		if (i > 0 && !ex_dims_equal(&d, &inner))
			return bad_subscript(ctx,
			    "multidimensional arrays must have array "
			    "expressions with matching dimensions");
		inner = d;
	}
	for (int i = 0; i < inner.n; i++) {
		dims.length[dims.n] = inner.length[i];
		dims.lower[dims.n++] = inner.lower[i];
	}
	return ex_array_finish(b, ctx->arena, inner.n ? &dims : NULL, out);
}

BODY(make_array)
{
	uint32_t elem = ex_type_elem(out->type);
	bool nested = n > 0 && args[0].type == out->type;
	struct ex_array_builder b;

	for (uint32_t i = 0; i < n; i++)
		if (args[i].type != (nested ? out->type : elem))
			elem = 0;
	if (!elem)
		return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
		    "cannot merge incompatible arrays");
	if (!nested)
		return ex_array_make(ctx->arena, elem, args, n, out);
	ex_array_begin(&b, ctx->arena, elem);
	return stack(ctx, args, n, &b, out);
}

/* ---- reading ---- */

BODY(get_element)
{
	struct ex_array r = ex_array_open(args[0]);
	int64_t subscripts[EX_DIMS_MAX];
	uint32_t position;

	UNUSED(ctx);
	for (uint32_t i = 1; i < n && i <= EX_DIMS_MAX; i++)
		subscripts[i - 1] = args[i].u.i;
	if (!ex_array_position(&r.dims, subscripts, n - 1, &position))
		return NULL;
	ex_array_seek(&r, ex_outline_of(args[0].u.s), position);
	(void)ex_array_next(&r, out);
	return NULL;
}

/* A range of subscripts in each dimension, both ends included. */
struct box {
	int n;
	int64_t lower[EX_DIMS_MAX], upper[EX_DIMS_MAX];
};

static struct box
box_of(const struct ex_dims *dims)
{
	struct box b = {.n = dims->n};

	for (int i = 0; i < dims->n; i++) {
		b.lower[i] = dims->lower[i];
		b.upper[i] = b.lower[i] + dims->length[i] - 1;
	}
	return b;
}

static bool
box_has(const struct box *b, const int64_t *at)
{
	for (int i = 0; i < b->n; i++)
		if (at[i] < b->lower[i] || at[i] > b->upper[i])
			return false;
	return b->n > 0;
}

/* Moves to the next position in storage order; false after the last. */
static bool
box_step(const struct box *b, int64_t *at)
{
	guard_poll();
	for (int i = b->n; i-- > 0;) {
		if (at[i]++ < b->upper[i])
			return true;
		at[i] = b->lower[i];
	}
	return false;
}

/* Replaces the bounds of *b by the n given ones, lower and upper in turn. */
static void
box_narrow(struct box *b, const struct val *bounds, uint32_t n)
{
	for (uint32_t i = 0; i < n && i < 2 * EX_DIMS_MAX; i++)
		if (bounds[i].u.i != EX_NO_BOUND)
			(i % 2 ? b->upper : b->lower)[i / 2] =
			    (int32_t)bounds[i].u.i;
}

static struct ex_dims
dims_of(const struct box *b)
{
	struct ex_dims dims = {.n = b->n};

	for (int i = 0; i < b->n; i++) {
		int64_t length = b->upper[i] - b->lower[i] + 1;

		dims.length[i] = length > INT32_MAX ? -1 : (int32_t)length;
		dims.lower[i] = (int32_t)b->lower[i];
	}
	return dims;
}

BODY(get_slice)
{
	struct ex_array r = ex_array_open(args[0]);
	struct box all = box_of(&r.dims), part = all, at = all;
	bool empty = !r.n || n / 2 > (uint32_t)all.n;
	struct ex_array_builder b;
	struct ex_dims dims;
	struct val v;

	ex_array_begin(&b, ctx->arena, r.elem);
	box_narrow(&part, args + 1, n - 1);
	for (int i = 0; i < all.n; i++) {
		if (part.lower[i] < all.lower[i])
			part.lower[i] = all.lower[i];
		if (part.upper[i] > all.upper[i])
			part.upper[i] = all.upper[i];
		empty |= part.lower[i] > part.upper[i];
	}
	if (empty)
		return ex_array_finish(&b, ctx->arena, NULL, out);
	/* Only the first dimension's part is contiguous. */
	ex_array_seek(&r, ex_outline_of(args[0].u.s),
	    (uint32_t)(part.lower[0] - all.lower[0]) *
		(r.n / (uint32_t)r.dims.length[0]));
	for (at.lower[0] = part.lower[0];
	     at.lower[0] <= part.upper[0] && ex_array_next(&r, &v);
	     (void)box_step(&all, at.lower))
		if (box_has(&part, at.lower))
			TRY(ex_array_add(&b, v));
	dims = dims_of(&part);
	for (int i = 0; i < dims.n; i++)
		dims.lower[i] = 1;
	return ex_array_finish(&b, ctx->arena, &dims, out);
}

/* ---- assignment ---- */

/* The bounds of an array after an assignment to `part`. Only an empty or
 * one-dimensional array can grow. */
static struct err *
grow(const struct ex_ctx *ctx, const struct box *old, const struct box *part,
    struct box *all)
{
	*all = old->n ? *old : *part;
	for (int i = 0; i < all->n; i++) {
		guard_poll();
		if (part->lower[i] > part->upper[i])
			return bad_subscript(
			    ctx, "upper bound cannot be less than lower bound");
		if (part->lower[i] >= all->lower[i] &&
		    part->upper[i] <= all->upper[i])
			continue;
		if (all->n > 1)
			return bad_subscript(
			    ctx, "array subscript out of range");
		if (part->lower[i] < all->lower[i])
			all->lower[i] = part->lower[i];
		if (part->upper[i] > all->upper[i])
			all->upper[i] = part->upper[i];
	}
	return NULL;
}

/* Makes `old` with the elements of `source` in `part`; gaps become NULL. */
static struct err *
overwrite(const struct ex_ctx *ctx, struct ex_array old, const struct box *part,
    struct ex_array source, struct val *out)
{
	struct box before = box_of(&old.dims), all, at;
	struct ex_array_builder b;
	struct ex_dims dims, assigned;
	uint32_t n;

	TRY(grow(ctx, &before, part, &all));
	dims = dims_of(&all);
	TRY(ex_dims_count(ctx->arena, &dims, &n));
	TRY(ex_item_room(ctx->arena, n, 1));
	assigned = dims_of(part);
	TRY(ex_dims_count(ctx->arena, &assigned, &n));
	if (source.n < n)
		return bad_subscript(ctx, "source array too small");
	ex_array_begin(&b, ctx->arena, source.elem);
	at = all;
	do {
		struct val v = val_null(b.elem);

		if (box_has(&before, at.lower))
			(void)ex_array_next(&old, &v);
		if (box_has(part, at.lower))
			(void)ex_array_next(&source, &v);
		TRY(ex_array_add(&b, v));
	} while (box_step(&all, at.lower));
	return ex_array_finish(&b, ctx->arena, &dims, out);
}

/* Opens the target of an assignment, which counts as empty if it is NULL. */
static struct err *
open_target(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct ex_array *old)
{
	*old = args[0].null ? (struct ex_array){0} : ex_array_open(args[0]);
	for (uint32_t i = 2; i < n; i++)
		if (args[i].null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "array subscript in assignment must not be null");
	return NULL;
}

static struct err *
wrong_count(const struct ex_ctx *ctx)
{
	return bad_subscript(ctx, "wrong number of array subscripts");
}

BODY(set_element)
{
	struct box part = {.n = (int)n - 2};
	struct ex_array old;
	struct val source;

	TRY(open_target(ctx, args, n, &old));
	if (part.n < 1 || part.n > EX_DIMS_MAX ||
	    (old.n && part.n != old.dims.n))
		return wrong_count(ctx);
	for (int i = 0; i < part.n; i++)
		part.lower[i] = part.upper[i] = (int32_t)args[i + 2].u.i;
	TRY(ex_array_make(ctx->arena, args[1].type, &args[1], 1, &source));
	return overwrite(ctx, old, &part, ex_array_open(source), out);
}

BODY(set_slice)
{
	int given = (int)(n - 2) / 2;
	struct ex_array old;
	struct box part;

	TRY(open_target(ctx, args, n, &old));
	if (args[1].null && args[0].null)
		return ex_array_make(
		    ctx->arena, ex_type_elem(out->type), NULL, 0, out);
	if (args[1].null) {
		*out = args[0];
		return NULL;
	}
	if (given < 1 || given > (old.n ? old.dims.n : EX_DIMS_MAX))
		return wrong_count(ctx);
	for (uint32_t i = 2; i < n && !old.n; i++)
		if (args[i].u.i == EX_NO_BOUND)
			return err_detail(
			    bad_subscript(ctx, "array slice subscript must "
					       "provide both boundaries"),
			    "When assigning to a slice of an empty array "
			    "value, slice boundaries must be fully specified.");
	part = box_of(&old.dims);
	if (!old.n)
		part.n = given;
	box_narrow(&part, args + 2, n - 2);
	return overwrite(ctx, old, &part, ex_array_open(args[1]), out);
}

static const struct ex_func funcs[] = {
    FN_VARIADIC(
	EX_FN_ARRAY, "skaidb_array", make_array, EX_IMMUTABLE, EX_ANY, EX_ANY),
    {FN_HEAD(
	 EX_FN_ELEMENT, "skaidb_element", EX_ANYELEMENT, EX_ANYARRAY, EX_INT8),
	.fn = get_element, .strict = true, .variadic = true},
    {FN_HEAD(EX_FN_SLICE, "skaidb_slice", EX_ANYARRAY, EX_ANYARRAY, EX_INT8),
	.fn = get_slice, .strict = true, .variadic = true},
    FN_VARIADIC(EX_FN_SET_ELEMENT, "skaidb_set_element", set_element,
	EX_IMMUTABLE, EX_ANYARRAY, EX_ANYARRAY, EX_ANYELEMENT, EX_INT8),
    FN_VARIADIC(EX_FN_SET_SLICE, "skaidb_set_slice", set_slice, EX_IMMUTABLE,
	EX_ANYARRAY, EX_ANYARRAY, EX_ANYARRAY, EX_INT8),
};
EX_FUNCS(ex_funcs_subscript);
