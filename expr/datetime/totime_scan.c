/* Matching a text against a pattern of to_date or to_timestamp. */
#include <ctype.h>

#include "expr/datetime/datetime.h"
#include "expr/datetime/totime.h"
#include "expr/text/text_int.h"

struct scan {
	struct arena *arena;
	struct dt_scanned *f;
	const struct dch_token *t, *end;
	struct str s; /* what is left of the text */
	bool fixed;   /* FX */
	/* Characters skipped since the last field, minus the separators that
	 * the pattern has had there. */
	int surplus;
	size_t used; /* characters of the last number */
};

static bool
at_space(const struct scan *k)
{
	return k->s.len && isspace((unsigned char)k->s.p[0]);
}

static void
advance(struct scan *k, size_t chars)
{
	k->s = str_skip(k->s, ex_char_offset(k->s, chars));
}

static void
skip_spaces(struct scan *k)
{
	for (; at_space(k); k->surplus++)
		advance(k, 1);
}

static struct err *
invalid_value(const struct scan *k, struct str value)
{
	return ERR(k->arena, ERRCODE_INVALID_DATETIME_FORMAT,
	    "invalid value \"%.*s\" for \"%.*s\"", STR_FMT(value),
	    STR_FMT(k->t->text));
}

static struct err *
store(const struct scan *k, int64_t *field, int64_t v)
{
	if (*field && *field != v)
		return err_detail(
		    ERR(k->arena, ERRCODE_INVALID_DATETIME_FORMAT,
			"conflicting values for \"%.*s\" field in formatting "
			"string",
			STR_FMT(k->t->text)),
		    "This value contradicts a previous setting for the same "
		    "field type.");
	*field = v;
	return NULL;
}

/* ---- numbers ---- */

/* Whether the field may take any number of digits, because no digit follows it
 * in the pattern. */
static bool
ends_open(const struct scan *k)
{
	const struct dch_token *next = k->t + 1;

	if (k->t->fill || k->t->th || next == k->end)
		return true;
	switch (next->kind) {
	case DCH_TEXT:
		return !isdigit((unsigned char)next->text.p[0]);
	case DCH_AD:
	case DCH_AD_DOTS:
	case DCH_AM:
	case DCH_AM_DOTS:
	case DCH_DAY:
	case DCH_DY:
	case DCH_FX:
	case DCH_MON:
	case DCH_MONTH:
	case DCH_OF:
	case DCH_RM:
	case DCH_TZ:
	case DCH_TZH:
		return true;
	default:
		return false;
	}
}

/* The length of the signed integer at the start of s; 0 if there is none.  The
 * value saturates above the range of int4. */
static size_t
leading_integer(struct str s, int64_t *v)
{
	size_t sign = s.len && (s.p[0] == '-' || s.p[0] == '+'), n = sign;

	for (*v = 0; n < s.len && isdigit((unsigned char)s.p[n]); n++)
		if (*v <= UINT32_MAX)
			*v = *v * 10 + (s.p[n] - '0');
	if (sign && s.p[0] == '-')
		*v = -*v;
	return n > sign ? n : 0;
}

static struct err *
too_narrow(struct err *e, size_t width, size_t have, const char *what)
{
	return err_hint(
	    err_detail(e, "Field requires %zu characters, but only %zu %s.",
		width, have, what),
	    "If your source string is not fixed-width, try using the \"FM\" "
	    "modifier.");
}

static struct err *
read_number(struct scan *k, size_t width, int64_t *v)
{
	bool open = ends_open(k);
	struct str window;

	*v = 0;
	while (at_space(k))
		advance(k, 1);
	window = str_of(k->s.p, ex_char_offset(k->s, width));
	if (!open && k->s.len < width)
		return too_narrow(
		    ERR(k->arena, ERRCODE_INVALID_DATETIME_FORMAT,
			"source string too short for \"%.*s\" formatting field",
			STR_FMT(k->t->text)),
		    width, k->s.len, "remain");
	k->used = leading_integer(open ? k->s : window, v);
	if (!k->used)
		return err_detail(
		    invalid_value(k, window), "Value must be an integer.");
	if (!open && k->used < width)
		return too_narrow(invalid_value(k, window), width, k->used,
		    "could be parsed");
	if (*v < INT32_MIN || *v > INT32_MAX)
		return err_detail(
		    ERR(k->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
			"value for \"%.*s\" in source string is out of range",
			STR_FMT(k->t->text)),
		    "Value must be in the range %d to %d.", INT32_MIN,
		    INT32_MAX);
	advance(k, k->used + (k->t->th ? 2 : 0));
	return NULL;
}

static struct err *
number(struct scan *k, size_t width, int64_t *field)
{
	int64_t v;

	TRY(read_number(k, width, &v));
	return store(k, field, v);
}

