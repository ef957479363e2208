/* count, and the sums, averages and variances of integers, numerics and
 * intervals. These are exact, so a row can also be removed from a state. */
#include "expr/agg/agg_int.h"
#include "expr/datetime/infinity.h"
#include "expr/datetime/interval_int.h"
#include "expr/numeric/small.h"

/* ---- count ---- */

AGG_ADD(count_add)
{
	UNUSED(c), UNUSED(args);
	++*(int64_t *)state;
	return NULL;
}

AGG_REMOVE(count_remove)
{
	UNUSED(c), UNUSED(args), UNUSED(done);
	--*(int64_t *)state;
	return NULL;
}

AGG_ENCODE(count_encode)
{
	UNUSED(c);
	buf_varint(b, (uint64_t) * (const int64_t *)state);
	return NULL;
}

AGG_COMBINE(count_combine)
{
	int64_t *count = state;

	UNUSED(c);
	*count += ex_agg_read_count(in, *count);
	return NULL;
}

AGG_FINISH(count_finish)
{
	UNUSED(c);
	ex_set_int(out, *(const int64_t *)state);
	return NULL;
}

#define COUNT_OPS(strict)                                                      \
	{                                                                      \
		sizeof(int64_t), strict, count_add, count_remove,              \
		    count_encode, count_combine, count_finish, NULL            \
	}
static const struct ex_agg_ops count_rows = COUNT_OPS(0);
static const struct ex_agg_ops count_values = COUNT_OPS(1);
static const struct ex_agg_ops count_pairs = COUNT_OPS(2);

/* ---- sum and avg of integers ---- */

struct ints {
	__int128 sum;
	int64_t count;
};

AGG_ADD(ints_add)
{
	struct ints *s = state;

	UNUSED(c);
	s->sum += args[0].u.i;
	s->count++;
	return NULL;
}

AGG_REMOVE(ints_remove)
{
	struct ints *s = state;

	UNUSED(c), UNUSED(done);
	s->sum -= args[0].u.i;
	s->count--;
	return NULL;
}

AGG_ENCODE(ints_encode)
{
	const struct ints *s = state;

	UNUSED(c);
	buf_varint(b, (uint64_t)s->count);
	buf_le64(b, (uint64_t)s->sum);
	buf_le64(b, (uint64_t)((unsigned __int128)s->sum >> 64));
	return NULL;
}

AGG_COMBINE(ints_combine)
{
	struct ints *s = state;
	int64_t count = ex_agg_read_count(in, s->count);
	unsigned __int128 low = cur_le64(in), high = cur_le64(in);
	__int128 sum = (__int128)(high << 64 | low);
	__int128 bound = (__int128)count << 63;

	UNUSED(c);
	if (sum > bound || sum < -bound) {
		in->bad = true;
		return NULL;
	}
	s->sum += sum;
	s->count += count;
	return NULL;
}

AGG_FINISH(ints_finish)
{
	const struct ints *s = state;
	struct arena *a = c->ex.arena;

	if (s->count == 0)
		return NULL;
	if (c->type == EX_INT8) {
		if (s->sum > INT64_MAX || s->sum < INT64_MIN)
			return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
			    "bigint out of range");
		ex_set_int(out, (int64_t)s->sum);
		return NULL;
	}
	ex_set_str(out, num_of_i128(a, s->sum));
	if (c->agg->variant == EX_SUM)
		return NULL;
	return num_div(a, out->u.s, num_of_i64(a, s->count), &out->u.s);
}

static const struct ex_agg_ops ints = {sizeof(struct ints), 1, ints_add,
    ints_remove, ints_encode, ints_combine, ints_finish, NULL};

/* ---- sums of numerics ---- */

/* Values are added in a machine integer while they fit. All others go to an
 * arbitrary-precision sum. */
struct decimal_sum {
	__int128 small;
	struct num_sum *large; /* or NULL */
	int32_t small_scale;
};

