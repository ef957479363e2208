/* The built-in functions that the script of pg_cron calls. */
#include "gateway/cron/zone.h"
#include "gateway/session/nested.h"
#include "gateway/system/caller.h"

/* The first and the last day of the supported years, 1971 and 9999. */
#define FIRST_US (UINT64_C(365) * DT_DAY)
#define LAST_US  (UINT64_C(2932896) * DT_DAY)

BODY(next_time)
{
	const int64_t after = args[1].u.i;
	const char *zone;
	struct cron times;
	uint64_t us;

	UNUSED(n);
	TRY(cron_parse_job(
	    ctx->arena, arena_cstr(ctx->arena, args[0].u.s), &times));
	TRY(dt_zone_setting(
	    ctx->arena, arena_cstr(ctx->arena, args[2].u.s), &zone));
	if (after < gw_timestamp_of(FIRST_US) ||
	    after > gw_timestamp_of(LAST_US))
		return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "a schedule covers only the years from 1971 to 9999");
	us = gw_cron_next(&times, zone, (uint64_t)(after - gw_timestamp_of(0)));
	if (us != UINT64_MAX)
		ex_set_int(out, gw_timestamp_of(us));
	return NULL;
}

/* In a SECURITY DEFINER routine, current_user is the owner. */
BODY(calling_role)
{
	const struct gw_activation *routine;
	struct gw_session *s;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	routine = gw_nested_routine(s);
	ex_set_int(out, routine ? routine->caller : gw_session_info(s).role);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(2180001, "skaidb.cron_next", next_time, EX_TIMESTAMPTZ, EX_TEXT,
	EX_TIMESTAMPTZ, EX_TEXT),
    FN_VOLATILE(2180002, "skaidb.calling_role", calling_role, EX_OID),
};
GW_FUNCTIONS(cron);
