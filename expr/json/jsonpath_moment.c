/* The datetime methods of SQL/JSON paths. Unlike to_timestamp() they follow
 * the standard: separators must match, and the text must fit the template. */
#include <stdlib.h>

#include "base/ascii.h"
#include "expr/datetime/zone_abbrev.h"
#include "expr/input.h"
#include "expr/json/jsonpath.h"
#include "expr/scalar/reg.h"

enum field {
	YEAR,
	MONTH,
	MONTH_NAME,
	DAY,
	HOUR12,
	MERIDIEM,
	HOUR,
	MINUTE,
	SECOND,
	FRACTION,
	ZONE_HOUR,
	ZONE_MINUTE,
	ZONE_OFFSET,
	ZONE_NAME,
	FIELDS
};

/* A longer keyword comes before its prefixes. */
static const struct keyword {
	const char *name;
	enum field field;
	size_t width;
} keywords[] = {{"YYYY", YEAR, 4}, {"YYY", YEAR, 3}, {"YY", YEAR, 2},
    {"Y", YEAR, 1}, {"MONTH", MONTH_NAME, 9}, {"MON", MONTH_NAME, 3},
    {"MM", MONTH, 2}, {"DD", DAY, 2}, {"HH24", HOUR, 2}, {"HH12", HOUR12, 2},
    {"HH", HOUR12, 2}, {"AM", MERIDIEM, 2}, {"PM", MERIDIEM, 2},
    {"MI", MINUTE, 2}, {"SS", SECOND, 2}, {"MS", FRACTION, 3},
    {"US", FRACTION, 6}, {"FF1", FRACTION, 1}, {"FF2", FRACTION, 2},
    {"FF3", FRACTION, 3}, {"FF4", FRACTION, 4}, {"FF5", FRACTION, 5},
    {"FF6", FRACTION, 6}, {"TZH", ZONE_HOUR, 2}, {"TZM", ZONE_MINUTE, 2},
    {"TZ", ZONE_NAME, 2}, {"OF", ZONE_OFFSET, 2}};

#define SEPARATORS "-./,':; "

struct reader {
	struct arena *arena;
	struct str text, template; /* what is left of them */
	int64_t value[FIELDS];
	unsigned seen; /* bits by enum field */
	bool west;
	const struct dt_abbrev *zone;
};

#define BAD(r, ...)                                                            \
	ERR((r)->arena, ERRCODE_INVALID_DATETIME_FORMAT, __VA_ARGS__)

static bool
eat(struct str *s, struct str prefix)
{
	if (s->len < prefix.len || !str_ieq(str_of(s->p, prefix.len), prefix))
		return false;
	*s = str_skip(*s, prefix.len);
	return true;
}

static bool
is_digit(struct str s, size_t i)
{
	return i < s.len && ascii_is_digit(s.p[i]);
}

static struct err *
bad_value(struct reader *r, const struct keyword *k)
{
	size_t len = r->text.len < k->width ? r->text.len : k->width;

	while (len < r->text.len && ((uint8_t)r->text.p[len] & 0xc0) == 0x80)
		len++;
	return BAD(r, "invalid value \"%.*s\" for \"%s\"", (int)len, r->text.p,
	    k->name);
}

static struct err *
read_word(struct reader *r, const struct keyword *k)
{
	int64_t *v = &r->value[k->field];

	if (k->field == MERIDIEM) {
		*v = eat(&r->text, STR("pm")) ? 12 : 0;
		return *v || eat(&r->text, STR("am")) ? NULL : bad_value(r, k);
	}
	for (int m = 0; m < 12; m++) {
		struct str name = str_c(dt_month_name[m]);

		r->value[MONTH] = m + 1;
		if (eat(&r->text, k->width == 3 ? str_of(name.p, 3) : name))
			return NULL;
	}
	return bad_value(r, k);
}

