/* What keys store of a locale: the tables of C.UTF-8, and order keys. */
#include "base/fiber.h"
#include "base/guard.h"
#include "base/world_real.h"
#include "cluster/key.h"
#include "cluster/msg.h"
#include "expr/extension/citext/citext.h"
#include "expr/t/calc.h"
#include "expr/text/collation.h"
#include "expr/text/compiled_rules.h"
#include "expr/text/libc_order.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"
#include "regress/lib/cu.h"

#define BUILT_IN "en_US\n"

static size_t
utf8_length(uint32_t c)
{
	return 1u + (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);
}

static void
the_tables_never_change(void)
{
	uint32_t sum = 0;

	for (uint32_t c = 0; c < 0x110000; c++) {
		uint32_t lower = ex_utf8_lower(c), upper = ex_utf8_upper(c);

		sum = (sum * 31 + lower) * 31 + upper;
		sum = sum * 31 + ex_utf8_class(c);
		/* Keys are folded again, and buffers grow by half. */
		MUST(ex_utf8_lower(lower) == lower);
		MUST(2 * utf8_length(lower) <= 3 * utf8_length(c));
		MUST(2 * utf8_length(upper) <= 3 * utf8_length(c));
	}
	CHECK(sum == 1408114220u);
}

static void
malformed_bytes_are_copied(void)
{
	struct buf b;

	buf_init(&b, calc_arena());
	ex_utf8_map(&b, STR("\x80\xc3\x89\xe2\x82X\xf0"), ex_utf8_lower);
	CHECK(str_eq(buf_view(&b), STR("\x80\xc3\xa9\xe2\x82x\xf0")));
	calc_fini();
}

static void
variants_have_fixed_ids(void)
{
	const struct ex_func *lower = ex_func(870), *v = ex_utf8_variant(lower);

	CHECK(v == ex_func(200000870) && ex_plain_id(v) == 870);
	CHECK(ex_utf8_variant(v) == v && !ex_func(200001257));
	CHECK(ex_utf8_variant(ex_func(1257)) == ex_func(1257));
}

static void
citext_keys_are_folded_text(void)
{
	for (int desc = 0; desc < 2; desc++) {
		struct cl_key_order order = {desc, false};
		struct buf own, text;

		buf_init(&own, calc_arena());
		buf_init(&text, calc_arena());
		ex_key_put(&own, CL_TAG_NONE, order,
		    val_str(EX_CITEXT_UTF8, STR("A\u023a\u0416")));
		ex_key_put(&text, CL_TAG_NONE, order,
		    val_str(EX_TEXT, STR("a\u2c65\u0436")));
		ex_key_put(&own, CL_TAG_NONE, order,
		    val_str(EX_CITEXT_TURKIC, STR("AI\u0130i")));
		ex_key_put(&text, CL_TAG_NONE, order,
		    val_str(EX_TEXT, STR("a\u0131ii")));
		CHECK(str_eq(buf_view(&own), buf_view(&text)));
	}
	CHECK(EX_CITEXT_UTF8 == 2900310);
	CHECK(EX_CITEXT_TURKIC == 2900300);
	CHECK(ex_turkic_variant(ex_func(3745))->id == 300003745);
	calc_fini();
}

/* An index makes its keys in one way, and a query those of long texts in
 * another. */
static void
check_key(struct str locale, uint32_t type, uint32_t first, size_t repeats)
{
	struct arena *a = calc_arena();
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct buf text, sort_key, want;
	struct val v, key;

	buf_init(&text, a);
	buf_init(&want, a);
	for (size_t i = 0; i < repeats; i++)
		buf_str(&text, STR("\u00c9tude a"));
	v = val_str(type, buf_view(&text));
	MUST(!ex_sort_key(&ctx, val_str(EX_TEXT, locale),
	    ex_is_citext(type) ? val_str(EX_TEXT, ex_citext_fold(a, v)) : v,
	    &sort_key));
	for (size_t i = 0; i < sort_key.len; i++)
		ex_char_put(&want, sort_key.p[i] + first);
	buf_u8(&want, 1);
	buf_str(&want, v.u.s);
	MUST(!ex_eval(&ctx, ex_order_key_of(a, ex_const(a, v), locale), &key));
	CHECK(str_eq(key.u.s, buf_view(&want)));
	CHECK(str_eq(ex_order_key_text(key.u.s), v.u.s));
	CHECK(ex_index_order_key(a, locale, v, &key)
		  ? str_eq(key.u.s, buf_view(&want))
		  : v.u.s.len >= CL_KEY_MAX);
}

