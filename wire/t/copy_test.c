#include "wire/copy.h"

#include "base/byte_search.h"
#include "regress/lib/cu.h"

/* Reads all of `text`, fed in pieces of `step` bytes, and prints the rows as
 * "a|b;c|<null>". */
static char *
rows(struct arena *a, const struct wire_copy_opts *o, struct str text,
    size_t step, struct err **e)
{
	struct wire_copy_in *in = wire_copy_in_new(a, o, 2);
	struct buf b;
	size_t at = 0;

	*e = NULL;
	buf_init(&b, a);
	for (;;) {
		struct wire_copy_field *f;
		struct arena *line = arena_new(a, "line");
		uint32_t n;
		bool have;

		*e = wire_copy_in_next(in, line, &f, &n, &have);
		if (*e)
			break;
		if (!have && at < text.len) {
			size_t k = text.len - at < step ? text.len - at : step;

			wire_copy_in_feed(in, str_of(text.p + at, k));
			at += k;
			if (at == text.len)
				wire_copy_in_end(in);
			continue;
		}
		if (!have)
			break;
		for (uint32_t i = 0; i < n; i++) {
			buf_str(&b, i ? STR("|") : STR(""));
			buf_str(&b, f[i].null ? STR("<null>") : f[i].bytes);
		}
		buf_u8(&b, ';');
		arena_free(line);
	}
	return buf_cstr(&b);
}

static void
check_rows(bool csv, struct str text, const char *want)
{
	/* However the bytes are cut, the rows are the same. */
	for (size_t step = 1; step <= text.len; step++) {
		struct arena *a = arena_new(NULL, "test");
		struct wire_copy_opts o;
		struct err *e;
		char *got;

		wire_copy_defaults(&o, csv);
		got = rows(a, &o, text, step, &e);
		CHECK(e == NULL);
		CHECK_STR(got, want);
		arena_free(a);
	}
}

static void
text_format_reads_escapes_and_nulls_however_cut(void)
{
	check_rows(false, STR("1\tten\n2\t\\N\n"), "1|ten;2|<null>;");
	check_rows(false, STR("a\\tb\tc\\\\d\n"), "a\tb|c\\d;");
	check_rows(false, STR("\\x41\\102\tx"), "AB|x;");
	check_rows(false, STR("1\\\n2\tx\r\n"), "1\n2|x;");
	check_rows(false, STR("1\t2\n\\.\nrubbish"), "1|2;");
	check_rows(false, STR("\t\n"), "|;");
}

static void
csv_format_reads_quotes_and_newlines_however_cut(void)
{
	check_rows(true, STR("1,\"d,d\"\n2,\n"), "1|d,d;2|<null>;");
	check_rows(true, STR("\"a\"\"b\",\"\"\n"), "a\"b|;");
	check_rows(true, STR("\"x\ny\",z\r\n"), "x\ny|z;");
}

static void
check_refused(bool csv, struct str text, const char *message)
{
	for (size_t step = 1; step <= text.len; step++) {
		struct arena *a = arena_new(NULL, "test");
		struct wire_copy_opts o;
		struct err *e;

		wire_copy_defaults(&o, csv);
		rows(a, &o, text, step, &e);
		CHECK(err_is(e, ERRCODE_BAD_COPY_FILE_FORMAT));
		CHECK_STR(e ? e->message : "", message);
		arena_free(a);
	}
}

static void
lines_end_with_lf_cr_or_both(void)
{
	check_rows(false, STR("1\ta\r2\tb\r"), "1|a;2|b;");
	check_rows(false, STR("1\ta\r2\tb"), "1|a;2|b;");
	check_rows(false, STR("1\ta\r\\.\r3\tc\r"), "1|a;");
	check_rows(false, STR("1\ta\r\n\\.\r\n3\tc"), "1|a;");
	check_rows(false, STR("1\ta\\\r\n2\tb\n"), "1|a\r;2|b;");
	check_rows(true, STR("1,a\r2,\"b\r\nc\"\r"), "1|a;2|b\r\nc;");
	check_rows(true, STR("1,\"a\r\"\n\\.x,b\n"), "1|a\r;\\.x|b;");
}

static void
mixed_line_ends_are_refused(void)
{
	const char *cr = "literal carriage return found in data";
	const char *lf = "literal newline found in data";

	check_refused(false, STR("1\ta\n2\tb\r\n"), cr);
	check_refused(false, STR("1\ta\r\n2\tb\r3\tc\r\n"), cr);
	check_refused(false, STR("1\ta\r\n2\tb\n"), lf);
	check_refused(false, STR("1\ta\r2\tb\r\n"), lf);
	check_refused(
	    true, STR("1,a\n2,b\r"), "unquoted carriage return found in data");
	check_refused(
	    true, STR("1,a\r2,b\n"), "unquoted newline found in data");
	check_refused(false, STR("1\ta\r\\.\n"),
	    "end-of-copy marker does not match previous newline style");
	check_refused(false, STR("1\ta\\.b\n"), "end-of-copy marker corrupt");
}

static void
csv_with_an_open_quote_is_refused(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct wire_copy_opts o;
	struct err *e;

	wire_copy_defaults(&o, true);
	rows(a, &o, STR("1,\"abc\n"), 3, &e);
	CHECK(err_is(e, ERRCODE_BAD_COPY_FILE_FORMAT));
	arena_free(a);
}

