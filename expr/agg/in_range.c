#include "expr/agg/in_range.h"

#include <math.h>

#include "expr/datetime/infinity.h"
#include "expr/expr_int.h"
#include "expr/numeric/numeric.h"

#define ORDER(x, y) (((x) > (y)) - ((x) < (y)))

uint32_t
ex_offset_type(uint32_t key, uint32_t offset)
{
	switch (key) {
	case EX_INT2:
	case EX_INT4:
		return offset == EX_UNKNOWN ? key : EX_INT8;
	case EX_INT8:
	case EX_NUMERIC:
		return key;
	case EX_FLOAT4:
	case EX_FLOAT8:
		return EX_FLOAT8;
	case EX_DATE:
	case EX_TIME:
	case EX_TIMETZ:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
	case EX_INTERVAL:
		return EX_INTERVAL;
	default:
		return 0;
	}
}

static bool
is_valid_offset(uint32_t key, struct val offset)
{
	struct val zero = {.type = EX_INTERVAL, .u.iv = {0, 0, 0}};

	switch (offset.type) {
	case EX_FLOAT8:
		return offset.u.d >= 0;
	case EX_NUMERIC:
		return !num_is_nan(offset.u.s) && num_sign(offset.u.s) >= 0;
	case EX_INTERVAL:
		/* A time of day ignores the days and months of an interval. */
		return key == EX_TIME || key == EX_TIMETZ
			   ? offset.u.iv.us >= 0
			   : ex_cmp(offset, zero) >= 0;
	default:
		return offset.u.i >= 0;
	}
}

/* NaN sorts above all other values. The sum of opposite infinities counts as
 * equal to every number, so that such a frame includes them all. */
static int
compare_floats(double v, double base, double offset)
{
	if (isnan(v) || isnan(base))
		return !!isnan(v) - !!isnan(base);
	return ORDER(v, base + offset);
}

static struct err *
compare_numerics(struct arena *a, struct str v, struct str base,
    struct str offset, int *order)
{
	struct str bound;

	TRY(num_add(a, base, offset, &bound));
	if (num_is_nan(bound) && !num_is_nan(base))
		*order = num_is_nan(v);
	else
		*order = num_cmp(v, bound);
	return NULL;
}

static struct err *
call(const struct ex_ctx *ctx, const struct ex_func *f, const struct val *args,
    struct val *out)
{
	struct val result = val_null(f->ret);

	TRY(f->fn(ctx, args, f->n_args, &result));
	result.type = f->ret;
	*out = result;
	return NULL;
}

/* pg_proc's OIDs of adding and subtracting an interval. */
static const struct ex_func *
interval_operator(uint32_t type, bool subtract)
{
	uint32_t plus = type == EX_TIMESTAMP     ? 2032
			: type == EX_TIMESTAMPTZ ? 1189
						 : 1169;

	return ex_func(plus + subtract);
}

/* Whether moving `base` by the offset adds opposite infinities. As with floats,
 * the frame then includes every value. */
static bool
infinities_cancel(struct val base, struct val offset, bool subtract)
{
	if (!dt_infinite(offset.u.iv))
		return false;
	if (base.type == EX_INTERVAL)
		return dt_infinite(base.u.iv) == (subtract ? 1 : -1);
	return base.u.i == (subtract ? DT_TS_INF : DT_TS_NEGINF);
}

static struct err *
compare_datetimes(const struct ex_ctx *ctx, struct val v, struct val base,
    struct val offset, bool subtract, int *order)
{
	struct val args[2] = {base, offset};
	const struct ex_func *cast;

	if (v.type == EX_DATE &&
	    ex_find_cast(EX_DATE, EX_TIMESTAMP, EX_IMPLICIT, &cast)) {
		TRY(call(ctx, cast, &v, &v));
		TRY(call(ctx, cast, args, args));
	}
	*order = 0;
	if (infinities_cancel(args[0], offset, subtract))
		return NULL;
	TRY(call(ctx, interval_operator(v.type, subtract), args, &base));
	*order = ex_cmp(v, base);
	return NULL;
}

struct err *
ex_compare_to_offset(const struct ex_ctx *ctx, struct val v, struct val base,
    struct val offset, bool subtract, int *order)
{
	__int128 by;

	if (!is_valid_offset(v.type, offset))
		return ERR(ctx->arena,
		    ERRCODE_INVALID_PRECEDING_OR_FOLLOWING_SIZE,
		    "invalid preceding or following size in window function");
	if (offset.type == EX_FLOAT8) {
		*order = compare_floats(
		    v.u.d, base.u.d, subtract ? -offset.u.d : offset.u.d);
		return NULL;
	}
	if (offset.type == EX_NUMERIC)
		return compare_numerics(ctx->arena, v.u.s, base.u.s,
		    subtract ? num_neg(ctx->arena, offset.u.s) : offset.u.s,
		    order);
	if (v.type == EX_TIMETZ) {
		/* No two times differ by three days. */
		int64_t us =
		    offset.u.iv.us < 3 * DT_DAY ? offset.u.iv.us : 3 * DT_DAY;

		base.u.iv.us += subtract ? -us : us;
		*order = ex_cmp(v, base);
		return NULL;
	}
	if (offset.type == EX_INTERVAL && v.type != EX_TIME)
		return compare_datetimes(ctx, v, base, offset, subtract, order);
	by = offset.type == EX_INTERVAL ? offset.u.iv.us : offset.u.i;
	*order = ORDER(v.u.i, base.u.i + (subtract ? -by : by));
	return NULL;
}
