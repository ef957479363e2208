/* The fraction of the rows with some values or in a range, from common values
 * and a histogram. Values are only compared, by their type's built-in order. */
#include <math.h>

#include "base/order.h"
#include "expr/numeric/numeric.h"
#include "expr/pushdown/filter.h"
#include "expr/text/collation.h"
#include "sql/plan/plan_int.h"

/* Fractions for want of statistics. */
#define GUESS_NULL       0.005
#define GUESS_ONE_BOUND  (1.0 / 3)
#define GUESS_TWO_BOUNDS 0.005
/* A list is compared with fewer common values, the longer it is. */
#define COMPARISONS_MAX 2000u
/* From this correlation on, new rows are taken to continue the histogram. */
#define ASCENDING 0.9
/* So many of the new rows are expected far beyond the histogram, at most. */
#define OUTLYING 0.75
/* So many rows that the statistics have not seen can spoil a plan. */
#define UNSEEN_ROWS_MANY 500.0
#define COLLATED_BYTES   1024u /* of a bound that is compared by ICU */
#define TEXT_BYTES       6u    /* that place a text within a bucket */

static double
clamped(double fraction)
{
	return fmax(0, fmin(1, fraction));
}

/* Converts v to the nearest value of a type that has an order. */
static bool
convert(struct sql_exec *x, struct val v, uint32_t type, struct val *out)
{
	return sql_fit(x, v, type, out) < SQL_FIT_NONE && ex_type(type)->cmp;
}

/* The fraction of the rows that are neither NULL nor common. */
static double
uncommon(const struct sql_distribution *d)
{
	double rest = 1 - d->nulls;

	for (uint32_t i = 0; i < d->n_common; i++)
		rest -= (double)d->frequencies[i];
	return clamped(rest);
}

/* Returns the fraction of the rows that the statistics have not seen. */
static double
unseen(struct sql_profile *p)
{
	double growth = sql_profile_growth(p);

	p->guessed |= growth * p->rows > UNSEEN_ROWS_MANY;
	return growth;
}

/* ---- values ---- */

/* Returns the fraction of the rows that have one value that is not common. */
static double
sql_rare_fraction(const struct sql_distribution *d, double rows)
{
	double distinct = sql_distinct_count(d->distinct, rows);
	double share = distinct > 0
			   ? uncommon(d) / fmax(1, distinct - d->n_common)
			   : uncommon(d) * GUESS_NULL;

	return d->n_common
		   ? fmin(share, (double)d->frequencies[d->n_common - 1])
		   : share;
}

/* Returns the frequency of v among the first n common values, or 0. */
static double
frequency(struct sql_exec *x, const struct sql_distribution *d, uint32_t n,
    struct val v)
{
	const struct ex_type *type;

	if (!n || !convert(x, v, d->type, &v))
		return 0;
	type = ex_type(d->type);
	for (uint32_t i = 0; i < n; i++)
		if (type->cmp(v, d->common[i]) == 0)
			return (double)d->frequencies[i];
	return 0;
}

static double
values_fraction(struct sql_profile *p, const struct sql_distribution *d,
    const struct sql_clause *c)
{
	struct sql_distribution head = *d;
	uint32_t rare = 0;
	double sum = 0;

	if (c->unknown)
		return c->n_values * (1 - d->nulls) /
		       sql_subject_distinct(p, c->subject);
	if (c->n_values && head.n_common > COMPARISONS_MAX / c->n_values)
		head.n_common = COMPARISONS_MAX / c->n_values + 1;
	for (uint32_t i = 0; i < c->n_values; i++) {
		double f = c->values[i].null ? d->nulls
					     : frequency(p->x, d, head.n_common,
						   c->values[i]);

		sum += f;
		rare += f <= 0 && !c->values[i].null;
	}
	if (rare)
		sum += fmin(
		    uncommon(&head), rare * sql_rare_fraction(&head, p->rows));
	/* A value that the sample lacks may be frequent among newer rows. */
	if (sum * p->rows < 1)
		sum += unseen(p) / (1 + sql_subject_distinct(p, c->subject));
	return sum;
}

/* ---- ranges ---- */

static bool
as_number(struct val v, double *out)
{
	if (ex_is_int_ordered(v.type))
		*out = (double)v.u.i;
	else if (v.type == EX_FLOAT4 || v.type == EX_FLOAT8)
		*out = v.u.d;
	else if (v.type == EX_NUMERIC)
		*out = num_approx(v.u.s);
	else
		return false;
	return isfinite(*out);
}

