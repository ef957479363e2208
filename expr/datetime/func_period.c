/* Functions over periods of time: OVERLAPS, date_bin and the sleeps. */
#include "expr/datetime/datetime_int.h"
#include "expr/datetime/infinity.h"

#define FN_PG_SLEEP 2626

/* ---- OVERLAPS ---- */

/* If only one end is known, it is the start. */
struct period {
	struct val start, end;
};

/* `ends` holds a point in time and either another one or a length. */
static struct err *
period_of(const struct ex_ctx *ctx, const struct val *ends, struct period *p)
{
	struct val x = ends[0], y = ends[1];
	const struct ex_func *plus;

	if (y.type == EX_INTERVAL) {
		TRY(ex_find_op(ctx->arena, STR("+"), x.type, y.type, &plus));
		y = val_null(x.type);
		if (!x.null && !ends[1].null)
			TRY(plus->fn(ctx, ends, 2, &y));
	}
	if (x.null || (!y.null && ex_cmp(x, y) > 0))
		*p = (struct period){y, x};
	else
		*p = (struct period){x, y};
	return NULL;
}

BODY(overlaps)
{
	struct period p[2];
	int order;

	UNUSED(n);
	TRY(period_of(ctx, args, &p[0]));
	TRY(period_of(ctx, args + 2, &p[1]));
	if (p[0].start.null || p[1].start.null)
		return NULL;
	order = ex_cmp(p[0].start, p[1].start);
	if (order) {
		const struct period *first = &p[order > 0];

		if (!first->end.null &&
		    ex_cmp(p[order < 0].start, first->end) < 0) {
			ex_set_bool(out, true);
			return NULL;
		}
	}
	if (!p[0].end.null && !p[1].end.null)
		ex_set_bool(out, order == 0);
	return NULL;
}

/* ---- date_bin ---- */

static struct err *
out_of_range(const struct ex_ctx *ctx, const char *what)
{
	return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
	    "%s out of range", what);
}

BODY(date_bin)
{
	__int128 span = dt_interval_span(args[0].u.iv);
	int64_t us = args[1].u.i, origin = args[2].u.i, since, into;

	UNUSED(n);
	ex_set_int(out, us);
	if (!dt_ts_finite(us))
		return NULL;
	if (!dt_ts_finite(origin))
		return out_of_range(ctx, "origin");
	if (dt_infinite(args[0].u.iv))
		return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "timestamps cannot be binned into infinite intervals");
	if (args[0].u.iv.months)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "timestamps cannot be binned into intervals containing "
		    "months or years");
	if (span > INT64_MAX || span < INT64_MIN)
		return out_of_range(ctx, "interval");
	if (span <= 0)
		return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "stride must be greater than zero");
	if (__builtin_sub_overflow(us, origin, &since))
		return out_of_range(ctx, "interval");
	into = since % (int64_t)span;
	if (into < 0)
		into += (int64_t)span;
	if (__builtin_sub_overflow(us, into, &out->u.i))
		return out_of_range(ctx, "timestamp");
	return ex_ts_check(ctx, out->u.i);
}

/* ---- the wall clock ---- */

static struct err *
wall_clock(const struct ex_ctx *ctx, int64_t *us)
{
	*us = 0;
	if (!ctx->env || !ctx->env->clock_us)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the current time cannot be read in this context");
	*us = ctx->env->clock_us(ctx->env->arg);
	return NULL;
}

/* pg_sleep_for(interval), pg_sleep_until(timestamptz) */
BODY(sleep_period)
{
	double us;
	int64_t now;
	struct val seconds;

	UNUSED(n);
	TRY(wall_clock(ctx, &now));
	us = args[0].type == EX_INTERVAL
		 ? (double)dt_interval_span(args[0].u.iv)
		 : (double)args[0].u.i - (double)now;
	seconds = val_double(EX_FLOAT8, us / 1e6);
	return ex_func(FN_PG_SLEEP)->fn(ctx, &seconds, 1, out);
}

BODY(timeofday)
{
	struct dt_zone z = ex_zone(ctx);
	char abbrev[DT_ABBREV_SIZE];
	struct dt_tm t;
	int64_t now;

	UNUSED(args);
	UNUSED(n);
	TRY(wall_clock(ctx, &now));
	t = dt_split(dt_to_local(&z, now));
	dt_zone_abbrev(&z, now, abbrev);
	ex_set_str(out, str_c(arena_printf(ctx->arena,
			    "%.3s %.3s %02d %02d:%02d:%02d.%06d %d %s",
			    dt_day_name[dt_weekday(
				dt_days(t.ymd.year, t.ymd.month, t.ymd.day))],
			    dt_month_name[t.ymd.month - 1], t.ymd.day, t.hour,
			    t.min, t.sec, t.us, (int)t.ymd.year, abbrev)));
	return NULL;
}

#define T  EX_TIME
#define TS EX_TIMESTAMP
#define TZ EX_TIMESTAMPTZ
#define IV EX_INTERVAL
#define OVERLAPS(id, vol, ...)                                                 \
	FN_NULLS(id, "overlaps", overlaps, vol, EX_BOOL, __VA_ARGS__)

static const struct ex_func funcs[] = {
    OVERLAPS(1271, EX_IMMUTABLE, EX_TIMETZ, EX_TIMETZ, EX_TIMETZ, EX_TIMETZ),
    OVERLAPS(1304, EX_IMMUTABLE, TZ, TZ, TZ, TZ),
    OVERLAPS(1305, EX_STABLE, TZ, IV, TZ, IV),
    OVERLAPS(1306, EX_STABLE, TZ, TZ, TZ, IV),
    OVERLAPS(1307, EX_STABLE, TZ, IV, TZ, TZ),
    OVERLAPS(1308, EX_IMMUTABLE, T, T, T, T),
    OVERLAPS(1309, EX_IMMUTABLE, T, IV, T, IV),
    OVERLAPS(1310, EX_IMMUTABLE, T, T, T, IV),
    OVERLAPS(1311, EX_IMMUTABLE, T, IV, T, T),
    OVERLAPS(2041, EX_IMMUTABLE, TS, TS, TS, TS),
    OVERLAPS(2042, EX_IMMUTABLE, TS, IV, TS, IV),
    OVERLAPS(2043, EX_IMMUTABLE, TS, TS, TS, IV),
    OVERLAPS(2044, EX_IMMUTABLE, TS, IV, TS, TS),
    FN(6177, "date_bin", date_bin, TS, IV, TS, TS),
    FN(6178, "date_bin", date_bin, TZ, IV, TZ, TZ),
    FN_VOLATILE(3935, "pg_sleep_for", sleep_period, EX_VOID, IV),
    FN_VOLATILE(3936, "pg_sleep_until", sleep_period, EX_VOID, TZ),
    FN_VOLATILE_IS(EX_NO_EFFECT, 274, "timeofday", timeofday, EX_TEXT),
};
EX_FUNCS(ex_funcs_period);
