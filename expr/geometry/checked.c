#include "expr/geometry/checked.h"

#include <math.h>

#include "base/guard.h"

static void
fail(const char *sqlstate, const char *message)
{
	struct arena *a = guard_arena("geometry");

	guard_fail(ERR(a, sqlstate, "%s", message));
	arena_free(a);
}

static double
unless_overflow(double result, double x, double y)
{
	if (isinf(result) && !isinf(x) && !isinf(y))
		fail(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "value out of range: overflow");
	return result;
}

static double
scaled(double result, double x, double y)
{
	if (result == 0 && x != 0 && y != 0 && !isinf(y))
		fail(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "value out of range: underflow");
	return unless_overflow(result, x, y);
}

double
ex_plus(double x, double y)
{
	return unless_overflow(x + y, x, y);
}

double
ex_minus(double x, double y)
{
	return unless_overflow(x - y, x, y);
}

double
ex_times(double x, double y)
{
	return scaled(x * y, x, y);
}

double
ex_over(double x, double y)
{
	if (y == 0 && !isnan(x))
		fail(ERRCODE_DIVISION_BY_ZERO, "division by zero");
	return scaled(x / y, x, y);
}

double
ex_cross(double a, double b, double c, double d)
{
	return ex_minus(ex_times(a, b), ex_times(c, d));
}
