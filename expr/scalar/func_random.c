/* Random numbers and samples, and setseed().  Until setseed() is called, the
 * numbers come from the environment.  After it they come from xoroshiro128**,
 * seeded by SplitMix64, so that a seed gives the same numbers as in PostgreSQL.
 */
#include <inttypes.h>
#include <math.h>

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/func_int.h"
#include "expr/numeric/numeric.h"
#include "expr/scalar/random.h"

static uint64_t
rotated(uint64_t x, int by)
{
	return x << by | x >> (64 - by);
}

static uint64_t
next_seeded(uint64_t *state)
{
	uint64_t first = state[0], mixed = state[0] ^ state[1];

	state[0] = rotated(first, 24) ^ mixed ^ mixed << 16;
	state[1] = rotated(mixed, 37);
	return rotated(first * 5, 7) * 9;
}

static struct err *
not_here(const struct ex_ctx *ctx, const char *name)
{
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s() is not available here", name);
}

static struct err *
check_source(const struct ex_ctx *ctx)
{
	return ctx->env && ctx->env->random ? NULL : not_here(ctx, "random");
}

static uint64_t
next_word(const struct ex_env *env)
{
	uint64_t r = 0;

	if (env->seed && (env->seed[0] || env->seed[1]))
		return next_seeded(env->seed);
	env->random(env->arg, &r, sizeof r);
	return r;
}

/* Uniform in [0, 1). */
static double
next_fraction(const struct ex_env *env)
{
	return (double)(next_word(env) >> 12) * 0x1p-52;
}

/* Uniform in [0, most], by rejection. */
static uint64_t
next_up_to(const struct ex_env *env, uint64_t most)
{
	while (most) {
		uint64_t r = next_word(env) >> __builtin_clzll(most);

		guard_poll();
		if (r <= most)
			return r;
	}
	return 0;
}

BODY(random_double)
{
	UNUSED(args);
	UNUSED(n);
	TRY(check_source(ctx));
	ex_set_double(out, next_fraction(ctx->env));
	return NULL;
}

/* The Box-Muller transform. */
struct err *
ex_random_normal(const struct ex_ctx *ctx, double *out)
{
	*out = 0;
	TRY(check_source(ctx));
	*out = sqrt(-2 * log(1 - next_fraction(ctx->env)));
	*out *= sin(2 * M_PI * (1 - next_fraction(ctx->env)));
	return NULL;
}

BODY(random_normal)
{
	double z;

	UNUSED(n);
	TRY(ex_random_normal(ctx, &z));
	ex_set_double(out, args[1].u.d * z + args[0].u.d);
	return NULL;
}

/* ---- between two bounds ---- */

static struct err *
check_bounds(const struct ex_ctx *ctx, const struct val *bounds)
{
	for (int i = 0; i < 2; i++)
		if (bounds[i].type == EX_NUMERIC &&
		    num_scale(bounds[i].u.s) < 0)
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "%s bound cannot be %s", i ? "upper" : "lower",
			    num_is_nan(bounds[i].u.s) ? "NaN" : "infinity");
	if (ex_cmp(bounds[0], bounds[1]) > 0)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "lower bound must be less than or equal to upper bound");
	return check_source(ctx);
}

BODY(random_int)
{
	uint64_t low = (uint64_t)args[0].u.i, high = (uint64_t)args[1].u.i;

	UNUSED(n);
	TRY(check_bounds(ctx, args));
	ex_set_int(out, (int64_t)(low + next_up_to(ctx->env, high - low)));
	return NULL;
}

/* The significant digits of x, without its point. */
static struct str
digits_of(struct arena *a, struct str x)
{
	struct buf text, digits;

	buf_init(&text, a);
	buf_init(&digits, a);
	num_text(&text, x);
	for (size_t i = 0; i < text.len; i++)
		if (text.p[i] != '.' && (digits.len || text.p[i] != '0'))
			buf_u8(&digits, (uint8_t)text.p[i]);
	return buf_view(&digits);
}

/* Appends as many random digits as `limit` has. The first `head` of them do not
 * exceed those of the limit. */
static void
draw_digits(
    const struct ex_env *env, struct str limit, size_t head, struct buf *b)
{
	uint64_t most = 0;

	if (!str_u64(str_of(limit.p, head), &most))
		return;
	buf_printf(b, "%0*" PRIu64, (int)head, next_up_to(env, most));
	while (b->len < limit.len) {
		size_t left = limit.len - b->len;
		size_t width = left >= 16 ? 16 : left >= 4 ? 4 : left;
		uint64_t r;

		most = 0;
		for (size_t i = 0; i < width; i++)
			most = most * 10 + 9;
		r = next_up_to(env, most);
		for (size_t i = 0; i < width; i += 4, r /= 10000)
			buf_printf(b, "%0*" PRIu64, width < 4 ? (int)width : 4,
			    r % 10000);
	}
}

