/* What SQL scripts cannot reach: stored function ids, collation numbers, and
 * regular expressions that yield. */
#include "expr/fts/definition.h"
#include "expr/json/json_func.h"
#include "expr/t/calc.h"
#include "expr/text/are.h"
#include "expr/text/collation.h"
#include "expr/text/equality.h"
#include "expr/text/retired.h"
#include "regress/lib/cu.h"

static struct expr *
call_by_id(uint32_t id, const char *first, const char *second)
{
	struct expr **args = NEW_N(calc_arena(), struct expr *, 2);

	args[0] = calc_arg(first);
	args[1] = calc_arg(second);
	return ex_call(calc_arena(), ex_func(id), args, 2);
}

static void
stored_ids_keep_their_results(void)
{
	struct ex_ctx ctx = {.arena = calc_arena(), .env = &ex_env_default};
	struct expr *e = call_by_id(2073, "text:ab", "text:a|ab");
	struct val v;

	MUST(!ex_eval(&ctx, e, &v));
	CHECK(str_eq(v.u.s, STR("a")));
	e->u.func = ex_successor(e->u.func);
	MUST(!ex_eval(&ctx, e, &v));
	CHECK(str_eq(v.u.s, STR("ab")));
	MUST(!ex_eval(
	    &ctx, call_by_id(1238, "text:\xc3\x89", "text:\xc3\xa9"), &v));
	CHECK(v.u.b);
	CHECK(!strcmp(calc("~*", "text:\xc3\x89", "text:\xc3\xa9"), "f"));
	calc_fini();
}

static void
successors_are_what_sql_resolves_to(void)
{
	const struct ex_func *f, *found;
	size_t retired = 0;

	for (size_t i = 0; (f = ex_func_at(i)); i++) {
		const struct ex_func *next = ex_successor(f);

		if (next == f)
			continue;
		retired++;
		MUST(!ex_find_func(calc_arena(), str_c(next->name), f->args,
		    f->n_args, &found));
		CHECK(found == next && next->ret == f->ret);
	}
	CHECK(retired == 25);
	calc_fini();
}

static void
stored_json_paths_equal_bound_ones(void)
{
	struct expr *stored =
	    call_by_id(1000004, "jsonb:{}", "text:{a, \"0\"}");
	struct expr *args[2] = {
	    calc_arg("jsonb:{}"), calc_arg("unknown:{a,0}")};
	struct expr *bound;

	MUST(!calc_bind("#>>", args, 2, &bound));
	CHECK(!ex_equal(stored, bound));
	ex_json_renew_path(calc_arena(), stored);
	CHECK(ex_equal(stored, bound));
	/* Only the new function reads this step as an index. */
	stored = call_by_id(1000004, "jsonb:[]", "text:{+0}");
	ex_json_renew_path(calc_arena(), stored);
	CHECK(stored->u.func->id == 1000004);
	calc_fini();
}

static void
collation_numbers_are_golden(void)
{
	static const struct {
		const char *name;
		uint32_t number;
	} golden[] = {{"default", 0}, {"C", 1}, {"POSIX", 2}, {"ucs_basic", 3},
	    {"C.utf8", 4}, {"de-x-icu", 0x20000085}, {"und-x-icu", 0x200055c4},
	    {"en-US-x-icu", 0x215980ae}, {"en_US.utf8", 0x415980ae},
	    {"en_US", 0x615980ae}, {"es-419-x-icu", 0x21b100b3},
	    {"zh-Hant-TW-x-icu", 0x294b8348}};
	static const char *const unknown[] = {"", "c", "de", "DE-x-icu",
	    "de-at-x-icu", "-x-icu", "de--x-icu", "xx-x-icu", "english_US",
	    "de-{{-x-icu", "en-US-US-x-icu"};
	uint32_t number;

	for (size_t i = 0; i < sizeof golden / sizeof *golden; i++) {
		MUST(ex_collation_find(str_c(golden[i].name), &number));
		CHECK(number == golden[i].number);
		CHECK(!strcmp(
		    ex_collation_name(calc_arena(), number), golden[i].name));
	}
	for (size_t i = 0; i < sizeof unknown / sizeof *unknown; i++)
		CHECK(!ex_collation_find(str_c(unknown[i]), &number));
	CHECK(!ex_collation_name(calc_arena(), UINT32_MAX));
	calc_fini();
}

#define SLOW_PATTERN STR("(a?){200}b")

/* Does what other fibers may do during a search: uses the same pattern, and
 * fills the cache with others. Cancels at the third call. */
