/* Sums and statistics of floating-point numbers. Sums of squared deviations are
 * updated by the method of Youngs and Cramer, which avoids cancellation. */
#include <math.h>

#include "expr/agg/agg_int.h"

static struct err *
overflow(const struct ex_agg_ctx *c)
{
	return ERR(c->ex.arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
	    "value out of range: overflow");
}

/* Adds x to *sum; an overflow of finite operands is an error. */
static struct err *
add_checked(const struct ex_agg_ctx *c, double *sum, double x)
{
	double r = *sum + x;

	if (c->type == EX_FLOAT4)
		r = (double)(float)r;
	if (isinf(r) && !isinf(x) && !isinf(*sum))
		return overflow(c);
	*sum = r;
	return NULL;
}

/* ---- sum ---- */

struct float_sum {
	double sum;
	bool any;
};

AGG_ADD(sum_add)
{
	struct float_sum *s = state;

	if (!s->any)
		*s = (struct float_sum){-0.0, true}; /* keeps a sum of -0 */
	return add_checked(c, &s->sum, args[0].u.d);
}

AGG_ENCODE(sum_encode)
{
	const struct float_sum *s = state;

	UNUSED(c);
	buf_u8(b, s->any);
	if (s->any)
		buf_double(b, s->sum);
	return NULL;
}

AGG_COMBINE(sum_combine)
{
	struct val v;

	if (!cur_u8(in))
		return NULL;
	v = val_double(c->type, cur_double(in));
	return sum_add(c, state, &v);
}

AGG_FINISH(sum_finish)
{
	const struct float_sum *s = state;

	UNUSED(c);
	if (s->any)
		ex_set_double(out, s->sum);
	return NULL;
}

static const struct ex_agg_ops sums = {sizeof(struct float_sum), 1, sum_add,
    NULL, sum_encode, sum_combine, sum_finish, NULL};

/* ---- moments of one or two variables ---- */

struct moments {
	int64_t count;
	/* By argument: the sum, and the sum of squared deviations. */
	double sum[2], squares[2];
	double products; /* the sum of the products of the two deviations */
};

enum { Y, X }; /* the arguments of the regression aggregates */

AGG_ADD(moments_add)
{
	struct moments *s = state;
	uint32_t n_vars = c->agg->n_args;
	double before = (double)s->count++, n = before + 1, d[2] = {0, 0};
	bool finite = true;

	for (uint32_t i = 0; i < n_vars; i++) {
		double x = args[i].u.d;
		bool was_finite = isfinite(x) && isfinite(s->sum[i]);

		TRY(add_checked(c, &s->sum[i], x));
		d[i] = x * n - s->sum[i];
		finite &= was_finite;
		if (!was_finite)
			s->squares[i] = NAN;
		else if (before > 0 && n_vars == 1)
			s->squares[i] += d[i] * d[i] / (n * before);
		else if (before > 0)
			s->squares[i] += d[i] * d[i] * (1 / (n * before));
		if (isinf(s->squares[i]))
			return overflow(c);
	}
	if (!finite)
		s->products = NAN;
	else if (before > 0 && n_vars == 2)
		s->products += d[X] * d[Y] * (1 / (n * before));
	return isinf(s->products) ? overflow(c) : NULL;
}

AGG_ENCODE(moments_encode)
{
	const struct moments *s = state;

	buf_varint(b, (uint64_t)s->count);
	for (uint32_t i = 0; i < c->agg->n_args; i++) {
		buf_double(b, s->sum[i]);
		buf_double(b, s->squares[i]);
	}
	if (c->agg->n_args == 2)
		buf_double(b, s->products);
	return NULL;
}

static struct err *
merge_moments(
    const struct ex_agg_ctx *c, struct moments *s, const struct moments *t)
{
	double n1 = (double)s->count, n2 = (double)t->count, d[2] = {0, 0};

	s->count += t->count;
	for (uint32_t i = 0; i < c->agg->n_args; i++) {
		d[i] = s->sum[i] / n1 - t->sum[i] / n2;
		TRY(add_checked(c, &s->sum[i], t->sum[i]));
		s->squares[i] += t->squares[i];
		s->squares[i] += n1 * n2 * d[i] * d[i] / (n1 + n2);
		if (isinf(s->squares[i]))
			return overflow(c);
	}
	s->products += t->products;
	s->products += n1 * n2 * d[X] * d[Y] / (n1 + n2);
	return isinf(s->products) ? overflow(c) : NULL;
}