static void
order_keys_are_golden(void)
{
	static const size_t repeats[] = {0, 1, 200, 300, 400, 1000, 2000};

	for (size_t i = 0; i < 2 * sizeof repeats / sizeof *repeats; i++) {
		struct str locale = i % 2 ? STR(BUILT_IN) : STR("en");

		check_key(locale, EX_TEXT, 1, repeats[i / 2]);
		check_key(locale, EX_CITEXT, 0x7b, repeats[i / 2]);
		check_key(locale, EX_CITEXT_UTF8, 0x4e00, repeats[i / 2]);
		check_key(locale, EX_CITEXT_TURKIC, 0x4e00, repeats[i / 2]);
	}
	ex_collations_fini();
	calc_fini();
}

static struct str
built_in_key(struct arena *a, struct str text)
{
	size_t n = ex_libc_sort_key(text, NULL, NULL, 0);
	uint8_t *key = arena_alloc(a, n);

	CHECK(ex_libc_sort_key(text, NULL, key, n) == n);
	CHECK(!memchr(key, 0, n));
	return str_of(key, n);
}

/* Each character follows an l, with which some form a contraction. */
static void
the_built_in_order_never_changes(void)
{
	struct arena *a = arena_new(calc_arena(), "key");
	uint32_t sum = 0;

	CHECK(str_eq(built_in_key(a, STR("O'Ne\u00efl 2")),
	    STR("\x29\x27\x15\x1d\x23\x05\x01\x2f\x3d\x03"
		"\x01\x37\x37\x06\x01\x4c\x0c\x50\x06\x4c")));
	for (uint32_t c = 1; c < 0x30000; c++) {
		struct buf text;
		struct str key;

		arena_reset(a);
		buf_init(&text, a);
		buf_u8(&text, 'l');
		ex_char_put(&text, c);
		key = built_in_key(a, buf_view(&text));
		for (size_t i = 0; i < key.len; i++)
			sum = sum * 31 + (uint8_t)key.p[i];
	}
	CHECK(sum == 1268993066u);
	calc_fini();
}

/* Among these are contractions, marks, ignorable characters and digits. */
static const char *const pieces[] = {"", "a", "A", "c", "h", "l", "\u00b7", "-",
    " ", "1", "0", "\u00e9", "\u0301", "\u0306", "\u0438", "\u0e40", "\u0e01",
    "\u00ad", "\u4e00", "\uffff"};
#define N_PIECES (sizeof pieces / sizeof *pieces)
static const char *const locales[] = {"und", "cs", "da", "th", "fr-CA",
    "en-u-kn", "de-u-ka-shifted", "und\n&z < ah < c", BUILT_IN};

static struct str
three_pieces(struct arena *a, size_t i)
{
	return str_c(arena_printf(a, "%s%s%s", pieces[i / N_PIECES / N_PIECES],
	    pieces[i / N_PIECES % N_PIECES], pieces[i % N_PIECES]));
}

static struct str
index_key(struct arena *a, struct str locale, struct str text)
{
	struct val key;

	CHECK(ex_index_order_key(a, locale, val_str(EX_TEXT, text), &key));
	return arena_str(a, key.u.s);
}

