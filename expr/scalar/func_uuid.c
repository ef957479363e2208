/* UUIDs that hold a time (RFC 9562). */
#include "expr/datetime/datetime.h"
#include "expr/func_define.h"

#define FN_CLOCK_TIMESTAMP  2649
#define FN_TIMESTAMPTZ_PLUS 1189
#define FN_GEN_RANDOM_UUID  3432

#define UNIX_US (DT_UNIX_DAYS * DT_DAY)
/* Version 1 counts tenths of microseconds from 1582-10-15. */
#define GREGORIAN_US (152384 * DT_DAY)
/* Version 7 has 48 bits of milliseconds since 1970, and here 12 bits of their
 * fraction. */
#define TICKS_PER_MS 4096
#define TICKS_END    (INT64_C(1) << 60)
#define HOLD_TICKS   (10000 * TICKS_PER_MS)

static int64_t
ticks_of(int64_t us)
{
	return us / 1000 * TICKS_PER_MS + us % 1000 * TICKS_PER_MS / 1000;
}

/* A session stays on one thread, so its values ascend. A clock that was set far
 * back is followed, or a wrong time would stay for as long as the process. */
static int64_t
ascending(int64_t ticks)
{
	static _Thread_local int64_t last;

	last = ticks <= last && last - ticks < HOLD_TICKS ? last + 1 : ticks;
	return last;
}

/* Moves the time by an interval, and keeps the fraction of its millisecond. */
static struct err *
shift(const struct ex_ctx *ctx, struct val by, int64_t *ticks)
{
	int64_t us = *ticks / TICKS_PER_MS * 1000 - UNIX_US;
	struct val args[2] = {val_int(EX_TIMESTAMPTZ, us), by};
	struct val sum = val_null(EX_TIMESTAMPTZ);

	TRY(ex_func(FN_TIMESTAMPTZ_PLUS)->fn(ctx, args, 2, &sum));
	if (sum.u.i < -UNIX_US || sum.u.i / 1000 >= TICKS_END / TICKS_PER_MS)
		*ticks = -1;
	else
		*ticks = ticks_of(sum.u.i + UNIX_US) + *ticks % TICKS_PER_MS;
	return NULL;
}

BODY(uuidv7)
{
	struct val now = val_null(EX_TIMESTAMPTZ);
	int64_t ticks;
	struct buf b;

	TRY(ex_func(FN_CLOCK_TIMESTAMP)->fn(ctx, NULL, 0, &now));
	TRY(ex_func(FN_GEN_RANDOM_UUID)->fn(ctx, NULL, 0, out));
	ticks = ascending(ticks_of(now.u.i + UNIX_US));
	if (n)
		TRY(shift(ctx, args[0], &ticks));
	if (ticks < 0 || ticks >= TICKS_END)
		return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "timestamp out of range for UUID version 7");
	buf_init(&b, ctx->arena);
	buf_be64(&b, (uint64_t)(ticks / TICKS_PER_MS) << 16 | 0x7000 |
			 (uint64_t)(ticks % TICKS_PER_MS));
	buf_str(&b, str_skip(out->u.s, 8));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* Returns -1 for another variant than that of the RFC. */
static int
version_of(struct str uuid)
{
	return (uint8_t)uuid.p[8] >> 6 == 2 ? (uint8_t)uuid.p[6] >> 4 : -1;
}

BODY(extract_version)
{
	UNUSED(ctx);
	UNUSED(n);
	if (version_of(args[0].u.s) >= 0)
		ex_set_int(out, version_of(args[0].u.s));
	return NULL;
}

BODY(extract_timestamp)
{
	struct cur c = cur_of(args[0].u.s);
	uint64_t head = cur_be64(&c);
	uint64_t tenths =
	    (head & 0xfff) << 48 | (head >> 16 & 0xffff) << 32 | head >> 32;

	UNUSED(ctx);
	UNUSED(n);
	if (version_of(args[0].u.s) == 1)
		ex_set_int(out, (int64_t)(tenths / 10) - GREGORIAN_US);
	else if (version_of(args[0].u.s) == 7)
		ex_set_int(out, (int64_t)(head >> 16) * 1000 - UNIX_US);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE_IS(EX_NO_EFFECT, 6429, "uuidv7", uuidv7, EX_UUID),
    {FN_HEAD(6430, "uuidv7", EX_UUID, EX_INTERVAL), .fn = uuidv7,
	.strict = true, .volatility = EX_VOLATILE, .properties = EX_NO_EFFECT,
	FN_NAMES("shift")},
    FN_IS(EX_INFALLIBLE, 6342, "uuid_extract_timestamp", extract_timestamp,
	EX_TIMESTAMPTZ, EX_UUID),
    FN_IS(EX_INFALLIBLE, 6343, "uuid_extract_version", extract_version, EX_INT2,
	EX_UUID),
};
EX_FUNCS(ex_funcs_uuid);
