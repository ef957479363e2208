/* Infinite intervals.
 *
 * PostgreSQL 17 represents them by the extremes of all three fields. Earlier
 * releases have stored those as finite values, as they may have stored any
 * other fields. So the infinities have row and key forms of their own. In
 * memory they take the fields of two intervals that have equal alternatives:
 * dt_interval_fields writes those with 24 hours in place of one day. */
#ifndef EXPR_DATETIME_INFINITY_H
#define EXPR_DATETIME_INFINITY_H

#include "expr/datetime/datetime.h"

/* It is odd, so neither rounding nor floating-point arithmetic produces it. */
#define DT_INFINITY_US INT64_C(9000000000000000001)
/* The key form and dt_interval_span. Finite spans are below 2^73. */
#define DT_INFINITY_SPAN ((__int128)1 << 80)

/* `sign` is 1 or -1. */
static inline struct ex_interval
dt_infinity(int sign)
{
	int32_t extreme = sign > 0 ? INT32_MAX : INT32_MIN;

	return (struct ex_interval){sign * DT_INFINITY_US, extreme, extreme};
}

/* Returns 1 for infinity, -1 for -infinity, and otherwise 0. */
static inline int
dt_infinite(struct ex_interval iv)
{
	if (iv.days != iv.months)
		return 0;
	return (iv.months == INT32_MAX && iv.us == DT_INFINITY_US) -
	       (iv.months == INT32_MIN && iv.us == -DT_INFINITY_US);
}

/* Returns the finite interval with the given fields. */
static inline struct ex_interval
dt_interval_fields(struct ex_interval iv)
{
	int sign = dt_infinite(iv);

	iv.days -= sign;
	iv.us += sign * DT_DAY;
	return iv;
}

/* The interval that a client means by the fields. */
struct ex_interval dt_interval_given(struct ex_interval iv);
/* The interval with computed fields; 22008 if they are extreme. */
struct err *dt_interval_computed(
    struct arena *a, struct ex_interval iv, struct ex_interval *out);

/* Whether v is an infinite interval, or an array, record or range with one. */
bool dt_has_infinite_interval(struct val v);

/* Returns 55000 below the feature level that has infinite intervals. */
struct err *dt_infinity_check(struct arena *a);

#endif
