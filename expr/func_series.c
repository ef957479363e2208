/* generate_series over integers, numeric and timestamps. */
#include "expr/datetime/infinity.h"
#include "expr/func_int.h"
#include "expr/numeric/numeric.h"

#define FN_TIMESTAMP_PLUS   2032
#define FN_TIMESTAMPTZ_PLUS 1189
#define FN_DATE_ADD_IN_ZONE 6222

static struct err *
zero_step(const struct ex_ctx *ctx)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "step size cannot equal zero");
}

/* ---- integers ---- */

struct int_series {
	int64_t at, stop, step;
	bool ended;
};

SET_OPEN(int_open)
{
	struct int_series *s = NEW(ctx->arena, struct int_series);

	s->at = args[0].u.i;
	s->stop = args[1].u.i;
	s->step = n > 2 ? args[2].u.i : 1;
	*state = s;
	return s->step ? NULL : zero_step(ctx);
}

SET_NEXT(int_next)
{
	struct int_series *s = state;

	UNUSED(ctx);
	*done = s->ended || (s->step > 0 ? s->at > s->stop : s->at < s->stop);
	if (*done)
		return NULL;
	ex_set_int(out, s->at);
	s->ended = __builtin_add_overflow(s->at, s->step, &s->at);
	return NULL;
}

/* ---- numeric ---- */

struct numeric_series {
	struct buf at; /* reused, so a long series takes constant memory */
	struct str stop, step;
	bool ended;
};

static struct err *
finite(const struct ex_ctx *ctx, struct str x, const char *what)
{
	if (!num_is_nan(x) && !num_is_inf(x))
		return NULL;
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "%s cannot be %s", what, num_is_nan(x) ? "NaN" : "infinity");
}

SET_OPEN(numeric_open)
{
	struct numeric_series *s = NEW(ctx->arena, struct numeric_series);

	buf_init(&s->at, ctx->arena);
	buf_str(&s->at, args[0].u.s);
	s->stop = args[1].u.s;
	s->step = n > 2 ? args[2].u.s : num_of_i64(ctx->arena, 1);
	*state = s;
	TRY(finite(ctx, args[0].u.s, "start value"));
	TRY(finite(ctx, s->stop, "stop value"));
	TRY(finite(ctx, s->step, "step size"));
	return num_sign(s->step) ? NULL : zero_step(ctx);
}

SET_NEXT(numeric_next)
{
	struct numeric_series *s = state;
	struct str next;

	*done = s->ended ||
		num_cmp(buf_view(&s->at), s->stop) * num_sign(s->step) > 0;
	if (*done)
		return NULL;
	ex_set_str(out, arena_str(ctx->arena, buf_view(&s->at)));
	/* A sum that overflows lies beyond every stop value. */
	s->ended = num_add(ctx->arena, out->u.s, s->step, &next) != NULL;
	if (s->ended)
		return NULL;
	buf_set(&s->at, next);
	return NULL;
}

/* ---- timestamps ---- */

struct time_series {
	struct val at_step[3]; /* the arguments of `plus` */
	int64_t stop;
	bool rising;
	const struct ex_func *plus;
};

SET_OPEN(time_open)
{
	struct time_series *s = NEW(ctx->arena, struct time_series);
	__int128 span = dt_interval_span(args[2].u.iv);
	struct dt_zone zone;

	s->at_step[0] = args[0];
	s->at_step[1] = args[2];
	s->at_step[2] = args[n - 1];
	s->stop = args[1].u.i;
	s->rising = span > 0;
	s->plus = ex_func(n > 3                          ? FN_DATE_ADD_IN_ZONE
			  : args[0].type == EX_TIMESTAMP ? FN_TIMESTAMP_PLUS
							 : FN_TIMESTAMPTZ_PLUS);
	*state = s;
	if (n > 3)
		TRY(dt_zone_find(ctx->arena, args[3].u.s, &zone));
	if (dt_infinite(args[2].u.iv))
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "step size cannot be infinite");
	return span ? NULL : zero_step(ctx);
}

SET_NEXT(time_next)
{
	struct time_series *s = state;
	int64_t at = s->at_step[0].u.i;
	struct val next = val_null(out->type);

	*done = s->rising ? at > s->stop : at < s->stop;
	if (*done)
		return NULL;
	ex_set_int(out, at);
	TRY(s->plus->fn(ctx, s->at_step, s->plus->n_args, &next));
	s->at_step[0].u.i = next.u.i;
	return NULL;
}

static const struct ex_set ints = {int_open, int_next, NULL};
static const struct ex_set numerics = {numeric_open, numeric_next, NULL};
static const struct ex_set times = {time_open, time_next, NULL};

#define NAME "generate_series"
static const struct ex_func funcs[] = {
    FN_SET(1066, NAME, &ints, EX_INT4, EX_INT4, EX_INT4, EX_INT4),
    FN_SET(1067, NAME, &ints, EX_INT4, EX_INT4, EX_INT4),
    FN_SET(1068, NAME, &ints, EX_INT8, EX_INT8, EX_INT8, EX_INT8),
    FN_SET(1069, NAME, &ints, EX_INT8, EX_INT8, EX_INT8),
    FN_SET(
	3259, NAME, &numerics, EX_NUMERIC, EX_NUMERIC, EX_NUMERIC, EX_NUMERIC),
    FN_SET(3260, NAME, &numerics, EX_NUMERIC, EX_NUMERIC, EX_NUMERIC),
    FN_SET(938, NAME, &times, EX_TIMESTAMP, EX_TIMESTAMP, EX_TIMESTAMP,
	EX_INTERVAL),
    {FN_HEAD(939, NAME, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ,
	 EX_INTERVAL),
	.set = &times, .strict = true, .volatility = EX_STABLE},
    FN_SET(6274, NAME, &times, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ,
	EX_INTERVAL, EX_TEXT),
};
EX_FUNCS(ex_funcs_series);
