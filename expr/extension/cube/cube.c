/* cube: its functions and operators. */
#include "expr/extension/cube/cube.h"

#include <math.h>

#include "expr/array/array.h"

#define CANNOT_EXTEND "can't extend cube"
#define TOO_LONG      "array is too long"

static uint32_t
most_dims(struct val x, struct val y)
{
	return ex_cube_dims(x) > ex_cube_dims(y) ? ex_cube_dims(x)
						 : ex_cube_dims(y);
}

/* ---- construction ---- */

static struct err *
too_large(struct arena *a, const char *message)
{
	return ex_cube_too_large(
	    ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED, "%s", message));
}

static struct err *
bad_element(struct arena *a, const char *message)
{
	return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR, "%s", message);
}

static struct err *
next_element(struct arena *a, struct ex_array *array, struct val *out)
{
	return ex_array_next(array, out) && !out->null
		   ? NULL
		   : bad_element(a, "cannot work with arrays containing NULLs");
}

/* ([cube,] from [, to]) */
BODY(add_dimension)
{
	bool extends = args[0].type != EX_FLOAT8;
	uint32_t dims = extends ? ex_cube_dims(args[0]) : 0;
	struct cube_side sides[CUBE_DIMS_MAX];

	if (dims == CUBE_DIMS_MAX)
		return too_large(ctx->arena, CANNOT_EXTEND);
	for (uint32_t i = 0; i < dims; i++)
		sides[i] = ex_cube_side(args[0], i);
	sides[dims] = (struct cube_side){args[extends].u.d, args[n - 1].u.d};
	ex_cube_make(ctx->arena, sides, dims + 1, out);
	return NULL;
}

BODY(from_arrays)
{
	struct ex_array from = ex_array_open(args[0]),
			to = ex_array_open(args[n - 1]);
	struct cube_side sides[CUBE_DIMS_MAX];
	struct val x, y;

	if (from.n > CUBE_DIMS_MAX)
		return too_large(ctx->arena, n > 1 ? CANNOT_EXTEND : TOO_LONG);
	if (from.n != to.n)
		return bad_element(
		    ctx->arena, "UR and LL arrays must be of same length");
	for (uint32_t i = 0; i < from.n; i++) {
		TRY(next_element(ctx->arena, &from, &x));
		TRY(next_element(ctx->arena, &to, &y));
		sides[i] = (struct cube_side){x.u.d, y.u.d};
	}
	ex_cube_make(ctx->arena, sides, from.n, out);
	return NULL;
}

BODY(subset)
{
	struct ex_array wanted = ex_array_open(args[1]);
	struct cube_side sides[CUBE_DIMS_MAX];
	struct val k;

	UNUSED(n);
	if (wanted.n > CUBE_DIMS_MAX)
		return too_large(ctx->arena, TOO_LONG);
	for (uint32_t i = 0; i < wanted.n; i++) {
		TRY(next_element(ctx->arena, &wanted, &k));
		if (k.u.i < 1 || k.u.i > ex_cube_dims(args[0]))
			return bad_element(ctx->arena, "Index out of bounds");
		sides[i] = ex_cube_side(args[0], (uint32_t)k.u.i - 1);
	}
	ex_cube_make(ctx->arena, sides, wanted.n, out);
	return NULL;
}

EX_BODY(ex_cube_enlarge)
{
	int64_t wanted = args[1].u.d > 0 ? args[2].u.i : 0;
	struct cube_side sides[CUBE_DIMS_MAX];
	uint32_t i;

	UNUSED(n);
	for (i = 0;
	     i < CUBE_DIMS_MAX && (i < ex_cube_dims(args[0]) || i < wanted);
	     i++) {
		struct cube_side s = ex_cube_extent(args[0], i);

		s.from -= args[1].u.d;
		s.to += args[1].u.d;
		if (s.from > s.to)
			s.from = s.to = (s.from + s.to) / 2;
		sides[i] = s;
	}
	ex_cube_make(ctx->arena, sides, i, out);
	return NULL;
}

static struct err *
combine(struct arena *a, const struct val *pair,
    double (*lower)(double, double), double (*upper)(double, double),
    struct val *out)
{
	uint32_t dims = most_dims(pair[0], pair[1]);
	struct cube_side sides[CUBE_DIMS_MAX];