/* A field takes all the digits if a separator follows it, else its width. */
static struct err *
read_number(struct reader *r, const struct keyword *k)
{
	bool fixed = r->template.len && r->template.p[0] != '"' &&
		     !strchr(SEPARATORS, r->template.p[0]);
	int64_t v = 0;
	size_t n = 0;

	while (eat(&r->text, STR(" ")))
		;
	if (k->field == ZONE_HOUR && !eat(&r->text, STR("+")))
		r->west = eat(&r->text, STR("-"));
	for (; is_digit(r->text, n) && (!fixed || n < k->width); n++) {
		v = v * 10 + (r->text.p[n] - '0');
		if (v > INT32_MAX)
			return ERR(r->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
			    "value for \"%s\" in source string is out of range",
			    k->name);
	}
	if (!n || (fixed && n < k->width))
		return bad_value(r, k);
	r->text = str_skip(r->text, n);
	for (size_t i = n; k->field == FRACTION && i < 6; i++)
		v *= 10;
	/* A short year is the one nearest to 2020. */
	if (k->field == YEAR && k->width < 4 && n < 4 && v < 1000)
		v += v < 70 ? 2000 : v < 100 ? 1900 : v < 520 ? 2000 : 1000;
	r->value[k->field] = v;
	return NULL;
}

/* Reads hours with optional minutes, or for TZ also an abbreviation. */
static struct err *
read_zone(struct reader *r, const struct keyword *k)
{
	if (k->field == ZONE_NAME && (r->zone = dt_abbrev_take(&r->text)))
		return NULL;
	TRY(read_number(r, &(struct keyword){k->name, ZONE_HOUR, 2}));
	return eat(&r->text, STR(":"))
		   ? read_number(r, &(struct keyword){k->name, ZONE_MINUTE, 2})
		   : NULL;
}

bool ex_jsonpath_names_zone(struct str template)
{
	while (template.len) {
		if (eat(&template, STR("TZH")) || eat(&template, STR("TZM")))
			continue;
		if (eat(&template, STR("TZ")) || eat(&template, STR("OF")))
			return true;
		template = str_skip(template, 1);
	}
	return false;
}

static struct err *
read_literal(struct reader *r, const char *what)
{
	char c = r->template.p[0];

	if (!r->text.len)
		return BAD(r, "input string is too short for datetime format");
	if (r->text.p[0] != c)
		return BAD(r, "unmatched format %s \"%c\"", what,
		    (uint8_t)c < 0x80 ? c : '?');
	r->text = str_skip(r->text, 1);
	r->template = str_skip(r->template, 1);
	return NULL;
}

static struct err *
read_piece(struct reader *r)
{
	char c = r->template.p[0];

	if (eat(&r->template, STR("\""))) {
		while (r->template.len && !eat(&r->template, STR("\"")))
			TRY(read_literal(r, "character"));
		return NULL;
	}
	if (strchr(SEPARATORS, c))
		return read_literal(r, "separator");
	for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++) {
		const struct keyword *k = &keywords[i];

		/* DDD, the day of the year, is not DD followed by D. */
		if (str_has_prefix(r->template, STR("DDD")) ||
		    str_has_prefix(r->template, STR("ddd")) ||
		    !eat(&r->template, str_c(k->name)))
			continue;
		if (!r->text.len)
			return BAD(
			    r, "input string is too short for datetime format");
		r->seen |= 1u << k->field;
		if (k->field >= ZONE_OFFSET)
			return read_zone(r, k);
		return k->field == MONTH_NAME || k->field == MERIDIEM
			   ? read_word(r, k)
			   : read_number(r, k);
	}
	if (strchr("BCDFIJOQRSWbcdfijoqrsw", c))
		return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "datetime template \"%.*s\" is not supported in jsonpath",
		    STR_FMT(r->template));
	return BAD(r, "invalid datetime format separator: \"%c\"",
	    (uint8_t)c < 0x80 ? c : '?');
}

