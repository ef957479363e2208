/* PostgreSQL's transition and final functions, for CREATE AGGREGATE. They are
 * declared stable so that they never travel to a node that lacks them.
 *
 * The statistics keep a count, sums, and sums of squared deviations, and update
 * them by the method of Youngs and Cramer. */
#include <math.h>

#include "expr/array/array.h"
#include "expr/func_int.h"

enum { N, SX, SXX, N_ONE, SY = N_ONE, SYY, SXY, N_TWO };

/* ---- counts, sums and truth ---- */

static struct err *
add_int(const struct ex_ctx *ctx, int64_t x, int64_t y, struct val *out)
{
	int64_t sum;

	if (__builtin_add_overflow(x, y, &sum))
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "bigint out of range");
	ex_set_int(out, sum);
	return NULL;
}

BODY(increment)
{
	UNUSED(n);
	return add_int(ctx, args[0].u.i, 1, out);
}

BODY(decrement)
{
	UNUSED(n);
	return add_int(ctx, args[0].u.i, -1, out);
}

BODY(int_sum)
{
	UNUSED(n);
	if (args[0].null && args[1].null)
		return NULL;
	return add_int(ctx, args[0].null ? 0 : args[0].u.i,
	    args[1].null ? 0 : args[1].u.i, out);
}

BODY(both)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(out, args[0].u.b && args[1].u.b);
	return NULL;
}

BODY(either)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(out, args[0].u.b || args[1].u.b);
	return NULL;
}

/* ---- statistics ---- */

static struct err *
read_sums(const struct ex_ctx *ctx, struct val array, uint32_t n, double *sums)
{
	struct ex_array r = ex_array_open(array);
	uint32_t i = 0;
	struct val v;

	while (r.n == n && r.dims.n == 1 && ex_array_next(&r, &v) && !v.null)
		sums[i++] = v.u.d;
	return i == n ? NULL
		      : ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "expected %u-element float8 array", n);
}

/* Merges the sums of two sets of rows. */
static struct err *
merge(const struct ex_ctx *ctx, const double *x, const double *y, uint32_t n,
    struct val *out)
{
	double dx = x[SX] / x[N] - y[SX] / y[N],
	       dy = x[SY] / x[N] - y[SY] / y[N];
	const double products[N_TWO] = {
	    [SXX] = dx * dx, [SYY] = dy * dy, [SXY] = dx * dy};
	struct val sums[N_TWO];

	for (uint32_t i = 0; i < n; i++) {
		double sum = x[i] + y[i];

		if (x[N] > 0 && y[N] > 0)
			sum += x[N] * y[N] * products[i] / (x[N] + y[N]);
		if (isinf(sum) && !isinf(x[i]) && !isinf(y[i]))
			return ERR(ctx->arena,
			    ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
			    "value out of range: overflow");
		sums[i] = val_null(EX_FLOAT8);
		ex_set_double(&sums[i], sum);
	}
	return ex_array_make(ctx->arena, EX_FLOAT8, sums, n, out);
}

/* (sums, x) or (sums, y, x). An infinite input makes its deviations NaN. */
BODY(accumulate)
{
	double x = args[n - 1].u.d, y = args[1].u.d, sums[N_TWO] = {0};
	double x_spread = isfinite(x) ? 0 : NAN,
	       y_spread = isfinite(y) ? 0 : NAN;
	const double row[N_TWO] = {
	    1, x, x_spread, y, y_spread, x_spread + y_spread};
	uint32_t width = n == 2 ? N_ONE : N_TWO;

	TRY(read_sums(ctx, args[0], width, sums));
	return merge(ctx, sums, row, width, out);
}

static struct err *
combine(const struct ex_ctx *ctx, const struct val *args, uint32_t width,
    struct val *out)
{
	double x[N_TWO] = {0}, y[N_TWO] = {0};

	TRY(read_sums(ctx, args[0], width, x));
	TRY(read_sums(ctx, args[1], width, y));
	return merge(ctx, x, y, width, out);
}

BODY(combine_one)
{
	UNUSED(n);
	return combine(ctx, args, N_ONE, out);
}

BODY(combine_two)
{
	UNUSED(n);
	return combine(ctx, args, N_TWO, out);
}

/* A sum divided by the count less `lost`, or the square root of that. */
#define QUOTIENT(name, sum, lost, root)                                        \
	BODY(name)                                                             \
	{                                                                      \
		double s[N_ONE] = {0};                                         \
                                                                               \
		UNUSED(n);                                                     \
		TRY(read_sums(ctx, args[0], N_ONE, s));                        \
		if (s[N] <= (lost))                                            \
			return NULL;                                           \
		s[sum] /= s[N] - (lost);                                       \
		ex_set_double(out, (root) ? sqrt(s[sum]) : s[sum]);            \
		return NULL;                                                   \
	}
QUOTIENT(mean, SX, 0, false)
QUOTIENT(var_pop, SXX, 0, false)
QUOTIENT(var_samp, SXX, 1, false)
QUOTIENT(stddev_pop, SXX, 0, true)
QUOTIENT(stddev_samp, SXX, 1, true)

#define SUMS 1022u /* float8[] */

static const struct ex_func funcs[] = {
    FN_STABLE(1219, "int8inc", increment, EX_INT8, EX_INT8),
    FN_STABLE(3546, "int8dec", decrement, EX_INT8, EX_INT8),
    FN_STABLE(2804, "int8inc_any", increment, EX_INT8, EX_INT8, EX_ANY),
    FN_STABLE(3547, "int8dec_any", decrement, EX_INT8, EX_INT8, EX_ANY),
    FN_NULLS(1840, "int2_sum", int_sum, EX_STABLE, EX_INT8, EX_INT8, EX_INT2),
    FN_NULLS(1841, "int4_sum", int_sum, EX_STABLE, EX_INT8, EX_INT8, EX_INT4),
    FN_STABLE(2515, "booland_statefunc", both, EX_BOOL, EX_BOOL, EX_BOOL),
    FN_STABLE(2516, "boolor_statefunc", either, EX_BOOL, EX_BOOL, EX_BOOL),
    FN_STABLE(208, "float4_accum", accumulate, SUMS, SUMS, EX_FLOAT4),
    FN_STABLE(222, "float8_accum", accumulate, SUMS, SUMS, EX_FLOAT8),
    FN_STABLE(276, "float8_combine", combine_one, SUMS, SUMS, SUMS),
    FN_STABLE(2806, "float8_regr_accum", accumulate, SUMS, SUMS, EX_FLOAT8,
	EX_FLOAT8),
    FN_STABLE(3342, "float8_regr_combine", combine_two, SUMS, SUMS, SUMS),
    FN_STABLE(1830, "float8_avg", mean, EX_FLOAT8, SUMS),
    FN_STABLE(2512, "float8_var_pop", var_pop, EX_FLOAT8, SUMS),
    FN_STABLE(1831, "float8_var_samp", var_samp, EX_FLOAT8, SUMS),
    FN_STABLE(2513, "float8_stddev_pop", stddev_pop, EX_FLOAT8, SUMS),
    FN_STABLE(1832, "float8_stddev_samp", stddev_samp, EX_FLOAT8, SUMS),
};
EX_FUNCS(ex_funcs_steps);
