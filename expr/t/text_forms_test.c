/* The input and output functions of the types that dumps are full of, against
 * plain definitions, for random values and damaged texts. */
#include <errno.h>

#include "expr/datetime/datetime_text.h"
#include "expr/t/type_case.h"
#include "regress/lib/cu.h"

#define ROUNDS 20000

static unsigned
below(unsigned n)
{
	return (unsigned)(case_random() % n);
}

/* Leaves half of the texts alone. In the others it replaces, inserts or removes
 * a byte, or cuts the end off. */
static struct str
damaged(struct arena *a, const char *text, const char *bytes)
{
	size_t len = strlen(text), at = below((unsigned)len);
	int head = (int)at;
	char c = bytes[below((unsigned)strlen(bytes))];

	switch (below(8)) {
	case 0:
		return str_c(
		    arena_printf(a, "%.*s%c%s", head, text, c, text + at + 1));
	case 1:
		return str_c(arena_printf(
		    a, "%.*s%c%s", head + 1, text, c, text + at + 1));
	case 2:
		return str_c(
		    arena_printf(a, "%.*s%s", head, text, text + at + 1));
	case 3:
		return arena_str(a, str_of(text, at));
	default:
		return str_of(text, len);
	}
}

static const char *
text_of(struct arena *a, const struct ex_env *env, struct val v)
{
	struct buf b;

	buf_init(&b, a);
	ex_out(&b, env, v);
	return buf_cstr(&b);
}

/* Returns the value's canonical text, or NULL. */
static const char *
plain_uuid(struct arena *a, struct str s)
{
	bool after_digit = false;
	unsigned digits = 0;
	struct buf b;

	buf_init(&b, a);
	if (s.len >= 2 && s.p[0] == '{' && s.p[s.len - 1] == '}')
		s = str_of(s.p + 1, s.len - 2);
	for (size_t i = 0; i < s.len; i++) {
		int digit = str_hex_digit(s.p[i]);

		if (digit < 0 && (s.p[i] != '-' || !after_digit || digits % 4 ||
				     digits == 32))
			return NULL;
		after_digit = digit >= 0;
		if (!after_digit)
			continue;
		if (digits >= 8 && digits <= 20 && digits % 4 == 0)
			buf_u8(&b, '-');
		buf_printf(&b, "%x", (unsigned)digit);
		digits++;
	}
	return digits == 32 ? buf_cstr(&b) : NULL;
}

static void
uuids_follow_their_grammar(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (int round = 0; round < ROUNDS; round++, arena_reset(a)) {
		bool braces = !below(4);
		const char *want;
		struct str text;
		struct buf b;
		struct val v;
		struct err *e;

		buf_init(&b, a);
		buf_str(&b, braces ? STR("{") : STR(""));
		for (int i = 0; i < 8; i++) {
			buf_str(&b, i && below(2) ? STR("-") : STR(""));
			buf_printf(
			    &b, below(2) ? "%04x" : "%04X", below(65536));
		}
		buf_str(&b, braces ? STR("}") : STR(""));
		text = damaged(a, buf_cstr(&b), "-{}/:@G`g 0f\xb0");
		want = plain_uuid(a, text);
		e = ex_in(a, &ex_env_default, EX_UUID, -1, text, &v);
		MUST(
		    want ? !e : err_is(e, ERRCODE_INVALID_TEXT_REPRESENTATION));
		MUST(e || cu_str_equal(text_of(a, &ex_env_default, v), want));
	}
	arena_free(a);
}

static void
integers_are_read_as_by_strtoll(void)
{
	static const struct {
		uint32_t type;
		int64_t max;
	} widths[] = {
	    {EX_INT2, INT16_MAX}, {EX_INT4, INT32_MAX}, {EX_INT8, INT64_MAX}};
	struct arena *a = arena_new(NULL, "test");

	for (int round = 0; round < ROUNDS; round++, arena_reset(a)) {
		int64_t max = widths[round % 3].max;
		uint64_t size = below(2) ? case_random() >> below(64)
					 : (uint64_t)max + below(4) - 1;
		const char *text = arena_cstr(
		    a, damaged(a,
			   arena_printf(a, "%s%llu", below(2) ? "-" : "",
			       (unsigned long long)size),
			   " \t\n\v\f\r\b\016+-/:09\xa0"));
		long long want;
		struct val v;
		char *end;
		bool valid;

		errno = 0;
		want = strtoll(text, &end, 10);
		valid = !errno && end != text &&
			!end[strspn(end, " \t\n\v\f\r")] && want <= max &&
			want >= -max - 1;
		MUST(valid == !ex_in(a, &ex_env_default, widths[round % 3].type,
				  -1, str_c(text), &v));
		MUST(!valid || cu_str_equal(text_of(a, &ex_env_default, v),
				   arena_printf(a, "%lld", want)));
	}
	arena_free(a);
}

