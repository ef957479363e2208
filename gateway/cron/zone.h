/* Schedules in a time zone. */
#ifndef GATEWAY_CRON_ZONE_H
#define GATEWAY_CRON_ZONE_H

#include "base/cron.h"

/* As cron_next_in. `zone` is a canonical value of TimeZone. */
uint64_t gw_cron_next(const struct cron *c, const char *zone, uint64_t us);

#endif