static double
bytes_as_number(struct str s, size_t from)
{
	double n = 0;

	for (size_t i = from; i < from + TEXT_BYTES; i++)
		n = n * (UINT8_MAX + 1) + (i < s.len ? (uint8_t)s.p[i] : 0);
	return n;
}

/* Returns where v lies on a scale on which lo is 0 and hi is 1, or NaN. */
static double
interpolate(struct val lo, struct val hi, struct val v)
{
	double from, to, at;
	size_t same = 0;

	if (as_number(lo, &from) && as_number(hi, &to) && as_number(v, &at))
		return to > from ? (at - from) / (to - from) : (double)NAN;
	if (v.type != EX_TEXT && v.type != EX_VARCHAR && v.type != EX_UUID &&
	    v.type != EX_BYTEA)
		return (double)NAN;
	while (same < lo.u.s.len && same < hi.u.s.len && same < v.u.s.len &&
	       lo.u.s.p[same] == hi.u.s.p[same] &&
	       lo.u.s.p[same] == v.u.s.p[same])
		same++;
	from = bytes_as_number(lo.u.s, same);
	to = bytes_as_number(hi.u.s, same);
	return to > from ? (bytes_as_number(v.u.s, same) - from) / (to - from)
			 : (double)NAN;
}

/* Returns the part of the histogram below v. Beyond its ends the outer buckets
 * are extrapolated, so that the result may be negative or exceed 1. */
static double
histogram_below(const struct sql_distribution *d, struct val v)
{
	const struct ex_type *type = ex_type(d->type);
	uint32_t lo, hi, buckets = d->n_bounds - 1;
	double within;

	BISECT(lo, d->n_bounds, type->cmp(d->bounds[lo], v) < 0);
	if (!lo && !type->cmp(d->bounds[0], v))
		return 0;
	hi = lo > buckets ? buckets : lo ? lo : 1;
	within = interpolate(d->bounds[hi - 1], d->bounds[hi], v);
	if (isnan(within))
		within = lo > buckets ? 1.0 + buckets
			 : lo         ? 0.5
				      : -1.0 * buckets;
	return (hi - 1 + within) / buckets;
}

/* `sign` is 1 for a lower bound, and -1 for an upper one. */
static bool
is_within(struct sql_exec *x, struct sql_clause_bound b, int sign, struct val v)
{
	struct val bound;
	int order;

	if (!b.v || !convert(x, *b.v, v.type, &bound))
		return true;
	order = ex_type(v.type)->cmp(v, bound);
	return order ? (order > 0) == (sign > 0) : b.inclusive;
}

bool
sql_clause_admits(struct sql_exec *x, const struct sql_clause *c, struct val v)
{
	struct val own;

	if (c->kind == SQL_CLAUSE_RANGE)
		return !v.null && is_within(x, c->lo, 1, v) &&
		       is_within(x, c->hi, -1, v);
	for (uint32_t i = 0; i < c->n_values; i++)
		if (v.null || c->values[i].null
			? v.null == c->values[i].null
			: convert(x, c->values[i], v.type, &own) &&
			      ex_type(v.type)->cmp(v, own) == 0)
			return true;
	return false;
}

/* Returns the part of the new rows in a range outside the histogram. Its bounds
 * are `near` and `far` lengths of the histogram away. The further it lies
 * beyond what the new rows would fill at the old density, the likelier it is
 * that the query asks for them, and that they have left a gap. */
static double
outlying_share(double near, double far, double growth)
{
	double filled = growth / (1 - growth);

	if (near <= filled || far <= near)
		return GUESS_TWO_BOUNDS;
	return fmax(GUESS_TWO_BOUNDS,
	    OUTLYING * (1 - filled / near) * sqrt(1 - near / far));
}

/* Returns the fraction of the rows in the range, apart from common values. */
static double
histogram_fraction(struct sql_profile *p, const struct sql_distribution *d,
    const struct sql_clause *c)
{
	double from =
	    c->lo.v ? histogram_below(d, *c->lo.v) : -(double)INFINITY;
	double to = c->hi.v ? histogram_below(d, *c->hi.v) : (double)INFINITY;
	double growth = to >= 1 || to <= 0 ? unseen(p) : sql_profile_growth(p);
	double old = clamped(to) - clamped(from), continued;

	continued = clamped(to * (1 - growth)) - clamped(from * (1 - growth));
	if (from >= 1)
		return fmax(uncommon(d) * continued,
		    growth * outlying_share(from - 1, to - 1, growth));
	if (to <= 0)
		return growth * outlying_share(-to, -from, growth);
	return uncommon(d) * (d->correlation >= ASCENDING ? continued : old);
}

