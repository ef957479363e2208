/* Ordered-set and hypothetical-set aggregates, and the entries of the window
 * functions. */
#include <math.h>

#include "base/guard.h"
#include "expr/agg/agg_int.h"
#include "expr/array/array.h"
#include "expr/datetime/interval_int.h"

#define EX_FLOAT8_ARRAY   1022u
#define EX_INTERVAL_ARRAY 1187u

/* ---- percentiles ---- */

enum { DISCRETE, CONTINUOUS };

/* One percentile: `weight` of the way from row `first` to the next row. */
struct percentile {
	uint64_t first; /* from 1 */
	double weight;
	struct val *out;
};

static struct err *
locate(const struct ex_agg_ctx *c, double fraction, uint64_t n,
    struct percentile *p)
{
	double at;

	if (isnan(fraction))
		return ERR(c->ex.arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "percentile value NaN is not between 0 and 1");
	if (fraction < 0 || fraction > 1)
		return ERR(c->ex.arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "percentile value %g is not between 0 and 1", fraction);
	if (c->agg->variant == DISCRETE || n == 0) {
		at = ceil(fraction * (double)n);
		p->first = at < 1 ? 1 : (uint64_t)at;
		return NULL;
	}
	at = fraction * (double)(n - 1);
	p->first = (uint64_t)floor(at) + 1;
	p->weight = at - floor(at);
	return NULL;
}

static struct err *
interpolate(
    struct arena *a, struct val low, struct val high, struct percentile *p)
{
	struct ex_interval step;

	*p->out = low;
	if (low.type == EX_FLOAT8) {
		p->out->u.d += p->weight * (high.u.d - low.u.d);
		return NULL;
	}
	TRY(ex_interval_sub(a, high.u.iv, low.u.iv, &step));
	TRY(ex_interval_mul(a, step, p->weight, &step));
	return ex_interval_add(a, step, low.u.iv, &p->out->u.iv);
}

static int
by_row(const void *px, const void *py)
{
	const struct percentile *x = px, *y = py;

	if (x->first != y->first)
		return x->first < y->first ? -1 : 1;
	return (x->weight > y->weight) - (x->weight < y->weight);
}

/* Reads the input once for all percentiles. */
static struct err *
read_percentiles(
    struct arena *a, struct ex_agg_input *in, struct percentile *ps, uint32_t n)
{
	struct val previous = in->value; /* has no bytes if it is used */
	uint64_t at = 0;

	guard_sort(ps, n, sizeof *ps, by_row);
	for (struct percentile *p = ps; p < ps + n; p++) {
		for (; at < p->first + (p->weight > 0); at++) {
			previous = in->value;
			TRY(in->next(in));
		}
		if (p->weight > 0)
			TRY(interpolate(a, previous, in->value, p));
		else
			*p->out = val_copy(a, in->value);
	}
	return NULL;
}

static struct err *
percentile(const struct ex_agg_ctx *c, struct ex_agg_input *in, struct val *out)
{
	struct percentile p = {.out = out};

	if (in->direct->null)
		return NULL;
	TRY(locate(c, in->direct->u.d, in->n_rows, &p));
	return in->n_rows ? read_percentiles(c->ex.arena, in, &p, 1) : NULL;
}

/* The result has the dimensions of the array of fractions. */
static struct err *
percentiles(
    const struct ex_agg_ctx *c, struct ex_agg_input *in, struct val *out)
{
	struct arena *a = c->ex.arena;
	struct ex_array_builder result;
	struct percentile *ps;
	struct ex_dims dims;
	struct val *vals;
	uint32_t n, n_ps = 0;

	if (in->direct->null || in->n_rows == 0)
		return NULL;
	dims = ex_array_open(*in->direct).dims;
	vals = ex_array_values(a, *in->direct, &n);
	ps = NEW_N(a, struct percentile, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		if (vals[i].null)
			continue;
		ps[n_ps].out = &vals[i];
		TRY(locate(c, vals[i].u.d, in->n_rows, &ps[n_ps++]));
	}
	TRY(read_percentiles(a, in, ps, n_ps));
	ex_array_begin(&result, a, ex_type_elem(c->type));
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_array_add(
		    &result, vals[i].null ? val_null(result.elem) : vals[i]));
	return ex_array_finish(&result, a, &dims, out);
}

/* ---- mode ---- */

/* The first of the most frequent values. */
static struct err *
mode(const struct ex_agg_ctx *c, struct ex_agg_input *in, struct val *out)
{
	struct arena *of_run = arena_new(c->ex.arena, "mode");
	struct arena *of_best = arena_new(c->ex.arena, "mode");
	struct val first = *out; /* of the present run of equal values */
	uint64_t run = 0, best = 0;
	bool leads = false;

	for (uint64_t i = 0; i < in->n_rows; i++) {
		TRY(in->next(in));
		if (!in->peer) {
			arena_reset(of_run);
			first = val_copy(of_run, in->value);
			run = 0;
			leads = false;
		}
		if (++run <= best)
			continue;
		best = run;
		if (leads)
			continue;
		leads = true;
		arena_reset(of_best);
		*out = val_copy(of_best, first);
	}
	return NULL;
}