static struct err *
assemble(struct reader *r, struct str text, struct jp_moment *m)
{
	int64_t *v = r->value;
	bool clock12 = r->seen >> HOUR12 & 1;

	m->has_date = r->seen & ((1u << HOUR12) - 1);
	m->has_time = r->seen & ((1u << ZONE_HOUR) - (1u << HOUR12));
	m->has_zone = r->seen >> ZONE_HOUR;
	if (!m->has_time && (m->has_zone || !m->has_date))
		return BAD(r, "datetime format is %s",
		    m->has_date ? "zoned but not timed"
				: "not dated and not timed");
	if (clock12 && (v[HOUR12] < 1 || v[HOUR12] > 12))
		return BAD(r, "hour \"%d\" is invalid for the 12-hour clock",
		    (int)v[HOUR12]);
	if (clock12)
		v[HOUR] = v[HOUR12] % 12 + v[MERIDIEM];
	v[MONTH] += !v[MONTH];
	v[DAY] += !v[DAY];
	if (v[MONTH] > 12 || v[DAY] > dt_month_days(v[YEAR], (int)v[MONTH]) ||
	    v[HOUR] > 23 || v[MINUTE] > 59 || v[SECOND] > 59 ||
	    v[FRACTION] >= DT_SEC || v[ZONE_HOUR] > 15 || v[ZONE_MINUTE] > 59 ||
	    v[YEAR] > (m->has_time ? 294275 : 5874897))
		return ERR(r->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "date/time field value out of range: \"%.*s\"",
		    STR_FMT(text));
	m->days =
	    m->has_date ? dt_days(v[YEAR], (int)v[MONTH], (int)v[DAY]) : 0;
	m->us = v[HOUR] * DT_HOUR + v[MINUTE] * DT_MIN + v[SECOND] * DT_SEC +
		v[FRACTION];
	m->offset = (int32_t)(v[ZONE_HOUR] * 3600 + v[ZONE_MINUTE] * 60) *
		    (r->west ? -1 : 1);
	if (r->zone) {
		struct dt_zone zone = dt_zone_of_abbrev(r->zone);

		m->offset =
		    dt_zone_local_offset(&zone, m->days * DT_DAY + m->us);
	}
	return NULL;
}

static struct err *
read_moment(
    struct arena *a, struct str text, struct str template, struct jp_moment *m)
{
	struct reader r = {.arena = a, .text = text, .template = template};

	while (r.template.len)
		TRY(read_piece(&r));
	while (eat(&r.text, STR(" ")))
		;
	if (r.text.len)
		return BAD(&r, "trailing characters remain in input string "
			       "after datetime format");
	return assemble(&r, text, m);
}

static struct err *
unrecognized(struct arena *a, enum jp_kind method, struct str text)
{
	struct err *e =
	    ERR(a, ERRCODE_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
		"%s format is not recognized: \"%.*s\"",
		ex_jsonpath_name(method), STR_FMT(text));

	return method != JP_DATETIME
		   ? e
		   : err_hint(e, "Use a datetime template argument to specify "
				 "the input data format.");
}

/* Picks the template by the punctuation of the text. With `named`, the zone may
 * be an abbreviation. */
static struct err *
read_iso(struct arena *a, enum jp_kind method, bool named, struct str text,
    struct jp_moment *m)
{
	const char *const zones[] = {"", "TZH", named ? "TZ" : "TZH:TZM"};
	const char *colon = text.len ? memchr(text.p, ':', text.len) : NULL;
	size_t head = colon ? (size_t)(colon - text.p) : 0;
	const char *date = !colon                      ? "YYYY-MM-DD"
			   : memchr(text.p, 'T', head) ? "YYYY-MM-DD\"T\""
			   : memchr(text.p, '-', head) ? "YYYY-MM-DD "
						       : "";
	const char *time = !colon                          ? ""
			   : memchr(text.p, '.', text.len) ? "HH24:MI:SS.US"
							   : "HH24:MI:SS";

