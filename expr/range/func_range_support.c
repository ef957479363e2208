/* The functions that pg_range names for the built-in range types. */
#include "expr/func_int.h"
#include "expr/numeric/numeric.h"
#include "expr/range/range.h"

/* A discrete range gets its canonical form when it is made. */
BODY(canonical)
{
	UNUSED(ctx);
	UNUSED(n);
	*out = args[0];
	return NULL;
}

BODY(integer_diff)
{
	UNUSED(ctx);
	UNUSED(n);
	out->null = false;
	out->u.d = (double)args[0].u.i - (double)args[1].u.i;
	return NULL;
}

/* The result is in seconds. */
BODY(timestamp_diff)
{
	TRY(integer_diff(ctx, args, n, out));
	out->u.d /= 1e6;
	return NULL;
}

BODY(numeric_diff)
{
	struct str difference;

	UNUSED(n);
	TRY(num_sub(ctx->arena, args[0].u.s, args[1].u.s, &difference));
	out->null = false;
	return num_to_double(ctx->arena, difference, EX_FLOAT8, &out->u.d);
}

static const struct ex_func funcs[] = {
    FN(3914, "int4range_canonical", canonical, EX_INT4RANGE, EX_INT4RANGE),
    FN(3928, "int8range_canonical", canonical, EX_INT8RANGE, EX_INT8RANGE),
    FN(3915, "daterange_canonical", canonical, EX_DATERANGE, EX_DATERANGE),
    FN(3922, "int4range_subdiff", integer_diff, EX_FLOAT8, EX_INT4, EX_INT4),
    FN(3923, "int8range_subdiff", integer_diff, EX_FLOAT8, EX_INT8, EX_INT8),
    FN(3924, "numrange_subdiff", numeric_diff, EX_FLOAT8, EX_NUMERIC,
	EX_NUMERIC),
    FN(3925, "daterange_subdiff", integer_diff, EX_FLOAT8, EX_DATE, EX_DATE),
    FN(3929, "tsrange_subdiff", timestamp_diff, EX_FLOAT8, EX_TIMESTAMP,
	EX_TIMESTAMP),
    FN(3930, "tstzrange_subdiff", timestamp_diff, EX_FLOAT8, EX_TIMESTAMPTZ,
	EX_TIMESTAMPTZ),
};
EX_FUNCS(ex_funcs_range_support);
