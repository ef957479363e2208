#include "gateway/cron/zone.h"

#include "gateway/system/caller.h"

static int32_t
offset_ev(void *zone, uint64_t us)
{
	return dt_zone_offset(zone, gw_timestamp_of(us), NULL);
}

uint64_t
gw_cron_next(const struct cron *c, const char *zone, uint64_t us)
{
	struct dt_zone z = dt_zone_env(&(struct ex_env){.timezone = zone});

	return cron_next_in(c, us, offset_ev, &z);
}