	for (uint32_t i = 0; i < dims; i++) {
		struct cube_side x = ex_cube_extent(pair[0], i),
				 y = ex_cube_extent(pair[1], i);

		sides[i] = (struct cube_side){
		    lower(x.from, y.from), upper(x.to, y.to)};
	}
	ex_cube_make(a, sides, dims, out);
	return NULL;
}

BODY(bounding_box)
{
	UNUSED(n);
	return combine(ctx->arena, args, fmin, fmax, out);
}

BODY(intersection)
{
	UNUSED(n);
	return combine(ctx->arena, args, fmax, fmin, out);
}

/* ---- coordinates ---- */

static struct err *
check_index(struct arena *a, struct val v, int64_t i)
{
	if (i >= 1 && i <= 2 * (int64_t)ex_cube_dims(v))
		return NULL;
	return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
	    "cube index %d is out of bounds", (int)i);
}

/* Counts through the first corner and then through the second. */
BODY(coordinate)
{
	uint32_t dims = ex_cube_dims(args[0]), i = (uint32_t)args[1].u.i - 1;

	UNUSED(n);
	TRY(check_index(ctx->arena, args[0], args[1].u.i));
	ex_set_double(out, i < dims ? ex_cube_side(args[0], i).from
				    : ex_cube_side(args[0], i - dims).to);
	return NULL;
}

/* Counts the lower and the upper bound of each dimension in turn. A negative
 * index negates the result. */
BODY(bound)
{
	int sign = args[1].u.i < 0 ? -1 : 1;
	uint32_t i = (uint32_t)(sign * args[1].u.i - 1);
	struct cube_side s = ex_cube_extent(args[0], i / 2);

	UNUSED(n);
	if (!args[1].u.i)
		return bad_element(
		    ctx->arena, "zero cube index is not defined");
	ex_set_double(out, sign * (i % 2 ? s.to : s.from));
	return NULL;
}

/* ---- measures and tests ---- */

struct gaps {
	double sum, sum_of_squares, widest;
};

static struct gaps
gaps_between(struct val x, struct val y)
{
	struct gaps g = {0, 0, 0};

	for (uint32_t i = 0, dims = most_dims(x, y); i < dims; i++) {
		struct cube_side s = ex_cube_extent(x, i),
				 t = ex_cube_extent(y, i);
		double gap = s.from > t.to   ? s.from - t.to
			     : t.from > s.to ? t.from - s.to
					     : 0;

		g.sum += gap;
		g.sum_of_squares += gap * gap;
		g.widest = fmax(g.widest, gap);
	}
	return g;
}

double
ex_cube_distance(struct val x, struct val y)
{
	return sqrt(gaps_between(x, y).sum_of_squares);
}

static double
volume_of(struct val v)
{
	double volume = !ex_cube_is_point(v);

	for (uint32_t i = 0; !ex_cube_is_point(v) && i < ex_cube_dims(v); i++)
		volume *= ex_cube_extent(v, i).to - ex_cube_extent(v, i).from;
	return volume;
}

/* Only the dimensions of the inner cube count. */
static bool
encloses(struct val outer, struct val inner)
{
	for (uint32_t i = 0; i < ex_cube_dims(inner); i++) {
		struct cube_side s = ex_cube_extent(outer, i),
				 t = ex_cube_extent(inner, i);

		if (t.from < s.from || t.to > s.to)
			return false;
	}
	return true;
}

/* A function that cannot fail. */
#define FORMULA(name, set, result)                                             \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		set(out, result);                                              \
		return NULL;                                                   \
	}

FORMULA(dimensions, ex_set_int, ex_cube_dims(args[0]))
FORMULA(is_point, ex_set_bool, ex_cube_is_point(args[0]))
FORMULA(size, ex_set_double, volume_of(args[0]))
FORMULA(lower_bound, ex_set_double,
    ex_cube_extent(args[0], (uint32_t)args[1].u.i - 1).from)
FORMULA(upper_bound, ex_set_double,
    ex_cube_extent(args[0], (uint32_t)args[1].u.i - 1).to)