/* The digits are drawn in PostgreSQL's groups, which are aligned at the decimal
 * point, so that a seed gives the same numbers. */
BODY(random_numeric)
{
	struct arena *a = ctx->arena;
	struct str width, limit;
	struct buf b;
	size_t head;

	UNUSED(n);
	TRY(check_bounds(ctx, args));
	TRY(num_sub(a, args[1].u.s, args[0].u.s, &width));
	limit = digits_of(a, width);
	head = 13 + (limit.len + 3 * (size_t)num_scale(width) + 3) % 4;
	buf_init(&b, a);
	do {
		b.len = 0;
		draw_digits(
		    ctx->env, limit, head < limit.len ? head : limit.len, &b);
	} while (str_cmp(buf_view(&b), limit) > 0);
	buf_printf(&b, "%se-%d", limit.len ? "" : "0", num_scale(width));
	TRY(num_parse(a, buf_view(&b), &width));
	out->null = false;
	return num_add(a, args[0].u.s, width, &out->u.s);
}

/* ---- arrays ---- */

/* Also array_shuffle. A partial Fisher-Yates shuffle of the first dimension. */
BODY(array_sample)
{
	struct ex_dims dims = ex_array_open(args[0]).dims;
	uint32_t length = dims.n ? (uint32_t)dims.length[0] : 0, count;
	int64_t wanted = n > 1 ? args[1].u.i : length;
	struct val *values = ex_array_values(ctx->arena, args[0], &count);
	size_t stride = length ? count / length : 0;
	struct ex_array_builder b;

	if (wanted < 0 || wanted > length)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "sample size must be between 0 and %u", length);
	TRY(check_source(ctx));
	ex_array_begin(&b, ctx->arena, ex_array_open(args[0]).elem);
	for (uint32_t i = 0; i < wanted; i++) {
		size_t chosen = i + next_up_to(ctx->env, length - 1 - i);

		for (size_t k = 0; k < stride; k++) {
			TRY(ex_array_add(&b, values[chosen * stride + k]));
			values[chosen * stride + k] = values[i * stride + k];
		}
	}
	dims.length[0] = (int32_t)wanted;
	if (n > 1)
		dims.lower[0] = 1;
	return ex_array_finish(&b, ctx->arena, wanted ? &dims : NULL, out);
}

BODY(setseed)
{
	double seed = args[0].u.d;
	uint64_t counter;

	UNUSED(n);
	if (!(fabs(seed) <= 1))
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "setseed parameter %s is out of allowed range [-1,1]",
		    isnan(seed) ? "NaN" : arena_printf(ctx->arena, "%g", seed));
	if (!ctx->env || !ctx->env->seed)
		return not_here(ctx, "setseed");
	counter = (uint64_t)(int64_t)(seed * (0x1p52 - 1));
	for (int i = 0; i < 2; i++) {
		uint64_t z = counter += UINT64_C(0x9e3779b97f4a7c15);

		z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
		z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
		ctx->env->seed[i] = z ^ z >> 31;
	}
	ex_set_str(out, STR(""));
	return NULL;
}

#define DRAWS                                                                  \
	.strict = true, .volatility = EX_VOLATILE, .properties = EX_NO_EFFECT
#define BETWEEN(id, body, type)                                                \
	{                                                                      \
		FN_HEAD(id, "random", type, type, type),                       \
		    .fn = body, DRAWS, FN_NAMES("min", "max")                  \
	}

static const struct ex_func funcs[] = {
    FN_VOLATILE_IS(EX_NO_EFFECT, 1598, "random", random_double, EX_FLOAT8),
    BETWEEN(6339, random_int, EX_INT4),
    BETWEEN(6340, random_int, EX_INT8),
    BETWEEN(6341, random_numeric, EX_NUMERIC),
    {FN_HEAD(6212, "random_normal", EX_FLOAT8, EX_FLOAT8, EX_FLOAT8),
	.fn = random_normal, DRAWS, FN_NAMES("mean", "stddev"),
	FN_DEFAULTS("0", "1")},
    FN_VOLATILE_IS(EX_NO_EFFECT, 6215, "array_shuffle", array_sample,
	EX_ANYARRAY, EX_ANYARRAY),
    FN_VOLATILE_IS(EX_NO_EFFECT, 6216, "array_sample", array_sample,
	EX_ANYARRAY, EX_ANYARRAY, EX_INT4),
    FN_VOLATILE(1599, "setseed", setseed, EX_VOID, EX_FLOAT8),
};
EX_FUNCS(ex_funcs_random);