/* Returns the scale of x, as num_scale does. */
static int
decimal_add(const struct ex_agg_ctx *c, struct decimal_sum *s, struct str x)
{
	const __int128 bound = (__int128)1 << NUM_SMALL_BITS;
	struct num_small sum = {s->small, s->small_scale}, term;

	if (num_small_load(x, &term) && sum.m < bound && sum.m > -bound) {
		int scale = term.scale;

		if (num_small_widen(&sum, scale) &&
		    num_small_widen(&term, sum.scale)) {
			s->small = sum.m + term.m;
			s->small_scale = sum.scale;
			return scale;
		}
	}
	if (!s->large)
		s->large = num_sum_new(c->keep);
	num_sum_add(s->large, x);
	return num_scale(x);
}

static struct err *
decimal_get(struct arena *a, const struct decimal_sum *s, struct str *out)
{
	struct str large;

	*out = num_small_pack(a, s->small, s->small_scale);
	if (!s->large)
		return NULL;
	TRY(num_sum_get(a, s->large, &large));
	return num_add(a, *out, large, out);
}

struct decimals {
	struct decimal_sum sum;
	int64_t count;
	int64_t at_scale; /* values that have the largest scale */
	int32_t scale;    /* the largest, which is that of the result */
	struct decimal_sum squares[]; /* one, for variances */
};

static bool
has_squares(const struct ex_agg_ctx *c)
{
	return c->agg->variant >= EX_VAR_POP;
}

static struct str
as_numeric(const struct ex_agg_ctx *c, struct val v)
{
	return c->agg->args[0] == EX_NUMERIC ? v.u.s
					     : num_of_i64(c->ex.arena, v.u.i);
}

AGG_ADD(decimals_add)
{
	struct decimals *s = state;
	struct str x = as_numeric(c, args[0]), square;
	int scale = decimal_add(c, &s->sum, x);

	s->count++;
	if (scale > s->scale) {
		s->scale = scale;
		s->at_scale = 0;
	}
	s->at_scale += scale == s->scale;
	if (!has_squares(c))
		return NULL;
	TRY(num_mul(c->ex.arena, x, x, &square));
	decimal_add(c, s->squares, square);
	return NULL;
}

AGG_REMOVE(decimals_remove)
{
	struct decimals *s = state;
	struct arena *a = c->ex.arena;
	struct str x = as_numeric(c, args[0]), square;
	int scale = num_scale(x);

	/* NaN and infinities stick, and the scale of a sum never shrinks. */
	if (scale < 0 || (scale == s->scale && --s->at_scale == 0)) {
		*done = false;
		return NULL;
	}
	s->count--;
	decimal_add(c, &s->sum, num_neg(a, x));
	if (!has_squares(c))
		return NULL;
	TRY(num_mul(a, x, x, &square));
	decimal_add(c, s->squares, num_neg(a, square));
	return NULL;
}

AGG_ENCODE(decimals_encode)
{
	const struct decimals *s = state;
	struct str x;

	buf_varint(b, (uint64_t)s->count);
	TRY(decimal_get(c->ex.arena, &s->sum, &x));
	buf_lenstr(b, x);
	if (!has_squares(c))
		return NULL;
	TRY(decimal_get(c->ex.arena, s->squares, &x));
	buf_lenstr(b, x);
	return NULL;
}

static void
decimal_read(const struct ex_agg_ctx *c, struct decimal_sum *s, struct cur *in)
{
	struct str x = cur_lenstr(in);

	if (cur_ok(in) && num_check(x))
		decimal_add(c, s, x);
	else
		in->bad = true;
}

AGG_COMBINE(decimals_combine)
{
	struct decimals *s = state;

	s->count += ex_agg_read_count(in, s->count);
	decimal_read(c, &s->sum, in);
	if (has_squares(c))
		decimal_read(c, s->squares, in);
	return NULL;
}

/* The square root, rounded to the scale of x. */
static struct err *
root_at_scale(struct arena *a, struct str x, struct str *out)
{
	const int guard_digits = 24;
	int scale = num_scale(x);

	TRY(num_round(a, x, scale + guard_digits, &x));
	TRY(num_sqrt(a, x, &x));
	return num_round(a, x, scale, out);
}