/* ---- the rank of a hypothetical row ---- */

static struct err *
hypothetical(
    const struct ex_agg_ctx *c, struct ex_agg_input *in, struct val *out)
{
	int f = c->agg->variant;
	uint64_t before = 0, n = in->n_rows;

	for (uint64_t i = 0; i < n; i++) {
		TRY(in->next(in));
		if (in->order > 0 || (in->order == 0 && f != EX_CUME_DIST))
			break;
		before += f != EX_DENSE_RANK || !in->peer;
	}
	if (f == EX_PERCENT_RANK)
		ex_set_double(out, n ? (double)before / (double)n : 0);
	else if (f == EX_CUME_DIST)
		ex_set_double(out, (double)(before + 1) / (double)(n + 1));
	else
		ex_set_int(out, (int64_t)before + 1);
	return NULL;
}

static const struct ex_agg_ops one = {.strict = 1, .finish_sorted = percentile};
static const struct ex_agg_ops many = {
    .strict = 1, .finish_sorted = percentiles};
static const struct ex_agg_ops modes = {.strict = 1, .finish_sorted = mode};
static const struct ex_agg_ops ranks = {.finish_sorted = hypothetical};

#define DISC(id, ops, ...)                                                     \
	AGG_OF(EX_AGG_ORDERED, id, "percentile_disc", &ops, DISCRETE,          \
	    __VA_ARGS__)
#define CONT(id, ops, ...)                                                     \
	AGG_OF(EX_AGG_ORDERED, id, "percentile_cont", &ops, CONTINUOUS,        \
	    __VA_ARGS__)
#define WINDOW(id, name, ...) AGG_OF(EX_AGG_WINDOW, id, name, NULL, __VA_ARGS__)
#define NO_ARGS(id, name, f, ret)                                              \
	{                                                                      \
		id, name, EX_AGG_WINDOW, NULL, f, ret, 0,                      \
		{                                                              \
			0                                                      \
		}                                                              \
	}
#define RANKING(window, aggregate, name, f, ret)                               \
	NO_ARGS(window, name, f, ret), AGG_OF(EX_AGG_HYPOTHETICAL, aggregate,  \
					   name, &ranks, f, ret, EX_ANY)
#define NEIGHBOR(id, name, f)                                                  \
	WINDOW(id, name, f, EX_ANYELEMENT, EX_ANYELEMENT),                     \
	    WINDOW((id) + 1, name, f, EX_ANYELEMENT, EX_ANYELEMENT, EX_INT4),  \
	    WINDOW((id) + 2, name, f, EX_ANYCOMPATIBLE, EX_ANYCOMPATIBLE,      \
		EX_INT4, EX_ANYCOMPATIBLE)

static const struct ex_agg aggs[] = {
    DISC(3972, one, EX_ANYELEMENT, EX_FLOAT8, EX_ANYELEMENT),
    DISC(3978, many, EX_ANYARRAY, EX_FLOAT8_ARRAY, EX_ANYELEMENT),
    CONT(3974, one, EX_FLOAT8, EX_FLOAT8, EX_FLOAT8),
    CONT(3976, one, EX_INTERVAL, EX_FLOAT8, EX_INTERVAL),
    CONT(3980, many, EX_FLOAT8_ARRAY, EX_FLOAT8_ARRAY, EX_FLOAT8),
    CONT(3982, many, EX_INTERVAL_ARRAY, EX_FLOAT8_ARRAY, EX_INTERVAL),
    AGG_OF(
	EX_AGG_ORDERED, 3984, "mode", &modes, 0, EX_ANYELEMENT, EX_ANYELEMENT),
    NO_ARGS(3100, "row_number", EX_ROW_NUMBER, EX_INT8),
    RANKING(3101, 3986, "rank", EX_RANK, EX_INT8),
    RANKING(3102, 3992, "dense_rank", EX_DENSE_RANK, EX_INT8),
    RANKING(3103, 3988, "percent_rank", EX_PERCENT_RANK, EX_FLOAT8),
    RANKING(3104, 3990, "cume_dist", EX_CUME_DIST, EX_FLOAT8),
    WINDOW(3105, "ntile", EX_NTILE, EX_INT4, EX_INT4),
    NEIGHBOR(3106, "lag", EX_LAG),
    NEIGHBOR(3109, "lead", EX_LEAD),
    WINDOW(3112, "first_value", EX_FIRST_VALUE, EX_ANYELEMENT, EX_ANYELEMENT),
    WINDOW(3113, "last_value", EX_LAST_VALUE, EX_ANYELEMENT, EX_ANYELEMENT),
    WINDOW(
	3114, "nth_value", EX_NTH_VALUE, EX_ANYELEMENT, EX_ANYELEMENT, EX_INT4),
};
EX_AGGS(ex_aggs_ordered);
