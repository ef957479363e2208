/* POSIX TZ strings: "std offset [dst [offset] [,start,end]]".  Offsets in the
 * text count west of Greenwich. */
#include <ctype.h>

#include "expr/datetime/zone_rules.h"

#define DAY_SECONDS 86400
#define HOURS_MAX   167

static bool
take_number(struct str *s, int min, int max, int *out)
{
	size_t n = 0;

	*out = 0;
	for (; n < s->len && isdigit((unsigned char)s->p[n]); n++) {
		*out = *out * 10 + (s->p[n] - '0');
		if (*out > max)
			return false;
	}
	*s = str_skip(*s, n);
	return n > 0 && *out >= min;
}

/* [+-]hh[:mm[:ss]] */
static bool
take_clock(struct str *s, int32_t *seconds)
{
	bool negative = str_take_char(s, '-');
	int hour, min = 0, sec = 0;

	if (!negative)
		(void)str_take_char(s, '+');
	if (!take_number(s, 0, HOURS_MAX, &hour))
		return false;
	if (str_take_char(s, ':') &&
	    (!take_number(s, 0, 59, &min) ||
		(str_take_char(s, ':') && !take_number(s, 0, 60, &sec))))
		return false;
	*seconds = (hour * 3600 + min * 60 + sec) * (negative ? -1 : 1);
	return true;
}

/* Any text in angle brackets, or text up to the offset.  May be empty. */
static bool
take_abbrev(struct str *s, char *out)
{
	bool quoted = str_take_char(s, '<');
	const char *ends = quoted ? ">" : "0123456789,+-";
	size_t n = 0;

	while (n < s->len && !strchr(ends, s->p[n]))
		n++;
	if (n >= DT_ABBREV_SIZE)
		return false;
	for (size_t i = 0; i < n; i++)
		out[i] = s->p[i];
	out[n] = '\0';
	*s = str_skip(*s, n);
	return !quoted || str_take_char(s, '>');
}

static bool
take_change(struct str *s, struct dt_change *c)
{
	bool ok;

	if (!str_take_char(s, ','))
		return false;
	if (str_take_char(s, 'J')) {
		c->kind = DT_CHANGE_JULIAN;
		ok = take_number(s, 1, 365, &c->day);
	} else if (str_take_char(s, 'M')) {
		c->kind = DT_CHANGE_WEEKDAY;
		ok = take_number(s, 1, 12, &c->month) &&
		     str_take_char(s, '.') && take_number(s, 1, 5, &c->week) &&
		     str_take_char(s, '.') && take_number(s, 0, 6, &c->day);
	} else {
		c->kind = DT_CHANGE_YEARDAY;
		ok = take_number(s, 0, 365, &c->day);
	}
	c->time = 2 * 3600;
	return ok && (!str_take_char(s, '/') || take_clock(s, &c->time));
}

bool
dt_posix_parse(struct str text, struct dt_posix *out)
{
	int32_t west;

	*out = (struct dt_posix){0};
	if (!take_abbrev(&text, out->standard.abbrev) ||
	    !take_clock(&text, &west))
		return false;
	out->standard.offset = -west;
	if (!text.len)
		return true;
	if (!take_abbrev(&text, out->daylight.abbrev) ||
	    !out->daylight.abbrev[0])
		return false;
	west -= 3600;
	if (text.len && text.p[0] != ',' && !take_clock(&text, &west))
		return false;
	out->has_daylight = out->daylight.dst = true;
	out->daylight.offset = -west;
	/* Without a rule, that of the United States applies. */
	if (!text.len)
		text = STR(",M3.2.0,M11.1.0");
	return take_change(&text, &out->start) &&
	       take_change(&text, &out->end) && !text.len;
}

static int64_t
change_day(const struct dt_change *c, int64_t year)
{
	int64_t first;
	int day;

	if (c->kind == DT_CHANGE_YEARDAY)
		return dt_days(year, 1, 1) + c->day;
	if (c->kind == DT_CHANGE_JULIAN)
		return dt_days(year, 1, 1) + c->day - 1 +
		       (c->day >= 60 && dt_leap(year));
	first = dt_days(year, c->month, 1);
	day = (c->day - dt_weekday(first) + 7) % 7 + 7 * (c->week - 1);
	/* Week 5 means the last one. */
	return first + (day < dt_month_days(year, c->month) ? day : day - 7);
}

static int64_t
change_time(const struct dt_change *c, int64_t year, int32_t offset_before)
{
	return (change_day(c, year) + DT_UNIX_DAYS) * DAY_SECONDS + c->time -
	       offset_before;
}

const struct dt_period *
dt_posix_at(const struct dt_posix *p, int64_t t)
{
	int64_t year, latest = INT64_MIN;
	bool dst = false;

	if (!p->has_daylight)
		return &p->standard;
	/* The latest change decides; it may belong to a neighbouring year. */
	year = dt_ymd(t / DAY_SECONDS - DT_UNIX_DAYS).year;
	for (int64_t y = year - 1; y <= year + 1; y++) {
		int64_t start = change_time(&p->start, y, p->standard.offset);
		int64_t end = change_time(&p->end, y, p->daylight.offset);

		if (start <= t && start >= latest) {
			latest = start;
			dst = true;
		}
		if (end <= t && end >= latest) {
			latest = end;
			dst = false;
		}
	}
	return dst ? &p->daylight : &p->standard;
}
