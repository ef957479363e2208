#include "expr/null_on_error.h"

#include "expr/inverted/gist.h"

/* Bounds the stack. A mark further down has no effect. */
#define DEPTH_MAX 64u

struct expr *
ex_null_on_error(struct arena *a, struct expr *e)
{
	if (!e->n_args || e->node == EX_TYPMOD || e->typmod >= 0)
		return e;
	e = arena_dup(a, e, sizeof *e);
	e->typmod = EX_TYPMOD_NULL_ON_ERROR;
	return e;
}

/* Returns a copy of e with those NULLs, or NULL if no marked part fails. */
static struct expr *
with_nulls(const struct ex_ctx *ctx, const struct expr *e, unsigned depth)
{
	struct expr *copy = NULL;
	struct val v;

	if (e->typmod == EX_TYPMOD_NULL_ON_ERROR)
		return ex_gist_tolerates_error(ex_eval(ctx, e, &v))
			   ? ex_const(ctx->arena, val_null(e->type))
			   : NULL;
	for (uint32_t i = 0; i < e->n_args && depth < DEPTH_MAX; i++) {
		struct expr *arg = with_nulls(ctx, e->args[i], depth + 1);

		if (arg && !copy) {
			copy = arena_dup(ctx->arena, e, sizeof *e);
			copy->args = arena_dup(
			    ctx->arena, e->args, e->n_args * sizeof arg);
		}
		if (arg)
			copy->args[i] = arg;
	}
	return copy;
}

struct err *
ex_eval_with_nulls(const struct ex_ctx *ctx, const struct expr *e,
    struct err *error, struct val *out)
{
	const struct expr *again =
	    ex_gist_tolerates_error(error) ? with_nulls(ctx, e, 0) : NULL;

	return again ? ex_eval(ctx, again, out) : error;
}
