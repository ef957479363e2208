/* Time zones by name: tzdata zones, POSIX rules, abbreviations and fixed
 * offsets.  Each thread caches the zones that it used most recently. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock_zone.h"
#include "expr/datetime/zone_abbrev.h"
#include "expr/datetime/zone_rules.h"

#define OFFSET_END (168 * 3600)

struct dt_iana {
	struct arena *arena; /* owns this struct */
	struct str name;     /* canonical spelling */
	struct dt_rules rules;
};

/* Most recently used first. */
static _Thread_local struct dt_iana *cache[DT_ZONE_CACHE];
static _Thread_local size_t n_cached;

void
dt_zones_fini(void)
{
	while (n_cached)
		arena_free(cache[--n_cached]->arena);
}

/* ---- names ---- */

static bool
read_zone(struct dt_iana *z, struct str name)
{
	struct arena *scratch = arena_new(z->arena, "time zone file");
	struct clock_zone file;
	bool found = clock_zone_read(scratch, name, &file) &&
		     dt_rules_parse(z->arena, file.bytes, &z->rules);
	char *upper;

	if (found)
		z->name = arena_str(z->arena, file.name);
	arena_free(scratch);
	if (found)
		return true;
	upper = arena_cstr(z->arena, name);
	for (size_t i = 0; i < name.len; i++)
		upper[i] = (char)toupper((unsigned char)upper[i]);
	z->name = str_of(upper, name.len);
	z->rules = (struct dt_rules){.has_posix = true};
	/* UTC and GMT work without tzdata. */
	if (str_eq(z->name, STR("UTC")) || str_eq(z->name, STR("GMT"))) {
		memcpy(z->rules.posix.standard.abbrev, upper, name.len);
		return true;
	}
	return upper[0] != ':' && dt_posix_parse(z->name, &z->rules.posix);
}

static struct dt_iana *
to_front(struct dt_iana *z, size_t from)
{
	for (; from > 0; from--)
		cache[from] = cache[from - 1];
	cache[0] = z;
	return z;
}

static struct dt_iana *
load(struct str name)
{
	struct dt_iana *z;
	struct arena *a;

	for (size_t i = 0; i < n_cached; i++)
		if (str_ieq(name, cache[i]->name))
			return to_front(cache[i], i);
	if (!name.len || name.len > CLOCK_ZONE_NAME_MAX)
		return NULL;
	a = arena_new(NULL, "time zone");
	z = NEW(a, struct dt_iana);
	z->arena = a;
	if (!read_zone(z, name)) {
		arena_free(a);
		return NULL;
	}
	if (n_cached == DT_ZONE_CACHE)
		arena_free(cache[--n_cached]->arena);
	return to_front(z, n_cached++);
}

const struct dt_abbrev *
dt_abbrev_find(struct str name)
{
	size_t lo = 0, hi = dt_abbrevs_n;
	char low[8];

	if (!name.len || name.len >= sizeof(low))
		return NULL;
	for (size_t i = 0; i < name.len; i++)
		low[i] = (char)tolower((unsigned char)name.p[i]);
	while (lo < hi) {
		size_t mid = (lo + hi) / 2;
		int r =
		    str_cmp(str_of(low, name.len), str_c(dt_abbrevs[mid].name));

		if (!r)
			return &dt_abbrevs[mid];
		if (r < 0)
			hi = mid;
		else
			lo = mid + 1;
	}
	return NULL;
}

struct dt_zone
dt_zone_fixed(int32_t seconds_east)
{
	return (struct dt_zone){.offset = seconds_east};
}

struct dt_zone
dt_zone_of_abbrev(const struct dt_abbrev *ab)
{
	struct dt_zone z = dt_zone_fixed(ab->minutes * 60);

	if (ab->zone)
		z.iana = load(str_c(ab->zone));
	for (size_t i = 0; ab->name[i]; i++)
		z.abbrev[i] = (char)toupper((unsigned char)ab->name[i]);
	return z;
}

bool
dt_zone_named(struct str name, struct dt_zone *out)
{
	*out = (struct dt_zone){.iana = load(name)};
	return out->iana != NULL;
}

struct err *
dt_zone_find(struct arena *a, struct str name, struct dt_zone *out)
{
	const struct dt_abbrev *ab = dt_abbrev_find(name);

	if (ab) {
		*out = dt_zone_of_abbrev(ab);
		return NULL;
	}
	if (dt_zone_named(name, out))
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "time zone \"%.*s\" not recognized", STR_FMT(name));
}

/* ---- the TimeZone setting ---- */

static struct err *
bad_setting(struct arena *a, const char *text)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid value for parameter \"TimeZone\": \"%s\"", text);
}

/* Writes an offset as a POSIX zone: "<+05:30>-05:30". */
static struct err *
offset_setting(struct arena *a, const char *text, double east, const char **out)
{
	const char *clock;
	int32_t s;

	if (!(east > -OFFSET_END && east < OFFSET_END))
		return err_detail(bad_setting(a, text),
		    "UTC timezone offset is out of range.");
	s = abs((int32_t)east);
	clock = arena_printf(a, "%02d", s / 3600);
	if (s % 3600)
		clock = arena_printf(a, "%s:%02d", clock, s / 60 % 60);
	if (s % 60)
		clock = arena_printf(a, "%s:%02d", clock, s % 60);
	*out = arena_printf(a, "<%c%s>%c%s", east <= -1 ? '-' : '+', clock,
	    east <= -1 ? '+' : '-', clock);
	return NULL;
}

