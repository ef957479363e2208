/* Schedules in the notation of cron. */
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
	uint64_t every_s; /* 0: the fields apply */
	/* A bit for each value. Sunday is 0, and so is a month's last day. */
	uint64_t fields[CRON_FIELDS];
	bool fixed_time; /* neither minute nor hour begins with an asterisk */
	bool either_day; /* the day of the month or the weekday suffices */
};

/* Parses five fields, a name such as "@daily", or "@every 90min". 22023: the
 * text is malformed, or no day matches it. */
struct err *cron_parse(struct arena *a, const char *text, struct cron *out);
#define CRON_JOB_TEXT_MAX 400u
/* The same in the notation of pg_cron, whose period is "1 second" to "59
 * seconds". It ignores what follows five fields or a name, and accepts a
 * schedule that no time matches. "@reboot" gets 0A000. */
struct err *cron_parse_job(struct arena *a, const char *text, struct cron *out);
/* Returns the first time of the schedule after `us` in UTC, or UINT64_MAX. Both
 * are Unix microseconds. A period gives its multiples. */
uint64_t cron_next(const struct cron *c, uint64_t us);
/* The same in a time zone, whose `offset` returns the seconds east of UTC at a
 * time. If the clocks skip or repeat a fixed time, it counts once, by the
 * offset before the change. `us` must be some days after 1970. */
uint64_t cron_next_in(const struct cron *c, uint64_t us,
    int32_t (*offset)(void *zone, uint64_t us), void *zone);

#endif