	/* The empty quotes let the seconds have any number of digits. */
	for (size_t i = 0; i < (colon ? 3 : 1); i++)
		if (!read_moment(a, text,
			str_c(arena_printf(
			    a, "%s%s\"\"%s", date, time, zones[i])),
			m))
			return NULL;
	return unrecognized(a, method, text);
}

static void
put_moment(struct buf *b, const struct jp_moment *m)
{
	struct dt_ymd d = dt_ymd(m->days);
	int minutes = (m->offset < 0 ? -m->offset : m->offset) / 60;

	if (m->has_date)
		buf_printf(b, "%04d-%02d-%02d%s",
		    (int)(d.year > 0 ? d.year : 1 - d.year), d.month, d.day,
		    m->has_time ? "T" : "");
	if (m->has_time)
		ex_out(b, &ex_env_default, val_int(EX_TIME, m->us));
	if (m->has_zone)
		buf_printf(b, "%c%02d:%02d", m->offset < 0 ? '-' : '+',
		    minutes / 60, minutes % 60);
	if (m->offset % 60)
		buf_printf(b, ":%02d", abs(m->offset % 60));
	if (d.year <= 0)
		buf_str(b, STR(" BC"));
}

static struct jp_item
item_of(struct arena *a, const struct jp_moment *m)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, '"');
	put_moment(&b, m);
	buf_u8(&b, '"');
	return (struct jp_item){buf_view(&b), m};
}

struct err *
ex_jsonpath_moment(
    struct arena *a, struct str text, struct str template, struct jp_item *out)
{
	struct jp_moment *m = NEW(a, struct jp_moment);

	TRY(template.p ? read_moment(a, text, template, m)
		       : read_iso(a, JP_DATETIME, false, text, m));
	*out = item_of(a, m);
	return NULL;
}

const char *
ex_jsonpath_moment_type(const struct jp_moment *m)
{
	if (!m->has_time)
		return "date";
	if (m->has_date)
		return m->has_zone ? "timestamp with time zone"
				   : "timestamp without time zone";
	return m->has_zone ? "time with time zone" : "time without time zone";
}

/* The offset of a moment without one in the session's time zone. */
static int32_t
assumed_offset(const struct ex_env *env, const struct jp_moment *m)
{
	struct dt_zone zone = dt_zone_env(env);
	int64_t unused,
	    days = m->has_date ? m->days
			       : dt_floor_days(
				     dt_to_local(&zone, env->now_us), &unused);

	return days < DT_TS_END / DT_DAY - 1
		   ? dt_zone_local_offset(&zone, days * DT_DAY + m->us)
		   : 0;
}

static const char *
short_type(const struct jp_moment *m)
{
	if (!m->has_time)
		return "date";
	if (m->has_date)
		return m->has_zone ? "timestamptz" : "timestamp";
	return m->has_zone ? "timetz" : "time";
}

static struct err *
needs_zone(
    struct arena *a, const struct jp_moment *from, const struct jp_moment *to)
{
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot convert value from %s to %s without time "
			    "zone usage",
			    short_type(from), short_type(to)),
	    "Use *_tz() function for time zone support.");
}

static void
set_local(struct jp_moment *m, int64_t us)
{
	m->days = dt_floor_days(us, &m->us);
}

/* Gives `to`, whose kind is set, the value of `from`. */
static struct err *
convert(struct arena *a, const struct ex_env *env, struct jp_moment from,
    struct jp_moment *to)
{
	bool localized =
	    from.has_zone && from.has_date && !(to->has_zone && to->has_date);

