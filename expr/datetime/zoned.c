#include "expr/datetime/zoned.h"

#include "base/clock_zone.h"
#include "cluster/level.h"
#include "expr/datetime/datetime_int.h"
#include "expr/datetime/zone_abbrev.h"

/* A node that lacks the zone answers 0A000, which leaves the call to the
 * gateway. */
__attribute__((noinline)) static struct err *
call_in_other_zone(uint32_t id, const struct ex_ctx *ctx,
    const struct val *args, uint32_t n, struct val *out)
{
	struct ex_env env = ctx->env ? *ctx->env : ex_env_default;
	struct str zone = args[n - 1].u.s;
	char name[CLOCK_ZONE_NAME_MAX + 1];
	struct ex_ctx inner = *ctx;
	struct dt_zone found;

	if (zone.len >= sizeof name || !dt_zone_named(zone, &found))
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the time zone is not installed on this host");
	memcpy(name, zone.p, zone.len);
	name[zone.len] = '\0';
	env.timezone = name;
	inner.env = &env;
	return ex_func(id)->fn(&inner, args, n - 1, out);
}

static struct err *
call_in_zone(uint32_t id, const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out)
{
	const char *own = ctx->env ? ctx->env->timezone : NULL;

	return str_eq(args[n - 1].u.s, str_c(own ? own : "UTC"))
		   ? ex_func(id)->fn(ctx, args, n - 1, out)
		   : call_in_other_zone(id, ctx, args, n, out);
}

/* The id of the stable function, a name, its result and its arguments. */
#define ZONED(X)                                                               \
	X(1171, date_part, EX_FLOAT8, EX_TEXT, EX_TIMESTAMPTZ)                 \
	X(1174, from_date, EX_TIMESTAMPTZ, EX_DATE)                            \
	X(1178, date, EX_DATE, EX_TIMESTAMPTZ)                                 \
	X(1189, plus, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ, EX_INTERVAL)             \
	X(1190, minus, EX_TIMESTAMPTZ, EX_TIMESTAMPTZ, EX_INTERVAL)            \
	X(1217, date_trunc, EX_TIMESTAMPTZ, EX_TEXT, EX_TIMESTAMPTZ)           \
	X(1770, to_char, EX_TEXT, EX_TIMESTAMPTZ, EX_TEXT)                     \
	X(2019, time, EX_TIME, EX_TIMESTAMPTZ)                                 \
	X(2027, timestamp, EX_TIMESTAMP, EX_TIMESTAMPTZ)                       \
	X(2028, from_timestamp, EX_TIMESTAMPTZ, EX_TIMESTAMP)                  \
	X(6203, extract, EX_NUMERIC, EX_TEXT, EX_TIMESTAMPTZ)

#define DEFINE(id, name, ...)                                                  \
	BODY(name##_in_zone)                                                   \
	{                                                                      \
		return call_in_zone(id, ctx, args, n, out);                    \
	}
ZONED(DEFINE)

#define DECLARE(id, name, ret, ...)                                            \
	FN(CL_ZONED_FUNCTIONS_FROM + (id), "skaidb." #name "_in_zone",         \
	    name##_in_zone, ret, __VA_ARGS__, EX_TEXT),
static const struct ex_func funcs[] = {ZONED(DECLARE)};
EX_FUNCS(ex_funcs_zoned);

const struct ex_func *
ex_zoned_form(const struct ex_func *f)
{
	if (f->volatility != EX_STABLE ||
	    f->id > CL_ZONED_FUNCTIONS_TO - CL_ZONED_FUNCTIONS_FROM ||
	    f != ex_func(f->id))
		return NULL;
	return ex_func(CL_ZONED_FUNCTIONS_FROM + f->id);
}