FORMULA(euclidean, ex_set_double, ex_cube_distance(args[0], args[1]))
FORMULA(taxicab, ex_set_double, gaps_between(args[0], args[1]).sum)
FORMULA(chebyshev, ex_set_double, gaps_between(args[0], args[1]).widest)
FORMULA(overlap, ex_set_bool, gaps_between(args[0], args[1]).widest == 0)
FORMULA(contains, ex_set_bool, encloses(args[0], args[1]))
FORMULA(contained, ex_set_bool, encloses(args[1], args[0]))

#define F8S 1022u /* float8[] */
#define C   EX_CUBE
#define F8  EX_FLOAT8
#define I4  EX_INT4

static const struct ex_func funcs[] = {
    EX_TYPE_IO("cube.cube_", C),
    FN_SAFE(CUBE_FN_OVERLAP, "cube.cube_overlap", overlap, EX_BOOL, C, C),
    FN_SAFE(CUBE_FN_CONTAINS, "cube.cube_contains", contains, EX_BOOL, C, C),
    FN_SAFE(CUBE_FN_CONTAINED, "cube.cube_contained", contained, EX_BOOL, C, C),
    ORDER_FUNCS("cube.cube_", C, CUBE_FN_EQUAL, 2140204, 2140205, 2140206,
	2140207, 2140208),
    FN(2140209, "cube.cube_cmp", ex_order_cmp, I4, C, C),
    FN_IS(EX_CHECKS_LAST, 2140210, "cube.cube_coord", coordinate, F8, C, I4),
    FN(2140211, "cube.cube_coord_llur", bound, F8, C, I4),
    FN(2140212, "cube.cube_distance", euclidean, F8, C, C),
    FN(2140213, "cube.distance_taxicab", taxicab, F8, C, C),
    FN(2140214, "cube.distance_chebyshev", chebyshev, F8, C, C),
    FN(2140215, "cube.cube", add_dimension, C, F8),
    FN(2140216, "cube.cube", add_dimension, C, F8, F8),
    FN(2140217, "cube.cube", add_dimension, C, C, F8),
    FN(2140218, "cube.cube", add_dimension, C, C, F8, F8),
    FN(2140219, "cube.cube", from_arrays, C, F8S),
    FN(2140220, "cube.cube", from_arrays, C, F8S, F8S),
    FN(2140221, "cube.cube_subset", subset, C, C, EX_INT4_ARRAY),
    FN(2140222, "cube.cube_enlarge", ex_cube_enlarge, C, C, F8, I4),
    FN(2140223, "cube.cube_union", bounding_box, C, C, C),
    FN(2140224, "cube.cube_inter", intersection, C, C, C),
    FN(2140225, "cube.cube_dim", dimensions, I4, C),
    FN(2140226, "cube.cube_is_point", is_point, EX_BOOL, C),
    FN(2140227, "cube.cube_size", size, F8, C),
    FN(2140228, "cube.cube_ll_coord", lower_bound, F8, C, I4),
    FN(2140229, "cube.cube_ur_coord", upper_bound, F8, C, I4),
};

static const struct ex_op ops[] = {
    ORDER_OPS(C, CUBE_FN_EQUAL, 2140204, 2140205, 2140206, 2140207, 2140208),
    {"&&", C, C, CUBE_FN_OVERLAP},
    {"@>", C, C, CUBE_FN_CONTAINS},
    {"<@", C, C, CUBE_FN_CONTAINED},
    {"->", C, I4, 2140210},
    {"~>", C, I4, 2140211},
    {"<->", C, C, 2140212},
    {"<#>", C, C, 2140213},
    {"<=>", C, C, 2140214},
};

static const struct ex_opclass opclasses[] = {
    {2140290, "cube_ops", EX_BTREE, C, .is_default = true},
    {2140291, "gist_cube_ops", EX_GIST, C, .is_default = true,
	.terms = ex_cube_terms, .query = ex_cube_query},
};

static const struct ex_type type = {CUBE_TYPE(C, "cube"), .in = ex_cube_in,
    .recv = ex_cube_recv, .key_dec = ex_cube_key_dec,
    .row_dec = ex_cube_row_dec};
static const struct ex_type *const types[] = {&type};
static EX_AREA(area, EX_WITH(ops), EX_WITH(types));
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(cube, .name = "cube", .version = "1.5",
    .comment = "boxes and points of many dimensions", EX_WITH(areas),
    EX_WITH(opclasses));
