#include "base/cron.h"

#include <time.h>

#define SECOND      UINT64_C(1000000)
#define DAY_MINUTES 1440u
#define DAY_US      (86400 * SECOND)
#define EVERY_MAX_S (366u * 86400u)
/* February 29 falls on each weekday at least once in 40 years. */
#define SEARCH_DAYS (41u * 366u)
#define BLANKS      " \t"

static const struct field {
	const char *title;
	uint64_t min, max;
	const char *names; /* three letters each, from `min` on */
} fields[CRON_FIELDS] = {
    {"minute", 0, 59, ""},
    {"hour", 0, 23, ""},
    {"day of the month", 1, 31, ""},
    {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    {"day of the week", 0, 7, "sunmontuewedthufrisat"},
};

static const char *const aliases[][2] = {
    {"@hourly", "0 * * * *"},
    {"@daily", "0 0 * * *"},
    {"@midnight", "0 0 * * *"},
    {"@weekly", "0 0 * * 0"},
    {"@monthly", "0 0 1 * *"},
    {"@yearly", "0 0 1 1 *"},
    {"@annually", "0 0 1 1 *"},
};

static bool
parse_value(const struct field *f, const char *text, uint64_t *out)
{
	for (size_t i = 0; f->names[3 * i]; i++)
		if (str_ieq(str_c(text), str_of(f->names + 3 * i, 3))) {
			*out = f->min + i;
			return true;
		}
	return str_u64(str_c(text), out) && *out >= f->min && *out <= f->max;
}

/* An item is an asterisk, a value or a range, with an optional step. A
 * `lenient` one may be an empty range, or have a step beyond its range. */
static bool
parse_item(const struct field *f, char *item, bool lenient, uint64_t *bits)
{
	char *last = strsep(&item, "/"), *first = strsep(&last, "-");
	uint64_t from = f->min, to = f->max, step = 1;

	if (f == &fields[CRON_DAY] && !item && !last && !strcmp(first, "$")) {
		*bits |= 1;
		return true;
	}
	if (item && (!str_u64(str_c(item), &step) || !step ||
			step > (lenient ? INT32_MAX : f->max + 1)))
		return false;
	if (last || strcmp(first, "*") != 0) {
		if (!parse_value(f, first, &from) ||
		    (last && !parse_value(f, last, &to)))
			return false;
		if (!last && !item)
			to = from;
	}
	if (f == &fields[CRON_WEEKDAY] && from && !to)
		to = 7;
	for (uint64_t v = from; v <= to; v += step)
		*bits |= UINT64_C(1) << v;
	return lenient || from <= to;
}

static bool
has_date(const struct cron *c)
{
	static const uint8_t days[] = {
	    0, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
	const uint64_t weekdays = c->fields[CRON_WEEKDAY];

	for (int month = 1; month <= 12; month++) {
		const uint64_t dates =
		    c->fields[CRON_DAY] & ((UINT64_C(2) << days[month]) - 1);

		if (c->fields[CRON_MONTH] >> month & 1 &&
		    (c->either_day ? dates || weekdays : dates && weekdays))
			return true;
	}
	return false;
}

/* Returns what is wrong, or NULL. */
static const char *
parse_fields(struct arena *a, char *text, bool lenient, struct cron *c)
{
	char *rest, *word = strtok_r(text, BLANKS, &rest);
	int i;

	c->either_day = c->fixed_time = true;
	for (i = 0; word && i < CRON_FIELDS; i++) {
		if (*word == '*' && (i == CRON_DAY || i == CRON_WEEKDAY))
			c->either_day = false;
		if (*word == '*' && (i == CRON_MINUTE || i == CRON_HOUR))
			c->fixed_time = false;
		while (word)
			if (!parse_item(&fields[i], strsep(&word, ","), lenient,
				&c->fields[i]))
				return arena_printf(
				    a, "the %s is not valid", fields[i].title);
		word = strtok_r(NULL, BLANKS, &rest);
	}
	if ((word && !lenient) || i < CRON_FIELDS)
		return "it must have five fields";
	c->fields[CRON_WEEKDAY] |= c->fields[CRON_WEEKDAY] >> 7;
	return !lenient && !has_date(c) ? "no day matches it" : NULL;
}

static const char *
parse_period(const char *text, struct cron *c)
{
	static const struct {
		const char *name;
		uint32_t seconds;
	} units[] = {{"s", 1}, {"min", 60}, {"h", 3600}, {"d", 86400}};
	size_t digits = strspn(text, "0123456789");
	uint64_t n;

	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		if (strcmp(text + digits, units[i].name) == 0 &&
		    str_u64(str_of(text, digits), &n) &&
		    n <= EVERY_MAX_S / units[i].seconds)
			c->every_s = n * units[i].seconds;
	return c->every_s
		   ? NULL
		   : "the period must be from 1s to 366d, in s, min, h or d";
}

/* Returns the fields that a name stands for, or else `text`. */
static const char *
without_alias(struct str name, const char *text)
{
	for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
		if (str_eq(name, str_c(aliases[i][0])))
			return aliases[i][1];
	return text;
}

struct err *
cron_parse(struct arena *a, const char *text, struct cron *out)
{
	const struct str every = STR("@every ");
	const char *fault;

	*out = (struct cron){0};
	text = without_alias(str_c(text), text);
	fault = str_has_prefix(str_c(text), every)
		    ? parse_period(text + every.len, out)
		    : parse_fields(a, arena_strdup(a, text), false, out);
	if (!fault)
		return NULL;
	return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid schedule \"%s\": %s", text, fault),
	    "Examples are \"30 2 * * mon-fri\", \"@daily\" and \"@every 6h\".");
}

