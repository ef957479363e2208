/* Schedules in the notation of cron, in UTC. */
#ifndef BASE_CRON_H
#define BASE_CRON_H

#include "base/err.h"

enum {
	CRON_MINUTE,
	CRON_HOUR,
	CRON_DAY,
	CRON_MONTH,
	CRON_WEEKDAY,
	CRON_FIELDS
};

struct cron {
	uint64_t every_s;             /* 0: the fields apply */
	uint64_t fields[CRON_FIELDS]; /* a bit for each value; Sunday is 0 */
	bool either_day; /* the day of the month or the weekday suffices */
};

/* Parses five fields, a name such as "@daily", or "@every 90min". 22023: the
 * text is malformed, or no day matches it. */
struct err *cron_parse(struct arena *a, const char *text, struct cron *out);
/* Returns the first time of the schedule after `us`. Both are Unix
 * microseconds. "@every" gives the multiples of its period. */
uint64_t cron_next(const struct cron *c, uint64_t us);

#endif
