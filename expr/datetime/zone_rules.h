/* The rules of one time zone: a list of transitions from a TZif file
 * (RFC 8536) and a POSIX TZ rule for the time after them.  Times are seconds
 * since 1970-01-01 UTC; offsets are seconds east of UTC. */
#ifndef EXPR_DATETIME_ZONE_RULES_H
#define EXPR_DATETIME_ZONE_RULES_H

#include "expr/datetime/datetime.h"

/* The local time that is in effect between two transitions. */
struct dt_period {
	int32_t offset;
	bool dst;
	char abbrev[DT_ABBREV_SIZE];
};

/* The day and local time at which daylight-saving time starts or ends. */
struct dt_change {
	enum {
		DT_CHANGE_JULIAN,  /* Jn: 1..365, February 29 is not counted */
		DT_CHANGE_YEARDAY, /* n: 0..365 */
		DT_CHANGE_WEEKDAY  /* Mm.w.d */
	} kind;
	int month, week, day;
	int32_t time;
};

struct dt_posix {
	struct dt_period standard, daylight;
	bool has_daylight;
	struct dt_change start, end;
};

struct dt_rules {
	uint32_t n_times, n_periods;
	const int64_t *times;     /* ascending */
	const uint8_t *period_of; /* per transition: an index into periods */
	const struct dt_period *periods;
	bool has_posix;
	struct dt_posix posix;
};

/* Parses "CET-1CEST,M3.5.0,M10.5.0/3".  Returns false on anything else. */
bool dt_posix_parse(struct str text, struct dt_posix *out);
const struct dt_period *dt_posix_at(const struct dt_posix *p, int64_t t);

/* Parses a TZif file of any version.  Safe on any bytes; returns false if they
 * are malformed or count leap seconds. */
bool dt_rules_parse(struct arena *a, struct str bytes, struct dt_rules *out);
const struct dt_period *dt_rules_at(const struct dt_rules *r, int64_t t);
/* The latest period with this abbreviation that began at or before t, else the
 * first one after t, else NULL. */
const struct dt_period *dt_rules_named(
    const struct dt_rules *r, const char *abbrev, int64_t t);
/* Whether the zone has had the same offset at all times. */
bool dt_rules_fixed(const struct dt_rules *r);

#endif