static void
check_shortcuts(struct arena *a, struct str locale)
{
	struct str from, to, previous = STR("");
	size_t bounded = 0;

	for (size_t i = 0; i < N_PIECES * N_PIECES * N_PIECES; i++) {
		struct str text = three_pieces(a, i);
		struct str key = index_key(a, locale, text);
		int order = ex_collated_compare(locale, text, previous);

		CHECK(
		    order * str_cmp(key, index_key(a, locale, previous)) >= 0);
		previous = text;
		if (!ex_order_key_range(a, locale,
			three_pieces(a, i - i % N_PIECES), &from, &to))
			continue;
		CHECK(str_cmp(from, key) <= 0 && str_cmp(key, to) < 0);
		bounded++;
	}
	CHECK(bounded > N_PIECES * N_PIECES * N_PIECES / 4);
}

static void
prefixes_and_comparisons_agree_with_keys(void)
{
	for (size_t i = 0; i < sizeof locales / sizeof *locales; i++)
		check_shortcuts(calc_arena(), str_c(locales[i]));
	ex_collations_fini();
	calc_fini();
}

/* Catalogs hold the version that ICU gives the compiled rules. */
static void
a_version_needs_no_compiled_rules(void)
{
	static const char *const tailored[] = {
	    "und\n&a < z", "sv\n&b < v <<< V", "th\n[strength 2]"};

	for (size_t i = 0; i < sizeof tailored / sizeof *tailored; i++) {
		struct str locale = str_c(tailored[i]), version;
		UCollator *icu = ex_tailor(locale, &(UErrorCode){U_ZERO_ERROR});
		char text[U_MAX_VERSION_STRING_LENGTH];
		UVersionInfo compiled;

		MUST(icu && !ex_locale_version(calc_arena(), locale, &version));
		ucol_getVersion(icu, compiled);
		ucol_close(icu);
		u_versionToString(compiled, text);
		CHECK(str_eq(version, str_c(text)));
		CHECK(ex_rules_are_pending(locale));
	}
	ex_collations_fini();
	calc_fini();
}

/* ICU adds all equivalent spellings of these strings, which takes long. */
#define SLOW_RULES                                                             \
	STR("und\n&a<ÅÅÅ<ÅÅΆ<ÅΆÅ<ÅΆΆ<ÄÅÅ<ÄÅΆ<ÄΆÅ<ÄΆΆ<ÖÅÅ<ÖÅΆ<ÖΆÅ<ÖΆΆ")

static void
collate_in_background(void *world)
{
	const struct ex_ctx ctx = {.arena = calc_arena()};
	struct buf key;

	CHECK(!ex_sort_key(&ctx, val_str(EX_TEXT, SLOW_RULES),
	    val_str(EX_TEXT, STR("b")), &key));
	world_real_stop(world);
}

static void
note_whether_pending(void *pending)
{
	*(bool *)pending = ex_rules_are_pending(SLOW_RULES);
}

static void
a_fiber_without_a_statement_yields_for_rules(void)
{
	struct world *w = world_real_new("test", NULL);
	bool ran_meanwhile = false;

	guard_ticks = 1; /* as in a server */
	ex_rules_let_fibers_sleep(w);
	fiber_spawn(w, "first", FIBER_STACK_GATEWAY, collate_in_background, w);
	fiber_spawn(w, "second", FIBER_STACK_GATEWAY, note_whether_pending,
	    &ran_meanwhile);
	world_real_run(w);
	CHECK(ran_meanwhile && !ex_rules_are_pending(SLOW_RULES));
	ex_rules_let_fibers_sleep(NULL);
	guard_ticks = 0;
	world_real_free(w);
	ex_collations_fini();
	calc_fini();
}

CU_MAIN("locale", {"the_tables_never_change", the_tables_never_change},
    {"malformed_bytes_are_copied", malformed_bytes_are_copied},
    {"variants_have_fixed_ids", variants_have_fixed_ids},
    {"citext_keys_are_folded_text", citext_keys_are_folded_text},
    {"a_version_needs_no_compiled_rules", a_version_needs_no_compiled_rules},
    {"a_fiber_without_a_statement_yields_for_rules",
	a_fiber_without_a_statement_yields_for_rules},
    {"the_built_in_order_never_changes", the_built_in_order_never_changes},
    {"order_keys_are_golden", order_keys_are_golden},
    {"prefixes_and_comparisons_agree_with_keys",
	prefixes_and_comparisons_agree_with_keys})
