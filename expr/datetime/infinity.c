#include "expr/datetime/infinity.h"

#include "expr/array/array.h"
#include "expr/level.h"
#include "expr/range/range.h"
#include "expr/record/record.h"

struct err *
dt_infinity_check(struct arena *a)
{
	return ex_values_need(
	    a, CL_FEATURE_INFINITE_INTERVALS, "an infinite interval");
}

/* Returns the sign of the infinity that PostgreSQL 17 represents by these
 * fields, or 0. Always 0 below the feature level. From that level on, no
 * statement makes such a finite interval, which the binary format could not
 * tell from the infinity. */
static int
dt_extreme_fields(struct ex_interval iv)
{
	int sign = (iv.us == INT64_MAX && iv.days == INT32_MAX) -
		   (iv.us == INT64_MIN && iv.days == INT32_MIN);

	return sign && iv.months == iv.days &&
		       ex_values_have(CL_FEATURE_INFINITE_INTERVALS)
		   ? sign
		   : 0;
}

struct ex_interval
dt_interval_given(struct ex_interval iv)
{
	int sign = dt_extreme_fields(iv);

	return sign ? dt_infinity(sign) : dt_interval_fields(iv);
}

struct err *
dt_interval_computed(
    struct arena *a, struct ex_interval iv, struct ex_interval *out)
{
	if (dt_extreme_fields(iv))
		return ERR(a, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "interval out of range");
	*out = dt_interval_fields(iv);
	return NULL;
}

static bool
is_range(uint32_t type)
{
	return ex_type(type)->tag == CL_TAG_RANGE || ex_is_multirange(type);
}

static bool
array_has_infinity(struct val v)
{
	struct ex_array r = ex_array_open(v);
	struct val item;

	if (r.elem != EX_INTERVAL && !ex_type_elem(r.elem) &&
	    !ex_type_is_record(r.elem) && !is_range(r.elem))
		return false;
	while (ex_array_next(&r, &item))
		if (dt_has_infinite_interval(item))
			return true;
	return false;
}

static bool
record_has_infinity(struct val v)
{
	struct ex_record r = ex_record_open(v);
	struct val field;

	while (ex_record_next(&r, &field))
		if (dt_has_infinite_interval(field))
			return true;
	return false;
}

static bool
range_has_infinity(struct val v)
{
	struct ex_span_reader r = ex_span_open(v);
	struct ex_span span;

	while (ex_span_next(&r, &span))
		if (dt_has_infinite_interval(span.lower.v) ||
		    dt_has_infinite_interval(span.upper.v))
			return true;
	return false;
}

/* EX_NESTING_MAX bounds the recursion. */
bool
dt_has_infinite_interval(struct val v)
{
	if (v.null || !ex_type(v.type))
		return false;
	if (v.type == EX_INTERVAL)
		return dt_infinite(v.u.iv);
	if (ex_type_elem(v.type))
		return array_has_infinity(v);
	if (ex_type_is_record(v.type))
		return record_has_infinity(v);
	return is_range(v.type) && range_has_infinity(v);
}