/* Returns the seconds of a period, or 0. */
static uint64_t
seconds_of(struct arena *a, const char *text)
{
	const size_t digits = strspn(text, "0123456789");
	char *rest,
	    *unit = strtok_r(arena_strdup(a, text + digits), BLANKS, &rest);
	uint64_t n;

	if (!unit || strtok_r(NULL, BLANKS, &rest) ||
	    !(str_ieq(str_c(unit), STR("second")) ||
		str_ieq(str_c(unit), STR("seconds"))))
		return 0;
	return str_u64(str_of(text, digits), &n) && n < 60 ? n : 0;
}

struct err *
cron_parse_job(struct arena *a, const char *text, struct cron *out)
{
	const char *start = text + strspn(text, BLANKS), *fault;
	const struct str name = str_of(start, strcspn(start, BLANKS));

	if (str_eq(name, STR("@reboot")) || str_eq(name, STR("@restart")))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "schedule \"%.*s\" is not supported, because a cluster has "
		    "no single start",
		    STR_FMT(name));
	*out = (struct cron){.every_s = seconds_of(a, start)};
	if (out->every_s)
		return NULL;
	fault =
	    strlen(text) > CRON_JOB_TEXT_MAX
		? "it is too long"
		: parse_fields(a, arena_strdup(a, without_alias(name, start)),
		      true, out);
	if (!fault)
		return NULL;
	return err_hint(err_detail(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				       "invalid schedule: %s", text),
			    "As a schedule of cron, %s.", fault),
	    "Examples are \"30 2 * * mon-fri\", \"@daily\" and \"10 "
	    "seconds\".");
}

static bool
has(const struct cron *c, int field, int value)
{
	return c->fields[field] >> value & 1;
}

static bool
has_day(const struct cron *c, uint64_t day)
{
	time_t seconds = (time_t)(day * DAY_MINUTES * 60);
	struct tm t = {0}, next = {0};
	int matches;

	(void)gmtime_r(&seconds, &t);
	if (has(c, CRON_DAY, 0))
		(void)gmtime_r(&(time_t){seconds + DAY_MINUTES * 60}, &next);
	matches = (has(c, CRON_DAY, t.tm_mday) || next.tm_mday == 1) +
		  has(c, CRON_WEEKDAY, t.tm_wday);
	return has(c, CRON_MONTH, t.tm_mon + 1) &&
	       matches >= (c->either_day ? 1 : 2);
}

uint64_t
cron_next(const struct cron *c, uint64_t us)
{
	uint64_t first = us / SECOND / 60 + 1, day = first / DAY_MINUTES;
	unsigned minute = (unsigned)(first % DAY_MINUTES);

	if (c->every_s)
		return (us / SECOND / c->every_s + 1) * c->every_s * SECOND;
	if (!c->fields[CRON_MINUTE] || !c->fields[CRON_HOUR] || !has_date(c))
		return UINT64_MAX;
	for (unsigned n = 0; n < SEARCH_DAYS; n++, day++, minute = 0) {
		if (!has_day(c, day))
			continue;
		for (; minute < DAY_MINUTES; minute++)
			if (has(c, CRON_HOUR, (int)minute / 60) &&
			    has(c, CRON_MINUTE, (int)minute % 60))
				return (day * DAY_MINUTES + minute) * 60 *
				       SECOND;
	}
	return UINT64_MAX;
}

static uint64_t
shifted(uint64_t us, int32_t seconds)
{
	return us + (uint64_t)((int64_t)seconds * (int64_t)SECOND);
}

/* A local time stands for up to two moments: by the offset of the day before,
 * and by that of the day after. */
uint64_t
cron_next_in(const struct cron *c, uint64_t us,
    int32_t (*offset)(void *zone, uint64_t us), void *zone)
{
	int32_t before = offset(zone, us - DAY_US),
		after = offset(zone, us + DAY_US);
	uint64_t local = shifted(us, before < after ? before : after);
	uint64_t best = UINT64_MAX;

	if (c->every_s)
		return cron_next(c, us);
	while ((local = cron_next(c, local)) != UINT64_MAX) {
		uint64_t first, second;
		bool has_first, has_second;

		before = offset(zone, local - DAY_US);
		after = offset(zone, local + DAY_US);
		first = shifted(local, -before);
		second = shifted(local, -after);
		if (first >= best && second >= best)
			break;
		has_first = offset(zone, first) == before;
		has_second = offset(zone, second) == after;
		if (c->fixed_time) {
			has_first |= !has_second;
			has_second &= !has_first;
		}
		if (has_first && first > us && first < best)
			best = first;
		if (has_second && second > us && second < best)
			best = second;
	}
	return best;
}
