/* to_date and to_timestamp: the fields that a pattern extracts from a text. */
#ifndef EXPR_DATETIME_TOTIME_H
#define EXPR_DATETIME_TOTIME_H

#include "expr/datetime/tochar_int.h"
#include "expr/datetime/zone_abbrev.h"

enum dt_calendar { DT_CALENDAR_ANY, DT_CALENDAR_GREGORIAN, DT_CALENDAR_ISO };

/* A field that is zero counts as absent. */
struct dt_scanned {
	enum dt_calendar calendar;
	int64_t century, year, month, day, yearday, julian;
	int64_t week, week_of_month;
	int64_t weekday; /* 1 is Sunday */
	int64_t hour, min, sec, ms, us, seconds_of_day;
	int64_t pm, bc;
	int64_t zone_sign, zone_hour, zone_min;
	const struct dt_abbrev *zone;
	int year_digits; /* of the pattern */
	int precision;   /* FF1 .. FF6 */
	bool clock12;
};

struct err *dt_scan(const struct ex_ctx *ctx, struct str text,
    struct str pattern, struct dt_scanned *out);

#endif