static void
what_is_written_reads_back(void)
{
	static const char *const nasty[] = {"", "\\N", "\\.", "a\tb", "\"q\"",
	    "x\ny", "\r", "\\", ",", "plain", "\b\f\v"};
	size_t n = sizeof nasty / sizeof *nasty;

	for (int csv = 0; csv < 2; csv++)
		for (size_t i = 0; i < n * n; i++) {
			struct arena *a = arena_new(NULL, "test");
			struct str x = str_c(nasty[i / n]);
			struct str y = str_c(nasty[i % n]);
			struct wire_copy_field f[2] = {
			    {.bytes = x}, {.bytes = y}};
			struct wire_copy_opts o;
			struct err *e;
			struct buf b;

			wire_copy_defaults(&o, csv);
			buf_init(&b, a);
			wire_copy_out_line(&b, &o, f, 2);
			CHECK_STR(rows(a, &o, buf_view(&b), 5, &e),
			    arena_printf(a, "%s|%s;", x.p, y.p));
			arena_free(a);
		}
}

static unsigned
below(unsigned n)
{
	return (unsigned)rand() % n;
}

/* Mostly letters, with the special bytes and their neighbours in between. */
static struct str
random_value(struct arena *a, size_t len)
{
	static const char others[] =
	    "\1\2\a\b\t\n\v\f\r\016[\\]\",.N\x80\x89\xff";
	unsigned rarity = 1 + below(2 * (unsigned)len + 1);
	char *p = arena_alloc_raw(a, len);

	for (size_t i = 0; i < len; i++)
		p[i] = below(rarity) ? 'a' : others[below(sizeof others - 1)];
	return str_of(p, len);
}

static void
a_search_finds_the_first_special_byte(void)
{
	struct arena *a = arena_new(NULL, "test");

	srand((unsigned)cu_seed());
	for (int round = 0; round < 50000; round++, arena_reset(a)) {
		struct str s = random_value(a, below(70));
		struct byte_set set = {
		    (uint8_t)below(16), '\\', (char)below(16), '\x89'};
		size_t from = below((unsigned)s.len + 1), at = from;

		while (at < s.len && (uint8_t)s.p[at] >= set.below &&
		       !memchr((char[]){set.a, set.b, set.c}, s.p[at], 3))
			at++;
		MUST(byte_search(s, from, set) == at);
	}
	arena_free(a);
}

/* Writes a value byte by byte, as the formats define it. */
static void
put_plainly(struct buf *b, const struct wire_copy_opts *o, struct str v)
{
	static const char from[] = "\b\f\n\r\t\v\\", to[] = "bfnrtv\\";
	bool quotes = !v.len;

	for (size_t i = 0; i < v.len; i++)
		quotes |= v.p[i] == o->delimiter || strchr("\"\r\n", v.p[i]);
	if (o->csv) {
		if (quotes)
			buf_quoted(b, v, '"');
		else
			buf_str(b, v);
		return;
	}
	for (size_t i = 0; i < v.len; i++) {
		const char *at = strchr(from, v.p[i]);

		if (at || v.p[i] == o->delimiter)
			buf_u8(b, '\\');
		buf_u8(b, (uint8_t)(at ? to[at - from] : v.p[i]));
	}
}

static void
random_values_are_escaped_and_read_back(void)
{
	struct arena *a = arena_new(NULL, "test");

	srand((unsigned)cu_seed());
	for (int round = 0; round < 10000; round++, arena_reset(a)) {
		struct str both =
		    random_value(a, below(round % 50 ? 60 : 10000));
		size_t cut = below((unsigned)both.len + 1);
		struct wire_copy_field f[2] = {{.bytes = str_of(both.p, cut)},
		    {.bytes = str_skip(both, cut)}};
		struct wire_copy_opts o;
		struct buf got, want;
		struct err *e;

		wire_copy_defaults(&o, below(2));
		o.delimiter = "\t,\1\v"[below(4)];
		if (!below(4))
			f[1].bytes = arena_str(a, f[1].bytes);
		buf_init(&got, a);
		buf_init(&want, a);
		wire_copy_out_line(&got, &o, f, 2);
		for (int i = 0; i < 2; i++) {
			put_plainly(&want, &o, f[i].bytes);
			buf_u8(&want, (uint8_t)(i ? '\n' : o.delimiter));
		}
		MUST(str_eq(buf_view(&got), buf_view(&want)));
		MUST(cu_str_equal(
		    rows(a, &o, buf_view(&got), 1 + below(100), &e),
		    arena_printf(a, "%.*s|%.*s;", STR_FMT(f[0].bytes),
			STR_FMT(f[1].bytes))));
	}
	arena_free(a);
}

CU_MAIN("wire/copy",
    {"a_search_finds_the_first_special_byte",
	a_search_finds_the_first_special_byte},
    {"random_values_are_escaped_and_read_back",
	random_values_are_escaped_and_read_back},
    {"text_format_reads_escapes_and_nulls_however_cut",
	text_format_reads_escapes_and_nulls_however_cut},
    {"csv_format_reads_quotes_and_newlines_however_cut",
	csv_format_reads_quotes_and_newlines_however_cut},
    {"lines_end_with_lf_cr_or_both", lines_end_with_lf_cr_or_both},
    {"mixed_line_ends_are_refused", mixed_line_ends_are_refused},
    {"csv_with_an_open_quote_is_refused", csv_with_an_open_quote_is_refused},
    {"what_is_written_reads_back", what_is_written_reads_back})