/* (n * sum(x^2) - sum(x)^2) / (n * n), or / (n * (n - 1)) for a sample. */
static struct err *
variance(const struct ex_agg_ctx *c, const struct decimals *s, struct str sum,
    struct val *out)
{
	struct arena *a = c->ex.arena;
	int variant = c->agg->variant;
	bool sample = variant == EX_VAR_SAMP || variant == EX_STDDEV_SAMP;
	struct str x;

	if (sample && s->count == 1)
		return NULL;
	out->null = false;
	if (num_scale(sum) < 0)
		return num_parse(a, STR("NaN"), &out->u.s);
	TRY(decimal_get(a, s->squares, &x));
	TRY(num_mul(a, x, num_of_i64(a, s->count), &x));
	TRY(num_mul(a, sum, sum, &sum));
	TRY(num_sub(a, x, sum, &x));
	out->u.s = num_of_i64(a, 0);
	if (num_sign(x) <= 0)
		return NULL;
	TRY(num_div(a, x,
	    num_of_i128(a, (__int128)s->count * (s->count - sample)),
	    &out->u.s));
	if (variant < EX_STDDEV_POP || num_scale(out->u.s) < 0)
		return NULL;
	return root_at_scale(a, out->u.s, &out->u.s);
}

AGG_FINISH(decimals_finish)
{
	const struct decimals *s = state;
	struct arena *a = c->ex.arena;
	struct str sum;

	if (s->count == 0)
		return NULL;
	TRY(decimal_get(a, &s->sum, &sum));
	if (has_squares(c))
		return variance(c, s, sum, out);
	ex_set_str(out, sum);
	if (c->agg->variant == EX_SUM)
		return NULL;
	return num_div(a, sum, num_of_i64(a, s->count), &out->u.s);
}

#define DECIMAL_OPS(n_squares)                                                 \
	{                                                                      \
		sizeof(struct decimals) +                                      \
		    (n_squares) * sizeof(struct decimal_sum),                  \
		    1, decimals_add, decimals_remove, decimals_encode,         \
		    decimals_combine, decimals_finish, NULL                    \
	}
static const struct ex_agg_ops decimals = DECIMAL_OPS(0);
static const struct ex_agg_ops variances = DECIMAL_OPS(1);

/* ---- intervals ---- */

struct intervals {
	struct ex_interval sum; /* of the finite values */
	int64_t count;
	int64_t below, above; /* values that are -infinity, and infinity */
};

/* A partial state with infinities ends with one more byte. */
enum { HAS_BELOW = 1, HAS_ABOVE = 2 };

/* Adds or removes a row. Returns false if its value is finite. */
static bool
count_interval(struct intervals *s, struct ex_interval x, int rows)
{
	int sign = dt_infinite(x);

	s->count += rows;
	if (sign)
		*(sign < 0 ? &s->below : &s->above) += rows;
	return sign != 0;
}

AGG_ADD(intervals_add)
{
	struct intervals *s = state;

	if (count_interval(s, args[0].u.iv, 1))
		return NULL;
	return ex_interval_add(c->ex.arena, s->sum, args[0].u.iv, &s->sum);
}

AGG_REMOVE(intervals_remove)
{
	struct intervals *s = state;

	UNUSED(done);
	if (count_interval(s, args[0].u.iv, -1))
		return NULL;
	return ex_interval_sub(c->ex.arena, s->sum, args[0].u.iv, &s->sum);
}

AGG_ENCODE(intervals_encode)
{
	const struct intervals *s = state;

	UNUSED(c);
	buf_varint(b, (uint64_t)s->count);
	buf_le64(b, (uint64_t)s->sum.us);
	buf_le32(b, (uint32_t)s->sum.days);
	buf_le32(b, (uint32_t)s->sum.months);
	if (s->below || s->above)
		buf_u8(
		    b, (s->below ? HAS_BELOW : 0) | (s->above ? HAS_ABOVE : 0));
	return NULL;
}