static struct err *
crowd_the_cache(void *arg, struct arena *a)
{
	struct ex_ctx ctx = {.arena = a};
	int *calls = arg;
	bool found;

	for (int i = 0; i < 100; i++) {
		TRY(ex_are_test(&ctx, str_c(arena_printf(a, "x%d", i)), 0,
		    STR(""), &found));
		CHECK(!found);
	}
	TRY(ex_are_test(&ctx, SLOW_PATTERN, 0, STR("ab"), &found));
	CHECK(found);
	return ++*calls == 3 ? ERR(a, ERRCODE_QUERY_CANCELED, "cancelled")
			     : NULL;
}

static void
a_search_survives_yielding_and_obeys_cancel(void)
{
	int calls = 0;
	struct ex_env env = {.breathe = crowd_the_cache, .arg = &calls};
	struct ex_ctx ctx = {.arena = calc_arena(), .env = &env};
	char text[2000];
	bool found;

	memset(text, 'a', sizeof text);
	text[sizeof text - 1] = 'b';
	CHECK(err_is(ex_are_test(&ctx, SLOW_PATTERN, 0,
			 str_of(text, sizeof text), &found),
	    ERRCODE_QUERY_CANCELED));
	CHECK(calls == 3);
	MUST(!ex_are_test(
	    &ctx, SLOW_PATTERN, 0, str_of(text, sizeof text), &found));
	CHECK(found && calls > 3);
	ex_are_fini();
	calc_fini();
}

static void
patterns_of_any_size_are_bounded(void)
{
	static const char *const pieces[][3] = {{"(", "a", ")"},
	    {"(?=", "a", ")"}, {"(?:", "", "){255}"}, {"(", "a", ")+"}};
	static const int times[] = {101, 101, 5, 40};
	struct ex_ctx ctx = {.arena = calc_arena()};

	for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
		struct buf b;
		bool found;

		buf_init(&b, ctx.arena);
		for (int k = 0; k <= 2 * times[i]; k++)
			buf_str(&b,
			    str_c(pieces[i][(k >= times[i]) + (k > times[i])]));
		CHECK(
		    err_is(ex_are_test(&ctx, buf_view(&b), 0, STR("a"), &found),
			ERRCODE_INVALID_REGULAR_EXPRESSION));
	}
	calc_fini();
}

static void
text_search_definitions_are_golden(void)
{
#define SIMPLE "\4\1\0\0\0"
#define STEMS  "\4\2\7\7\0"
	const struct str golden =
	    STR("\1" STEMS STEMS SIMPLE SIMPLE SIMPLE SIMPLE SIMPLE SIMPLE
		    SIMPLE STEMS STEMS
		"\0\0\0" SIMPLE STEMS STEMS SIMPLE SIMPLE SIMPLE SIMPLE SIMPLE
		"\0");
	struct ex_ctx ctx = {.arena = calc_arena()};
	struct ts_config config;
	struct str bytes;

	MUST(!ex_ts_definition(&ctx,
	    val_int(EX_REGCONFIG, ex_ts_builtin(EX_REGCONFIG, STR("english"))),
	    &bytes));
	CHECK(str_eq(bytes, golden));
	CHECK(!ex_ts_config_read(ctx.arena, golden, &config));
	while (bytes.len--)
		CHECK(ex_ts_config_read(ctx.arena, bytes, &config) != NULL);
	calc_fini();
}

/* ICU's bytes vary by version, so only their encoding is fixed. */
static void
equality_keys_hold_six_bits_per_character(void)
{
	struct val key = val_str(EX_TEXT, STR("Ab é"));
	struct ex_ctx ctx = {.arena = calc_arena()};
	struct buf icu;

	MUST(!ex_sort_key(&ctx, val_str(EX_TEXT, STR("und")), key, &icu));
	MUST(!ex_equality_key(ctx.arena, STR("und"), &key));
	MUST(key.u.s.len == (icu.len * 8 + 5) / 6);
	for (size_t i = 0; i < icu.len * 8; i++)
		CHECK(((key.u.s.p[i / 6] - '0') >> (5 - i % 6) & 1) ==
		      (icu.p[i / 8] >> (7 - i % 8) & 1));
	CHECK(EX_USER_COLLATION(EX_COLLATE_NONDETERMINISTIC, 0x4000) ==
	      0x18004000);
	ex_collations_fini();
	calc_fini();
}

CU_MAIN("text",
    {"text_search_definitions_are_golden", text_search_definitions_are_golden},
    {"equality_keys_hold_six_bits_per_character",
	equality_keys_hold_six_bits_per_character},
    {"stored_ids_keep_their_results", stored_ids_keep_their_results},
    {"successors_are_what_sql_resolves_to",
	successors_are_what_sql_resolves_to},
    {"stored_json_paths_equal_bound_ones", stored_json_paths_equal_bound_ones},
    {"collation_numbers_are_golden", collation_numbers_are_golden},
    {"a_search_survives_yielding_and_obeys_cancel",
	a_search_survives_yielding_and_obeys_cancel},
    {"patterns_of_any_size_are_bounded", patterns_of_any_size_are_bounded})
