/* time with time zone: a time of day and a fixed offset.  A value holds the
 * local time in u.iv.us and the seconds east of UTC in u.iv.days.
 *
 *   row  varint microseconds, zigzag varint seconds east
 *   key  int128: the time in UTC (not wrapped), then OFFSET_END - seconds east
 */
#include "expr/datetime/datetime_int.h"
#include "expr/datetime/datetime_text.h"
#include "expr/scalar/ordering.h"
#include "expr/type_impl.h"

#define OFFSET_END      (170 * 3600) /* beyond every offset of a zone */
#define WIRE_OFFSET_END (16 * 3600)

static struct val
timetz_of(int64_t us, int32_t east)
{
	return (struct val){.type = EX_TIMETZ, .u.iv = {us, east, 0}};
}

/* `us` modulo one day. */
static struct val
wrapped(int64_t us, int32_t east)
{
	int64_t in_day;

	(void)dt_floor_days(us, &in_day);
	return timetz_of(in_day, east);
}

static int64_t
utc_of(struct val v)
{
	return v.u.iv.us - v.u.iv.days * DT_SEC;
}

/* ---- the type ---- */

static struct err *
timetz_typmod(struct arena *a, struct val v, int32_t typmod, bool is_explicit,
    struct val *out)
{
	UNUSED(a);
	UNUSED(is_explicit);
	*out = timetz_of(dt_round(v.u.iv.us, typmod), v.u.iv.days);
	return NULL;
}

static struct err *
timetz_typmod_in(struct arena *a, const int32_t *args, size_t n, int32_t *out)
{
	if (n == 1 && args[0] < 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "TIME(%d) WITH TIME ZONE precision must not be negative",
		    args[0]);
	return ex_typmod_in(a, &ex_type_def_time, args, n, out);
}

static char *
timetz_typmod_out(struct arena *a, int32_t typmod)
{
	return arena_printf(a, "time(%d) with time zone", typmod);
}

static struct err *
timetz_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct dt_parsed p;
	int64_t us;

	TRY(dt_parse(a, env, text, DT_T_TIMETZ, &p));
	us = p.tm.hour * DT_HOUR + p.tm.min * DT_MIN + p.tm.sec * DT_SEC +
	     p.tm.us;
	*out = timetz_of(dt_round(us, typmod),
	    dt_zone_local_offset(&p.zone, dt_join(&p.tm)));
	return NULL;
}

static void
timetz_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	dt_put_time(b, v.u.iv.us);
	dt_put_offset(b, v.u.iv.days);
}

static struct err *
timetz_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	int64_t us = (int64_t)cur_be64(&c);
	int32_t west = (int32_t)cur_be32(&c);

	TRY(ex_recv_end(a, &c));
	if (us < 0 || us > DT_DAY)
		return ERR(
		    a, ERRCODE_DATETIME_FIELD_OVERFLOW, "time out of range");
	if (west <= -WIRE_OFFSET_END || west >= WIRE_OFFSET_END)
		return ERR(a, ERRCODE_INVALID_TIME_ZONE_DISPLACEMENT_VALUE,
		    "time zone displacement out of range");
	*out = timetz_of(dt_round(us, typmod), -west);
	return NULL;
}

static void
timetz_send(struct buf *b, struct val v)
{
	buf_be64(b, (uint64_t)v.u.iv.us);
	buf_be32(b, (uint32_t)-v.u.iv.days);
}

/* Two values are equal only if their offsets are. */
static int
timetz_cmp(struct val x, struct val y)
{
	if (utc_of(x) != utc_of(y))
		return utc_of(x) < utc_of(y) ? -1 : 1;
	return (x.u.iv.days < y.u.iv.days) - (x.u.iv.days > y.u.iv.days);
}

static bool
accept_stored(uint64_t us, int64_t east, struct val *v)
{
	if (us > (uint64_t)DT_DAY || east <= -OFFSET_END || east >= OFFSET_END)
		return false;
	v->u.iv = timetz_of((int64_t)us, (int32_t)east).u.iv;
	return true;
}

static void
timetz_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	cl_key_int128(
	    b, tag, o, utc_of(v), (uint64_t)(OFFSET_END - v.u.iv.days));
}

static bool
timetz_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	int64_t utc, east;
	uint64_t west;

	UNUSED(a);
	if (!cl_key_read_int128(c, o, &utc, &west) || west > INT32_MAX)
		return false;
	east = (int64_t)OFFSET_END - (int64_t)west;
	return accept_stored(
	    (uint64_t)utc + (uint64_t)(east * DT_SEC), east, v);
}

static void
timetz_row_enc(struct buf *b, struct val v)
{
	buf_varint(b, (uint64_t)v.u.iv.us);
	buf_varint(b, ex_zigzag(v.u.iv.days));
}

static bool
timetz_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct cur c = cur_of(bytes);
	uint64_t us = cur_varint(&c);
	int64_t east = ex_unzigzag(cur_varint(&c));

	UNUSED(a);
	return cur_done(&c) && accept_stored(us, east, v);
}