AGG_COMBINE(intervals_combine)
{
	struct intervals *s = state;
	struct ex_interval x;

	s->count += ex_agg_read_count(in, s->count);
	x.us = (int64_t)cur_le64(in);
	x.days = (int32_t)cur_le32(in);
	x.months = (int32_t)cur_le32(in);
	if (in->left) {
		uint8_t has = cur_u8(in);

		in->bad |= !has || has > (HAS_BELOW | HAS_ABOVE);
		s->below += (has & HAS_BELOW) != 0;
		s->above += (has & HAS_ABOVE) != 0;
	}
	return ex_interval_add(
	    c->ex.arena, s->sum, dt_interval_fields(x), &s->sum);
}

AGG_FINISH(intervals_finish)
{
	const struct intervals *s = state;

	if (s->count == 0)
		return NULL;
	ex_set_interval(out, s->sum);
	if (s->below || s->above)
		return ex_interval_add_infinite(
		    c->ex.arena, -(s->below > 0), s->above > 0, &out->u.iv);
	if (c->agg->variant == EX_SUM)
		return NULL;
	return ex_interval_div(
	    c->ex.arena, s->sum, (double)s->count, &out->u.iv);
}

static const struct ex_agg_ops intervals = {sizeof(struct intervals), 1,
    intervals_add, intervals_remove, intervals_encode, intervals_combine,
    intervals_finish, NULL};

/* pg_proc numbers a statistic's entries in this order; `id` is the first. */
#define VARIANCES(id, name, variant)                                           \
	AGG(id, name, variances, variant, EX_NUMERIC, EX_INT8),                \
	    AGG((id) + 1, name, variances, variant, EX_NUMERIC, EX_INT4),      \
	    AGG((id) + 2, name, variances, variant, EX_NUMERIC, EX_INT2),      \
	    AGG((id) + 5, name, variances, variant, EX_NUMERIC, EX_NUMERIC)

static const struct ex_agg aggs[] = {
    {EX_AGG_COUNT_STAR, "count", EX_AGG_PLAIN, &count_rows, 0, EX_INT8, 0, {0}},
    AGG(2147, "count", count_values, 0, EX_INT8, EX_ANY),
    AGG(2818, "regr_count", count_pairs, 0, EX_INT8, EX_FLOAT8, EX_FLOAT8),
    AGG(2107, "sum", ints, EX_SUM, EX_NUMERIC, EX_INT8),
    AGG(2108, "sum", ints, EX_SUM, EX_INT8, EX_INT4),
    AGG(2109, "sum", ints, EX_SUM, EX_INT8, EX_INT2),
    AGG(2113, "sum", intervals, EX_SUM, EX_INTERVAL, EX_INTERVAL),
    AGG(2114, "sum", decimals, EX_SUM, EX_NUMERIC, EX_NUMERIC),
    AGG(2100, "avg", ints, EX_AVG, EX_NUMERIC, EX_INT8),
    AGG(2101, "avg", ints, EX_AVG, EX_NUMERIC, EX_INT4),
    AGG(2102, "avg", ints, EX_AVG, EX_NUMERIC, EX_INT2),
    AGG(2103, "avg", decimals, EX_AVG, EX_NUMERIC, EX_NUMERIC),
    AGG(2106, "avg", intervals, EX_AVG, EX_INTERVAL, EX_INTERVAL),
    VARIANCES(2718, "var_pop", EX_VAR_POP),
    VARIANCES(2641, "var_samp", EX_VAR_SAMP),
    VARIANCES(2148, "variance", EX_VAR_SAMP),
    VARIANCES(2724, "stddev_pop", EX_STDDEV_POP),
    VARIANCES(2712, "stddev_samp", EX_STDDEV_SAMP),
    VARIANCES(2154, "stddev", EX_STDDEV_SAMP),
};
EX_AGGS(ex_aggs_exact);