/* Digits after the point, scaled to `places` of them. */
static struct err *
fraction(struct scan *k, size_t width, size_t places, int64_t *field)
{
	TRY(number(k, width, field));
	for (size_t n = k->used; n < places; n++)
		*field *= 10;
	return NULL;
}

/* A short year is the one nearest to 2020. */
static int64_t
full_year(int64_t y)
{
	if (y < 70 || (y >= 100 && y < 520))
		return y + 2000;
	if (y < 100)
		return y + 1900;
	return y < 1000 ? y + 1000 : y;
}

static struct err *
year(struct scan *k)
{
	TRY(number(k, (size_t)k->t->width, &k->f->year));
	if (k->t->width < 4 && k->used < 4)
		k->f->year = full_year(k->f->year);
	k->f->year_digits = k->t->width;
	return NULL;
}

static struct err *
year_with_comma(struct scan *k)
{
	int64_t thousands, rest = 0;
	size_t n = leading_integer(k->s, &thousands), more = 0;
	struct str tail = str_skip(k->s, n + 1);

	if (n && n < k->s.len && k->s.p[n] == ',')
		more = leading_integer(
		    str_of(tail.p, tail.len < 3 ? tail.len : 3), &rest);
	if (!more)
		return ERR(k->arena, ERRCODE_INVALID_DATETIME_FORMAT,
		    "invalid input string for \"Y,YYY\"");
	advance(k, n + 1 + more + (k->t->th ? 2 : 0));
	k->f->year_digits = 4;
	return store(k, &k->f->year, thousands * 1000 + rest);
}

static struct err *
zone_hour(struct scan *k)
{
	char c = k->s.len ? k->s.p[0] : '\0';

	if (c == '+' || c == '-' || c == ' ')
		advance(k, 1);
	else if (k->surplus > 0)
		c = k->s.p[-1]; /* a minus that was skipped as a separator */
	k->f->zone_sign = c == '-' ? -1 : 1;
	return number(k, 2, &k->f->zone_hour);
}

static struct err *
zone_offset(struct scan *k)
{
	TRY(zone_hour(k));
	if (!str_has_prefix(k->s, STR(":")))
		return NULL;
	advance(k, 1);
	return number(k, 2, &k->f->zone_min);
}

static struct err *
zone_name(struct scan *k)
{
	k->f->zone = dt_abbrev_take(&k->s);
	if (k->f->zone) {
		k->f->zone_sign = 0;
		return NULL;
	}
	if (k->s.len && isalpha((unsigned char)k->s.p[0]))
		return err_detail(invalid_value(k, k->s),
		    "Time zone abbreviation is not recognized.");
	return zone_offset(k);
}

/* ---- names ---- */

/* Stores `first` plus the index of the longest of n names that matches, each
 * cut to `limit` letters. */
static struct err *
name(struct scan *k, const char *const *names, int n, size_t limit, int first,
    int64_t *field)
{
	size_t best_len = 0;
	int best = 0;

	for (int i = 0; i < n; i++) {
		size_t len = strnlen(names[i], limit);

		if (len > best_len && len <= k->s.len &&
		    str_ieq(str_of(k->s.p, len), str_of(names[i], len))) {
			best = i;
			best_len = len;
		}
	}
	if (best_len) {
		advance(k, best_len);
		return store(k, field, first + best);
	}
	while (best_len < k->s.len && !isspace((unsigned char)k->s.p[best_len]))
		best_len++;
	return err_detail(invalid_value(k, str_of(k->s.p, best_len)),
	    "The given value did not match any of the allowed values for this "
	    "field.");
}

static struct err *
word_field(struct scan *k)
{
	static const char *const words[] = {
	    "am", "pm", "a.m.", "p.m.", "ad", "bc", "a.d.", "b.c."};
	enum dch kind = k->t->kind;
	size_t limit = kind == DCH_MON || kind == DCH_DY ? 3 : 16;
	struct dt_scanned *f = k->f;

	switch (kind) {
	case DCH_AM:
	case DCH_AM_DOTS:
		f->clock12 = true;
		return name(
		    k, words + (kind == DCH_AM ? 0 : 2), 2, limit, 0, &f->pm);
	case DCH_AD:
	case DCH_AD_DOTS:
		return name(
		    k, words + (kind == DCH_AD ? 4 : 6), 2, limit, 0, &f->bc);
	case DCH_MON:
	case DCH_MONTH:
		return name(k, dt_month_name, 12, limit, 1, &f->month);
	case DCH_RM:
		return name(k, dt_roman_month, 12, limit, 1, &f->month);
	default:
		return name(k, dt_day_name, 7, limit, 1, &f->weekday);
	}
}

/* ---- tokens ---- */

