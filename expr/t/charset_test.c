#include "expr/text/charset.h"

#include "regress/lib/cu.h"

static const struct sample {
	const char *encoding, *bytes, *text;
} samples[] = {
    {"latin-1", "se\xf1or", "señor"},
    {"Windows-1252", "5 \x80", "5 €"},
    {"koi8", "\xc4\xc1", "да"},
    {"ISO-8859-7", "\xe1\xe2", "αβ"},
    {"SJIS", "\x95\x5c\\\xb1", "表\\ｱ"},
    {"EUC_JP", "\xc6\xfc\x8e\xb1", "日ｱ"},
    {"GBK", "\xd6\xd0", "中"},
    {"BIG5", "\xa4\xa4", "中"},
    {"UHC", "\xc7\xd1", "한"},
    {"GB18030", "\x94\x39\xfc\x36!", "😀!"},
    {"SQL_ASCII", "\xc3\xa9", "é"},
};
#define N_SAMPLES (sizeof samples / sizeof *samples)

static void
text_converts_in_both_directions(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (const struct sample *s = samples; s < samples + N_SAMPLES; s++) {
		const struct ex_charset *c =
		    ex_charset_find(str_c(s->encoding));
		struct str out;

		CHECK(!ex_charset_decode(a, c, str_c(s->bytes), &out));
		CHECK_STR(arena_cstr(a, out), s->text);
		CHECK(!ex_charset_encode(a, c, str_c(s->text), &out));
		CHECK_STR(arena_cstr(a, out), s->bytes);
	}
	arena_free(a);
}

static void
a_stream_may_be_cut_inside_a_character(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (const struct sample *s = samples; s < samples + N_SAMPLES; s++)
		for (size_t cut = 0; s->bytes[cut]; cut++) {
			const struct ex_charset *c =
			    ex_charset_find(str_c(s->encoding));
			struct str in = str_of(s->bytes, cut), first, second;

			CHECK(!ex_charset_decode_piece(a, c, &in, &first));
			in = str_c(s->bytes + cut - in.len);
			CHECK(!ex_charset_decode_piece(a, c, &in, &second));
			CHECK(in.len == 0);
			CHECK_STR(arena_printf(a, "%.*s%.*s", STR_FMT(first),
				      STR_FMT(second)),
			    s->text);
		}
	arena_free(a);
}

static void
errors_name_the_bytes(void)
{
	struct arena *a = arena_new(NULL, "test");
	const struct ex_charset *win = ex_charset_find(STR("WIN1252"));
	struct str out;
	struct err *e;

	e = ex_charset_decode(a, win, STR("a\x81"), &out);
	CHECK(err_is(e, "22P05") && strstr(e->message, "sequence 0x81 in"));
	e = ex_charset_encode(a, win, STR("日"), &out);
	CHECK(err_is(e, "22P05") && strstr(e->message, "0xe6 0x97 0xa5"));
	CHECK(err_is(ex_charset_decode(a, win, STR("a\0"), &out), "22021"));
	e = ex_charset_decode(
	    a, ex_charset_find(STR("SJIS")), STR("\x95'"), &out);
	CHECK(err_is(e, "22021") && strstr(e->message, "0x95 0x27"));
	CHECK(
	    str_eq(ex_charset_encode_lossy(a, win, STR("é日")), STR("\xe9?")));
	arena_free(a);
}

static void
every_usable_encoding_has_its_converter(void)
{
	struct arena *a = arena_new(NULL, "test");
	const struct ex_charset *c;

	for (int id = 0; (c = ex_charset_of(id)); id++) {
		struct str out;

		CHECK(c->id == id && ex_charset_find(str_c(c->name)) == c);
		if (!ex_charset_usable(a, c))
			CHECK(!err_is(
			    ex_charset_encode(a, c, STR("é"), &out), "0A000"));
	}
	CHECK(!ex_charset_find(STR("latin11")) && !ex_charset_find(STR("")));
	arena_free(a);
}

CU_MAIN("expr/charset",
    {"text_converts_in_both_directions", text_converts_in_both_directions},
    {"a_stream_may_be_cut_inside_a_character",
	a_stream_may_be_cut_inside_a_character},
    {"errors_name_the_bytes", errors_name_the_bytes},
    {"every_usable_encoding_has_its_converter",
	every_usable_encoding_has_its_converter})