	if (!env && (localized || from.has_zone != to->has_zone))
		return needs_zone(a, &from, to);
	if (to->has_time && from.days >= DT_TS_END / DT_DAY - 1)
		return ERR(a, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "date out of range for timestamp");
	if (localized) {
		struct dt_zone zone = dt_zone_env(env);
		int64_t utc =
		    from.days * DT_DAY + from.us - from.offset * DT_SEC;

		from.offset = dt_zone_offset(&zone, utc, NULL);
		set_local(&from, utc + from.offset * DT_SEC);
	} else if (to->has_zone && !from.has_zone) {
		from.offset = assumed_offset(env, &from);
	}
	to->days = to->has_date ? from.days : 0;
	to->us = to->has_time ? from.us : 0;
	to->offset = to->has_zone ? from.offset : 0;
	return NULL;
}

static struct err *
round_seconds(
    struct arena *a, const struct jp_node *method, struct jp_moment *m)
{
	uint64_t digits;

	if (!str_u64(method->left->text, &digits) || digits > INT32_MAX)
		return ERR(a,
		    ERRCODE_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
		    "time precision of jsonpath item method .%s() is out of "
		    "range for type integer",
		    ex_jsonpath_name(method->kind));
	if (digits < 6 && m->has_date)
		set_local(m, dt_round(m->days * DT_DAY + m->us, (int)digits));
	else if (digits < 6)
		m->us = dt_round(m->us, (int)digits);
	return NULL;
}

struct err *
ex_jsonpath_moment_as(struct arena *a, const struct ex_env *env,
    const struct jp_node *method, struct str text, struct jp_item *out)
{
	struct jp_moment from = {0}, *m = NEW(a, struct jp_moment);
	enum jp_kind k = method->kind;

	TRY(read_iso(a, k, true, text, &from));
	if (k == JP_DATETIME) {
		*m = from;
		*out = item_of(a, m);
		return NULL;
	}
	m->has_date = k != JP_TIME && k != JP_TIME_TZ;
	m->has_time = k != JP_DATE;
	m->has_zone = k == JP_TIME_TZ || k == JP_TIMESTAMP_TZ;
	if ((m->has_date ? !from.has_date : !from.has_time) ||
	    (k == JP_TIME_TZ && from.has_date && !from.has_zone))
		return unrecognized(a, k, text);
	TRY(convert(a, env, from, m));
	if (method->left)
		TRY(round_seconds(a, method, m));
	*out = item_of(a, m);
	return NULL;
}

void
ex_jsonpath_warn_of_precision(
    struct arena *a, const struct ex_env *env, const struct jp_node *method)
{
	enum jp_kind k = method->kind;
	uint32_t type = k == JP_TIME        ? EX_TIME
			: k == JP_TIME_TZ   ? EX_TIMETZ
			: k == JP_TIMESTAMP ? EX_TIMESTAMP
					    : EX_TIMESTAMPTZ;
	uint64_t digits;
	struct err *w;

	if (k != JP_DATETIME && method->left && env && env->names &&
	    env->names->notice && str_u64(method->left->text, &digits) &&
	    (w = ex_precision_warning(a, type, (int32_t)digits)))
		env->names->notice(env->arg, w);
}

struct err *
ex_jsonpath_moment_cmp(struct arena *a, const struct ex_env *env,
    const struct jp_moment *pair[2], int *out)
{
	__int128 utc[2];
	int32_t offset[2];

	for (int i = 0; i < 2; i++) {
		const struct jp_moment *m = pair[i];
		bool converted = !m->has_zone && pair[!i]->has_zone;

		if (converted && !env)
			return needs_zone(a, m, pair[!i]);
		offset[i] = converted ? assumed_offset(env, m) : m->offset;
		utc[i] =
		    (__int128)m->days * DT_DAY + m->us - offset[i] * DT_SEC;
	}
	*out = (utc[0] > utc[1]) - (utc[0] < utc[1]);
	/* Times of day are equal only in the same zone. */
	if (!*out && !pair[0]->has_date)
		*out = (offset[0] < offset[1]) - (offset[0] > offset[1]);
	return NULL;
}