static struct err *
time_field(struct scan *k)
{
	struct dt_scanned *f = k->f;

	switch (k->t->kind) {
	case DCH_HH12:
		f->clock12 = true;
		return number(k, 2, &f->hour);
	case DCH_HH24:
		return number(k, 2, &f->hour);
	case DCH_MI:
		return number(k, 2, &f->min);
	case DCH_SS:
		return number(k, 2, &f->sec);
	case DCH_MS:
		return fraction(k, 3, 3, &f->ms);
	case DCH_US:
		return fraction(k, 6, 6, &f->us);
	case DCH_FF:
		f->precision = k->t->width;
		return fraction(k, (size_t)k->t->width, 6, &f->us);
	case DCH_SSSS:
		return number(k, k->t->text.len, &f->seconds_of_day);
	case DCH_TZ:
		return zone_name(k);
	case DCH_OF:
		return zone_offset(k);
	case DCH_TZH:
		return zone_hour(k);
	case DCH_TZM:
		if (!f->zone_sign)
			f->zone_sign = 1;
		return number(k, 2, &f->zone_min);
	case DCH_FX:
		k->fixed = true;
		return NULL;
	default:
		return word_field(k);
	}
}

static struct err *
field(struct scan *k)
{
	struct dt_scanned *f = k->f;
	int64_t ignored;

	switch (k->t->kind) {
	case DCH_YYYY:
	case DCH_IYYY:
		return year(k);
	case DCH_Y_YYY:
		return year_with_comma(k);
	case DCH_CC:
		return number(k, 2, &f->century);
	case DCH_MM:
		return number(k, 2, &f->month);
	case DCH_DD:
		return number(k, 2, &f->day);
	case DCH_DDD:
	case DCH_IDDD:
		return number(k, 3, &f->yearday);
	case DCH_J:
		return number(k, 1, &f->julian);
	case DCH_WW:
	case DCH_IW:
		return number(k, 2, &f->week);
	case DCH_W:
		return number(k, 1, &f->week_of_month);
	case DCH_D:
		return number(k, 1, &f->weekday);
	case DCH_ID:
		TRY(number(k, 1, &f->weekday));
		f->weekday = f->weekday >= 7 ? 1 : f->weekday + 1;
		return NULL;
	case DCH_Q:
		return read_number(k, 1, &ignored);
	default:
		return time_field(k);
	}
}

static enum dt_calendar
calendar_of(enum dch kind)
{
	switch (kind) {
	case DCH_ID:
	case DCH_IDDD:
	case DCH_IW:
	case DCH_IYYY:
		return DT_CALENDAR_ISO;
	case DCH_D:
	case DCH_DD:
	case DCH_DDD:
	case DCH_MM:
	case DCH_MON:
	case DCH_MONTH:
	case DCH_RM:
	case DCH_W:
	case DCH_WW:
	case DCH_YYYY:
	case DCH_Y_YYY:
		return DT_CALENDAR_GREGORIAN;
	default:
		return DT_CALENDAR_ANY;
	}
}

static struct err *
keyword(struct scan *k)
{
	enum dt_calendar c = calendar_of(k->t->kind);

	if (c && k->f->calendar && c != k->f->calendar)
		return err_hint(ERR(k->arena, ERRCODE_INVALID_DATETIME_FORMAT,
				    "invalid combination of date conventions"),
		    "Do not mix Gregorian and ISO week date conventions in a "
		    "formatting template.");
	if (c)
		k->f->calendar = c;
	if (!k->fixed && k->t->kind != DCH_FX)
		skip_spaces(k);
	TRY(field(k));
	if (!k->fixed) {
		k->surplus = 0;
		skip_spaces(k);
	}
	return NULL;
}

static bool
is_separator(char c)
{
	return isspace((unsigned char)c) ||
	       (c > ' ' && c < 0x7f && !isalnum(c));
}

/* A separator matches one separator or nothing.  Any other character of the
 * pattern stands for one character, which may be a space already skipped. */
static void
literal(struct scan *k)
{
	bool loose =
	    !k->fixed && !k->t->quoted && is_separator(k->t->text.p[0]);

	for (size_t n = ex_char_count(k->t->text); n > 0; n--) {
		if (loose ? !k->s.len || !is_separator(k->s.p[0])
			  : !k->fixed && k->surplus > 0)
			k->surplus--;
		else
			advance(k, 1);
	}
}

struct err *
dt_scan(const struct ex_ctx *ctx, struct str text, struct str pattern,
    struct dt_scanned *out)
{
	struct scan k = {.arena = ctx->arena, .f = out, .s = text};
	struct dch_pattern p;

	*out = (struct dt_scanned){0};
	TRY(ex_dch_parse(ctx, pattern, &p));
	k.end = p.token + p.n;
	for (k.t = p.token; k.t < k.end && k.s.len; k.t++) {
		if (k.t->kind != DCH_TEXT) {
			TRY(keyword(&k));
			continue;
		}
		if (k.t == p.token)
			skip_spaces(&k);
		literal(&k);
	}
	return NULL;
}