AGG_COMBINE(moments_combine)
{
	struct moments *s = state;
	struct moments t = {.count = ex_agg_read_count(in, s->count)};

	for (uint32_t i = 0; i < c->agg->n_args; i++) {
		t.sum[i] = cur_double(in);
		t.squares[i] = cur_double(in);
	}
	if (c->agg->n_args == 2)
		t.products = cur_double(in);
	if (t.count == 0)
		return NULL;
	if (s->count > 0)
		return merge_moments(c, s, &t);
	*s = t;
	return NULL;
}

AGG_FINISH(statistic_finish)
{
	const struct moments *s = state;
	int variant = c->agg->variant;
	int64_t n =
	    s->count - (variant == EX_VAR_SAMP || variant == EX_STDDEV_SAMP);

	if (n <= 0)
		return NULL;
	ex_set_double(
	    out, (variant == EX_AVG ? s->sum[0] : s->squares[0]) / (double)n);
	if (variant >= EX_STDDEV_POP)
		out->u.d = sqrt(out->u.d);
	return NULL;
}

enum regression {
	SXX,
	SYY,
	SXY,
	AVG_X,
	AVG_Y,
	COVAR_POP,
	COVAR_SAMP,
	/* These are NULL if X is constant. */
	CORR,
	R2,
	SLOPE,
	INTERCEPT
};

static double
regression(enum regression what, const struct moments *s)
{
	double n = (double)s->count;
	double sxx = s->squares[X], syy = s->squares[Y], sxy = s->products;

	switch (what) {
	case SXX:
		return sxx;
	case SYY:
		return syy;
	case SXY:
		return sxy;
	case AVG_X:
		return s->sum[X] / n;
	case AVG_Y:
		return s->sum[Y] / n;
	case COVAR_POP:
		return sxy / n;
	case COVAR_SAMP:
		return sxy / (n - 1);
	case CORR:
		return sxy / sqrt(sxx * syy);
	case R2:
		return syy == 0 ? 1 : sxy * sxy / (sxx * syy);
	case SLOPE:
		return sxy / sxx;
	case INTERCEPT:
		return (s->sum[Y] - s->sum[X] * sxy / sxx) / n;
	}
	UNREACHABLE();
}

AGG_FINISH(regression_finish)
{
	const struct moments *s = state;
	enum regression what = (enum regression)c->agg->variant;

	if (s->count < (what == COVAR_SAMP ? 2 : 1) ||
	    (what >= CORR && s->squares[X] == 0) ||
	    (what == CORR && s->squares[Y] == 0))
		return NULL;
	ex_set_double(out, regression(what, s));
	return NULL;
}

static const struct ex_agg_ops statistics = {sizeof(struct moments), 1,
    moments_add, NULL, moments_encode, moments_combine, statistic_finish, NULL};
static const struct ex_agg_ops regressions = {sizeof(struct moments), 2,
    moments_add, NULL, moments_encode, moments_combine, regression_finish,
    NULL};

#define STATISTIC(id, name, variant)                                           \
	AGG(id, name, statistics, variant, EX_FLOAT8, EX_FLOAT4),              \
	    AGG((id) + 1, name, statistics, variant, EX_FLOAT8, EX_FLOAT8)
#define REGRESSION(id, name, variant)                                          \
	AGG(id, name, regressions, variant, EX_FLOAT8, EX_FLOAT8, EX_FLOAT8)

static const struct ex_agg aggs[] = {
    AGG(2110, "sum", sums, 0, EX_FLOAT4, EX_FLOAT4),
    AGG(2111, "sum", sums, 0, EX_FLOAT8, EX_FLOAT8),
    STATISTIC(2104, "avg", EX_AVG),
    STATISTIC(2721, "var_pop", EX_VAR_POP),
    STATISTIC(2644, "var_samp", EX_VAR_SAMP),
    STATISTIC(2151, "variance", EX_VAR_SAMP),
    STATISTIC(2727, "stddev_pop", EX_STDDEV_POP),
    STATISTIC(2715, "stddev_samp", EX_STDDEV_SAMP),
    STATISTIC(2157, "stddev", EX_STDDEV_SAMP),
    REGRESSION(2819, "regr_sxx", SXX),
    REGRESSION(2820, "regr_syy", SYY),
    REGRESSION(2821, "regr_sxy", SXY),
    REGRESSION(2822, "regr_avgx", AVG_X),
    REGRESSION(2823, "regr_avgy", AVG_Y),
    REGRESSION(2824, "regr_r2", R2),
    REGRESSION(2825, "regr_slope", SLOPE),
    REGRESSION(2826, "regr_intercept", INTERCEPT),
    REGRESSION(2827, "covar_pop", COVAR_POP),
    REGRESSION(2828, "covar_samp", COVAR_SAMP),
    REGRESSION(2829, "corr", CORR),
};
EX_AGGS(ex_aggs_float);
