/* Functions for time series: time_bucket, times in milliseconds, and the ids of
 * series. */
#include "expr/datetime/func_bucket.h"

#include "expr/agg/agg_series.h"
#include "expr/datetime/datetime.h"
#include "expr/datetime/infinity.h"
#include "expr/func_define.h"

/* 2000-01-03, so that weeks begin on Monday. */
#define FIRST_MONDAY (2 * DT_DAY)

static struct err *
out_of_range(struct arena *a, const char *what)
{
	return ERR(a, ERRCODE_DATETIME_FIELD_OVERFLOW, "%s out of range", what);
}

static struct err *
bad_width(struct arena *a, const char *why)
{
	return ERR(
	    a, ERRCODE_INVALID_PARAMETER_VALUE, "width of time_bucket %s", why);
}

/* The remainder of a division that rounds down; `width` is positive. */
static int64_t
floor_mod(int64_t x, int64_t width)
{
	int64_t rest = x % width;

	return rest < 0 ? rest + width : rest;
}

static int64_t
month_number(int64_t us)
{
	struct dt_ymd d = dt_split(us).ymd;

	return d.year * 12 + d.month - 1;
}

/* Only the year and month of the origin count. */
static struct err *
month_bucket(struct arena *a, struct ex_interval width, int64_t us,
    int64_t origin, int64_t *out)
{
	int64_t month = month_number(us), in_year, days;

	if (width.days || width.us)
		return bad_width(a, "cannot mix months with days or times");
	if (width.months < 0)
		return bad_width(a, "must be greater than zero");
	month -= floor_mod(month - month_number(origin), width.months);
	in_year = floor_mod(month, 12);
	days = dt_days((month - in_year) / 12, (int)in_year + 1, 1);
	if (!dt_date_ok(days))
		return out_of_range(a, "timestamp");
	*out = days * DT_DAY;
	return NULL;
}

BODY(time_bucket)
{
	struct ex_interval iv = args[0].u.iv;
	int64_t us = args[1].u.i, width, since;
	int64_t origin = n > 2 ? args[2].u.i : FIRST_MONDAY;

	ex_set_int(out, us);
	if (!dt_ts_finite(us))
		return NULL;
	if (!dt_ts_finite(origin))
		return out_of_range(ctx->arena, "origin");
	if (dt_infinite(iv))
		return bad_width(ctx->arena, "must be finite");
	if (iv.months)
		return month_bucket(ctx->arena, iv, us, origin, &out->u.i);
	if (__builtin_mul_overflow((int64_t)iv.days, DT_DAY, &width) ||
	    __builtin_add_overflow(width, iv.us, &width) ||
	    __builtin_sub_overflow(us, origin, &since))
		return out_of_range(ctx->arena, "interval");
	if (width <= 0)
		return bad_width(ctx->arena, "must be greater than zero");
	if (__builtin_sub_overflow(us, floor_mod(since, width), &out->u.i) ||
	    !dt_ts_ok(out->u.i))
		return out_of_range(ctx->arena, "timestamp");
	return NULL;
}

struct err *
ex_time_of_unix_ms(struct arena *a, int64_t ms, int64_t *us)
{
	if (__builtin_sub_overflow(ms, DT_UNIX_DAYS * (DT_DAY / 1000), us) ||
	    __builtin_mul_overflow(*us, 1000, us) || !dt_ts_ok(*us))
		return ERR(a, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "timestamp out of range: %lld milliseconds since 1970",
		    (long long)ms);
	return NULL;
}

BODY(of_unix_ms)
{
	UNUSED(n);
	out->null = false;
	return ex_time_of_unix_ms(ctx->arena, args[0].u.i, &out->u.i);
}

BODY(series_id)
{
	struct buf b;

	buf_init(&b, ctx->arena);
	for (uint32_t i = 0; i < n; i++) {
		if (!ex_type(args[i].type)->key_enc)
			return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
			    "a value of type %s cannot identify a series",
			    ex_type_format(ctx->arena, args[i].type, -1));
		ex_key_put(&b, CL_TAG_NONE, CL_KEY_ASC, args[i]);
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

#define TS EX_TIMESTAMP
#define TZ EX_TIMESTAMPTZ
#define IV EX_INTERVAL

static const struct ex_func funcs[] = {
    FN(1720001, "time_bucket", time_bucket, TZ, IV, TZ),
    FN(1720002, "time_bucket", time_bucket, TS, IV, TS),
    FN(1720003, "time_bucket", time_bucket, TZ, IV, TZ, TZ),
    FN(1720004, "time_bucket", time_bucket, TS, IV, TS, TS),
    FN(EX_FN_TIMESTAMPTZ_OF_MS, "skaidb.timestamptz_of_ms", of_unix_ms, TZ,
	EX_INT8),
    FN(EX_FN_TIMESTAMP_OF_MS, "skaidb.timestamp_of_ms", of_unix_ms, TS,
	EX_INT8),
    FN_VARIADIC(EX_FN_SERIES_ID, "skaidb.series_id", series_id, EX_IMMUTABLE,
	EX_BYTEA, EX_ANY),
};
EX_FUNCS(ex_funcs_bucket);