static const struct ex_type timetz_type = {
    .oid = EX_TIMETZ,
    .name = "timetz",
    .sql_name = "time with time zone",
    .len = 12,
    .category = 'D',
    .array = 1270,
    .tag = CL_TAG_TIMETZ,
    .by_value = true,
    .in = timetz_in,
    .out = timetz_out,
    .recv = timetz_recv,
    .send = timetz_send,
    .cmp = timetz_cmp,
    .apply_typmod = timetz_typmod,
    .typmod_in = timetz_typmod_in,
    .typmod_out = timetz_typmod_out,
    .key_enc = timetz_key_enc,
    .key_dec = timetz_key_dec,
    .key_exact = true,
    .row_enc = timetz_row_enc,
    .row_dec = timetz_row_dec,
};

/* ---- functions ---- */

/* The arguments are a timetz and an interval, in either order. */
BODY(plus_interval)
{
	bool swapped = args[0].type == EX_INTERVAL;
	struct ex_interval time = args[swapped].u.iv;

	UNUSED(n);
	TRY(ex_time_step_check(ctx, args[!swapped].u.iv, false));
	*out = wrapped(time.us + args[!swapped].u.iv.us % DT_DAY, time.days);
	return NULL;
}

BODY(minus_interval)
{
	UNUSED(n);
	TRY(ex_time_step_check(ctx, args[1].u.iv, true));
	*out = wrapped(
	    args[0].u.iv.us - args[1].u.iv.us % DT_DAY, args[0].u.iv.days);
	return NULL;
}

/* The arguments are a date and a timetz, in either order. */
BODY(on_date)
{
	bool swapped = args[0].type == EX_TIMETZ;
	int64_t us;

	UNUSED(n);
	TRY(dt_date_to_ts(ctx->arena, (int32_t)args[swapped].u.i, &us));
	if (dt_ts_finite(us)) {
		us += utc_of(args[!swapped]);
		if (!dt_ts_ok(us))
			return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
			    "date out of range for timestamp");
	}
	ex_set_int(out, us);
	return NULL;
}

static int64_t
now_of(const struct ex_ctx *ctx)
{
	return ex_env_of(ctx)->now_us;
}

BODY(of_timestamptz)
{
	struct dt_zone z = ex_zone(ctx);
	int64_t us = args[0].u.i;

	UNUSED(n);
	if (dt_ts_finite(us))
		*out =
		    wrapped(dt_to_local(&z, us), dt_zone_offset(&z, us, NULL));
	return NULL;
}

/* The offset is that of the session's zone at this time today. */
BODY(of_time)
{
	struct dt_zone z = ex_zone(ctx);
	int64_t in_day;
	int64_t today = dt_floor_days(dt_to_local(&z, now_of(ctx)), &in_day);

	UNUSED(n);
	*out = timetz_of(args[0].u.i,
	    dt_zone_local_offset(&z, today * DT_DAY + args[0].u.i));
	return NULL;
}

BODY(to_time)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, args[0].u.iv.us);
	return NULL;
}

BODY(at_zone)
{
	struct dt_zone z;
	int32_t east;

	if (n > 1)
		TRY(ex_zone_of(ctx, args[0], &z));
	else
		z = ex_zone(ctx);
	east = dt_zone_offset(&z, now_of(ctx), NULL);
	*out = wrapped(utc_of(args[n - 1]) + east * DT_SEC, east);
	return NULL;
}

#define TZ EX_TIMETZ
#define IV EX_INTERVAL

static const struct ex_func funcs[] = {
    ORDER_FUNCS("timetz_", TZ, 1352, 1353, 1354, 1355, 1357, 1356),
    FN_ROBUST(1749, "timetz_pl_interval", plus_interval, TZ, TZ, IV),
    FN_ROBUST(2547, "interval_pl_timetz", plus_interval, TZ, IV, TZ),
    FN_ROBUST(1750, "timetz_mi_interval", minus_interval, TZ, TZ, IV),
    FN_ROBUST(1297, "datetimetz_pl", on_date, EX_TIMESTAMPTZ, EX_DATE, TZ),
    FN_ROBUST(1298, "timetzdate_pl", on_date, EX_TIMESTAMPTZ, TZ, EX_DATE),
    FN(1359, "timestamptz", on_date, EX_TIMESTAMPTZ, EX_DATE, TZ),
    FN_STABLE_IS(EX_ROBUST, 1388, "timetz", of_timestamptz, TZ, EX_TIMESTAMPTZ),
    FN_STABLE_IS(EX_ROBUST, 2047, "timetz", of_time, TZ, EX_TIME),
    FN(2046, "time", to_time, EX_TIME, TZ),
    FN_STABLE_IS(EX_CHECKS_FIRST, 2037, "timezone", at_zone, TZ, EX_TEXT, TZ),
    FN_STABLE(6336, "timezone", at_zone, TZ, TZ),
    FN_IS(EX_CHECKS_FIRST, 2038, "timezone", at_zone, TZ, IV, TZ),
};
static const struct ex_op ops[] = {
    ORDER_OPS(TZ, 1352, 1353, 1354, 1355, 1357, 1356),
    {"+", TZ, IV, 1749},
    {"+", IV, TZ, 2547},
    {"-", TZ, IV, 1750},
    {"+", EX_DATE, TZ, 1297},
    {"+", TZ, EX_DATE, 1298},
};
static const struct ex_cast casts[] = {
    {EX_TIMESTAMPTZ, TZ, EX_ASSIGNMENT, 1388},
    {EX_TIME, TZ, EX_IMPLICIT, 2047},
    {TZ, EX_TIME, EX_ASSIGNMENT, 2046},
};
static const struct ex_type *const types[] = {&timetz_type};
EX_AREA(ex_funcs_timetz, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