/* INTERVAL '...' */
static struct err *
interval_setting(struct arena *a, const char *text, const char **out)
{
	const char *p = text + strlen("interval"), *end;
	struct val v;
	int64_t seconds;

	while (isspace((unsigned char)*p))
		p++;
	end = *p == '\'' ? strchr(p + 1, '\'') : NULL;
	if (!end || end[1])
		return bad_setting(a, text);
	TRY(ex_in(a, &ex_env_default, EX_INTERVAL, -1,
	    str_of(p + 1, (size_t)(end - p - 1)), &v));
	if (v.u.iv.months || v.u.iv.days)
		return err_detail(bad_setting(a, text),
		    "Cannot specify %s in time zone interval.",
		    v.u.iv.months ? "months" : "days");
	seconds = v.u.iv.us / DT_SEC;
	return offset_setting(a, text, (double)seconds, out);
}

struct err *
dt_zone_setting(struct arena *a, const char *text, const char **out)
{
	struct str name = str_c(text);
	const struct dt_iana *z;
	char *end;
	double hours = strtod(text, &end);

	*out = NULL;
	if (name.len >= 8 && str_ieq(str_of(text, 8), STR("interval")))
		return interval_setting(a, text, out);
	if (end != text && !*end)
		return offset_setting(a, text, hours * 3600, out);
	z = load(name);
	if (!z)
		return bad_setting(a, text);
	*out = arena_cstr(a, z->name);
	return NULL;
}

struct dt_zone
dt_zone_env(const struct ex_env *env)
{
	struct dt_zone z = {.abbrev = "UTC"};

	if (env->timezone && strcmp(env->timezone, "UTC") != 0)
		(void)dt_zone_named(str_c(env->timezone), &z);
	return z;
}

/* ---- offsets ---- */

static int64_t
unix_seconds(int64_t utc_us)
{
	return utc_us / DT_SEC - (utc_us % DT_SEC < 0) +
	       DT_UNIX_DAYS * INT64_C(86400);
}

static const struct dt_period *
period_at(const struct dt_zone *z, int64_t utc_us)
{
	const struct dt_rules *rules = &z->iana->rules;
	int64_t t = unix_seconds(utc_us);
	const struct dt_period *p =
	    z->abbrev[0] ? dt_rules_named(rules, z->abbrev, t) : NULL;

	return p ? p : dt_rules_at(rules, t);
}

int32_t
dt_zone_offset(const struct dt_zone *z, int64_t utc_us, bool *dst)
{
	const struct dt_period *p = z->iana ? period_at(z, utc_us) : NULL;

	if (dst)
		*dst = p && p->dst;
	return p ? p->offset : z->offset;
}

bool
dt_zone_is_fixed(const struct dt_zone *z)
{
	return !z->iana || dt_rules_fixed(&z->iana->rules);
}

/* Sums that stay in range: what is beyond is refused by the range checks of
 * callers. */
static int64_t
shift(int64_t us, int64_t by)
{
	int64_t r;

	if (__builtin_add_overflow(us, by, &r))
		return by < 0 ? INT64_MIN + 1 : INT64_MAX - 1;
	return r;
}

int64_t
dt_to_local(const struct dt_zone *z, int64_t utc_us)
{
	return shift(utc_us, dt_zone_offset(z, utc_us, NULL) * DT_SEC);
}

static int32_t
offset_of_local(const struct dt_rules *rules, int64_t local_us)
{
	int64_t t = unix_seconds(local_us);
	int32_t before = dt_rules_at(rules, t - 86400)->offset;
	int32_t after = dt_rules_at(rules, t + 86400)->offset;

	/* In an overlap both readings are right and the later offset holds; in
	 * a gap neither is, and the earlier one holds. */
	if (before == after || dt_rules_at(rules, t - after)->offset == after)
		return after;
	return before;
}

int32_t
dt_zone_local_offset(const struct dt_zone *z, int64_t local_us)
{
	const struct dt_period *p = NULL;
	int32_t offset;

	if (!z->iana)
		return z->offset;
	offset = offset_of_local(&z->iana->rules, local_us);
	if (z->abbrev[0])
		p = dt_rules_named(&z->iana->rules, z->abbrev,
		    unix_seconds(local_us) - offset);
	return p ? p->offset : offset;
}

int64_t
dt_to_utc(const struct dt_zone *z, int64_t local_us)
{
	return shift(local_us, -dt_zone_local_offset(z, local_us) * DT_SEC);
}

/* ---- abbreviations ---- */

static void
numeric_abbrev(int32_t offset, char *out)
{
	int32_t m = abs(offset);

	if (m % 3600 == 0)
		snprintf(out, 16, "%c%02d", offset < 0 ? '-' : '+', m / 3600);
	else
		snprintf(out, 16, "%c%02d%02d", offset < 0 ? '-' : '+',
		    m / 3600, m / 60 % 60);
}

void
dt_zone_abbrev(const struct dt_zone *z, int64_t utc_us, char *out)
{
	if (z->abbrev[0])
		snprintf(out, DT_ABBREV_SIZE, "%s", z->abbrev);
	else if (z->iana)
		memcpy(out, period_at(z, utc_us)->abbrev, DT_ABBREV_SIZE);
	else
		numeric_abbrev(z->offset, out);
}