static double
guess_range(struct sql_profile *p, const struct sql_clause *c)
{
	p->guessed = true;
	return c->lo.v && c->hi.v   ? GUESS_TWO_BOUNDS
	       : c->lo.v || c->hi.v ? GUESS_ONE_BOUND
				    : 1 - GUESS_NULL;
}

static double
range_fraction(struct sql_profile *p, const struct sql_distribution *d,
    struct sql_clause c)
{
	double sum = 0, one;
	struct val lo, hi;

	if (!c.lo.v && !c.hi.v)
		return 1 - d->nulls;
	if (c.unknown || (c.lo.v && !convert(p->x, *c.lo.v, d->type, &lo)) ||
	    (c.hi.v && !convert(p->x, *c.hi.v, d->type, &hi)))
		return guess_range(p, &c) * (1 - d->nulls);
	c.lo.v = c.lo.v ? &lo : NULL;
	c.hi.v = c.hi.v ? &hi : NULL;
	for (uint32_t i = 0; i < d->n_common; i++)
		if (sql_clause_admits(p->x, &c, d->common[i]))
			sum += (double)d->frequencies[i];
	if (!d->n_bounds || d->collation) {
		double rest = uncommon(d) + (sum > 0 ? 0 : unseen(p));

		return rest * p->rows < 1 ? sum
					  : sum + rest * guess_range(p, &c);
	}
	one = sql_rare_fraction(d, p->rows);
	return sum + fmax(one, histogram_fraction(p, d, &c) +
				   one * ((c.hi.v && c.hi.inclusive) -
					     (c.lo.v && !c.lo.inclusive)));
}

/* ---- ranges in a language's order ---- */

const struct sql_distribution *
sql_collated_values(
    struct sql_profile *p, struct sql_subject s, struct str *locale)
{
	const struct expr *text =
	    s.e ? ex_order_key_operand(s.e, locale) : NULL;
	const struct sql_distribution *d =
	    text ? sql_profile_values(p, sql_subject_of(p->rel, text)) : NULL;

	return d && ex_order_key_suits(d->type) ? d : NULL;
}

/* The bound is an order key, or its text. */
static bool
is_within_collated(
    struct str locale, struct sql_clause_bound b, int sign, struct val v)
{
	struct str bound = b.v ? ex_order_key_text(b.v->u.s) : STR_NONE;
	int order;

	if (!b.v || b.v->type == EX_BYTEA || bound.len > COLLATED_BYTES)
		return true;
	order = ex_collated_compare(locale, ex_without_padding(v).u.s, bound);
	return order ? (order > 0) == (sign > 0) : b.inclusive;
}

static bool
admits_collated(struct str locale, const struct sql_clause *c, struct val v)
{
	return is_within_collated(locale, c->lo, 1, v) &&
	       is_within_collated(locale, c->hi, -1, v);
}

/* The histogram may be in another order, so its bounds serve as a sample. */
static double
collated_fraction(struct sql_profile *p, const struct sql_distribution *d,
    struct str locale, const struct sql_clause *c)
{
	uint32_t step = 1 + d->n_bounds / COMPARISONS_MAX, tried = 0;
	double sum = 0, hits = 0;

	for (uint32_t i = 0; i < d->n_common && i < COMPARISONS_MAX; i++)
		if (admits_collated(locale, c, d->common[i]))
			sum += (double)d->frequencies[i];
	for (uint32_t i = 0; i < d->n_bounds; i += step, tried++)
		hits += admits_collated(locale, c, d->bounds[i]);
	return sum + (uncommon(d) + unseen(p)) *
			 (hits > 0 ? hits / tried : GUESS_TWO_BOUNDS);
}

double
sql_clause_fraction(struct sql_profile *p, const struct sql_clause *c)
{
	bool values = c->kind == SQL_CLAUSE_VALUES;
	bool null = values && !c->unknown && c->n_values && c->values[0].null;
	const struct sql_distribution *d;
	struct str locale;

	if (!values && !c->unknown &&
	    (d = sql_collated_values(p, c->subject, &locale)))
		return clamped(collated_fraction(p, d, locale, c));
	if (values && !null && sql_subject_is_unique(p, c->subject))
		return clamped(c->n_values / p->rows);
	d = sql_profile_values(p, c->subject);
	if (d)
		return clamped(values ? values_fraction(p, d, c)
				      : range_fraction(p, d, *c));
	if (!values)
		return guess_range(p, c);
	p->guessed = true;
	return null
		   ? GUESS_NULL
		   : clamped(c->n_values / sql_subject_distinct(p, c->subject));
}
