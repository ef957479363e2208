/* random() and setseed().  Until setseed() is called, the numbers come from the
 * environment.  After it they come from xoroshiro128**, seeded by SplitMix64,
 * so that a seed gives the same numbers as in PostgreSQL. */
#include <math.h>

#include "expr/func_int.h"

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

BODY(random_double)
{
	const struct ex_env *env = ctx->env;
	uint64_t r = 0;

	UNUSED(args);
	UNUSED(n);
	if (!env || !env->random)
		return not_here(ctx, "random");
	if (env->seed && (env->seed[0] || env->seed[1]))
		r = next_seeded(env->seed);
	else
		env->random(env->arg, &r, sizeof r);
	ex_set_double(out, (double)(r >> 12) * 0x1p-52);
	return NULL;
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

static const struct ex_func funcs[] = {
    FN_VOLATILE_IS(EX_NO_EFFECT, 1598, "random", random_double, EX_FLOAT8),
    FN_VOLATILE(1599, "setseed", setseed, EX_VOID, EX_FLOAT8),
};
EX_FUNCS(ex_funcs_random);