/* The input spells each byte as an escape sequence, or as the output does. */
static void
json_strings_are_escaped_byte_by_byte(void)
{
	static const char from[] = "\"\\\b\f\n\r\t", to[] = "\"\\bfnrt";
	struct arena *a = arena_new(NULL, "test");

	for (int round = 0; round < ROUNDS / 4; round++, arena_reset(a)) {
		unsigned len = below(round % 100 ? 50 : 9000),
			 rarity = 1 + below(2 * len + 1);
		struct buf spelled, want;
		struct val v;

		buf_init(&spelled, a);
		buf_init(&want, a);
		for (unsigned i = 0; i < len; i++) {
			unsigned c = below(rarity) ? 'a' : 1 + below(127);
			const char *at = strchr(from, (int)c);

			buf_printf(&spelled, "\\u%04x", c);
			if (at)
				buf_printf(&want, "\\%c", to[at - from]);
			else if (c < ' ')
				buf_printf(&want, "\\u%04x", c);
			else
				buf_u8(&want, (uint8_t)c);
		}
		MUST(!ex_in(a, &ex_env_default, EX_JSONB, -1,
		    str_c(arena_printf(a, "\t{ \"%s\"\r:[\"%s\",1]\n}",
			buf_cstr(&spelled), buf_cstr(&want))),
		    &v));
		MUST(cu_str_equal(text_of(a, &ex_env_default, v),
		    arena_printf(a, "{\"%s\": [\"%s\", 1]}", buf_cstr(&want),
			buf_cstr(&want))));
	}
	arena_free(a);
}

/* Some fields are just beyond their ranges. */
static const char *
iso_text(struct arena *a)
{
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "%04u", below(2) ? below(10000) : below(3));
	buf_printf(&b, "-%02u", below(14));
	buf_printf(&b, "-%02u", below(33));
	if (!below(4))
		return buf_cstr(&b);
	buf_printf(&b, " %02u", below(26));
	for (int i = 0; i < 2; i++)
		buf_printf(&b, ":%02u", below(62));
	for (unsigned i = 0, n = below(2) * below(10); i < n; i++)
		buf_u8(&b, (uint8_t)(i ? '0' + below(10) : '.'));
	for (unsigned i = 0, n = below(4); i < n; i++)
		if (i)
			buf_printf(&b, ":%02u", below(61));
		else
			buf_printf(&b, below(2) ? "+%02u" : "-%02u", below(17));
	return buf_cstr(&b);
}

/* A leading blank sends a text to the general reader. */
static void
iso_dates_are_read_as_all_others(void)
{
	static const uint32_t types[] = {EX_DATE, EX_TIMESTAMP, EX_TIMESTAMPTZ};
	static const char *const settings[] = {"datestyle=ISO,MDY",
	    "datestyle=SQL,DMY timezone=Europe/Paris",
	    "datestyle=ISO,YMD timezone=America/St_Johns"};
	struct arena *a = arena_new(NULL, "test");
	unsigned valid = 0;

	for (int round = 0; round < 5 * ROUNDS; round++, arena_reset(a)) {
		struct str text = damaged(a, iso_text(a), "-+:./ T019z");
		const char *padded = arena_printf(a, " %.*s", STR_FMT(text));
		struct val got, want;
		struct ex_env env;
		struct err *e, *general;

		case_env(&env, a, settings[below(3)]);
		e = ex_in(a, &env, types[round % 3], -1, text, &got);
		general =
		    ex_in(a, &env, types[round % 3], -1, str_c(padded), &want);
		MUST(general ? err_is(e, general->sqlstate) &&
				   !e->hint == !general->hint
			     : !e && got.u.i == want.u.i);
		valid += !e;
	}
	CHECK(valid > ROUNDS);
	arena_free(a);
}

static const char *
printed_timestamp(struct arena *a, int64_t local, int32_t east)
{
	struct dt_tm t = dt_split(local);
	int32_t s = abs(east);
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "%04lld-%02d-%02d %02d:%02d:%02d.%06d",
	    (long long)(t.ymd.year > 0 ? t.ymd.year : 1 - t.ymd.year),
	    t.ymd.month, t.ymd.day, t.hour, t.min, t.sec, t.us);
	while (b.p[b.len - 1] == '0')
		b.len--;
	b.len -= !t.us;
	buf_printf(&b, "%c%02d:%02d:%02d", east < 0 ? '-' : '+', s / 3600,
	    s / 60 % 60, s % 60);
	b.len -= s % 60 ? 0 : s % 3600 ? 3 : 6;
	buf_str(&b, t.ymd.year > 0 ? STR("") : STR(" BC"));
	return buf_cstr(&b);
}

static void
timestamps_are_written_as_by_printf(void)
{
	static const int32_t units[] = {1, 60, 3600};
	struct arena *a = arena_new(NULL, "test");

	for (int round = 0; round < ROUNDS; round++, arena_reset(a)) {
		int64_t us = (int64_t)(case_random() >> (6 + below(8))) -
			     800000 * DT_DAY * below(2);
		int32_t east = (int32_t)below(2 * 167 * 3600) - 167 * 3600;
		struct dt_zone zone =
		    dt_zone_fixed(east - east % units[round % 3]);
		struct buf b;

		us = dt_round(us, (int32_t)below(7));
		buf_init(&b, a);
		dt_put_timestamp(&b, &ex_env_default, us, &zone);
		MUST(cu_str_equal(
		    buf_cstr(&b), printed_timestamp(a,
				      us + zone.offset * DT_SEC, zone.offset)));
	}
	arena_free(a);
}

CU_MAIN("text_forms",
    {"uuids_follow_their_grammar", uuids_follow_their_grammar},
    {"integers_are_read_as_by_strtoll", integers_are_read_as_by_strtoll},
    {"json_strings_are_escaped_byte_by_byte",
	json_strings_are_escaped_byte_by_byte},
    {"iso_dates_are_read_as_all_others", iso_dates_are_read_as_all_others},
    {"timestamps_are_written_as_by_printf",
	timestamps_are_written_as_by_printf})
