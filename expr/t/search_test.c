#include "expr/search/search.h"

#include <math.h>

#include "expr/func.h"
#include "expr/search/analyzer.h"
#include "regress/lib/cu.h"

static struct arena *a;
static uint32_t seed;

static void
begin(void)
{
	a = arena_new(NULL, "test");
	seed = 25;
}

static uint32_t
draw(uint32_t n)
{
	seed = seed * 1664525u + 1013904223u;
	return (seed >> 8) % n;
}

/* ---- analyzers ---- */

static void
put_token(const struct ex_token *t, void *arg)
{
	buf_printf(arg, "%.*s@%u:%u-%u ", STR_FMT(t->term), t->position,
	    t->start, t->end);
}

static const char *
tokens(const char *analyzer, enum ex_analysis how, const char *text)
{
	struct buf b;

	buf_init(&b, a);
	MUST(!ex_analyze(a, ex_analyzer_find(str_c(analyzer)), how, str_c(text),
	    put_token, &b));
	return buf_cstr(&b);
}

static void
analyzers_have_their_vectors(void)
{
	static const char *const cases[][3] = {
	    {"standard", "Don't e-mail a.b, 3.5 x_1 _ a@b:c",
		"don't@0:0-5 e@1:6-7 mail@2:8-12 a.b@3:13-16 3.5@4:18-21 "
		"x_1@5:22-25 a@6:28-29 b@7:30-31 c@8:32-33 "},
	    {"standard", "Stra\u00dfe\u2014\uff21 it\u2019s E\u0301 \U0001f600",
		"strasse@0:0-7 a@1:10-13 it's@2:14-20 \u00e9@3:21-24 "},
	    {"folding", "\u00c9t\u00e9 \u0141\u00f3d\u017a \u304c",
		"ete@0:0-5 lodz@1:6-13 \u304c@2:14-17 "},
	    {"keyword", " Two Words ", " Two Words@0:0-10 "},
	    {"keyword", "", ""},
	    {"whitespace", " A-b\u00a0c, ", "A-b@0:1-4 c,@1:6-8 "},
	    {"english", "The dog's running", "dog@1:4-9 run@2:10-17 "},
	    {"german", "die H\u00e4user", "haus@1:4-11 "},
	    {"standard", "a\xff\xc3 b", "a@0:0-1 b@1:4-5 "},
	};

	begin();
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_STR(tokens(cases[i][0], EX_ANALYZE_TERMS, cases[i][1]),
		    cases[i][2]);
	CHECK(!ex_analyzer_find(STR("English")));
	arena_free(a);
}

static void
ascii_gives_the_tokens_of_icu(void)
{
	static const char common[] = "aB12_.,;'\"";

	begin();
	for (int round = 0; round < 5000; round++) {
		char text[12] = "";

		for (uint32_t i = draw(sizeof text); i--;)
			text[i] =
			    (char)(draw(8) ? common[draw(sizeof common - 1)]
					   : (int)draw(127) + 1);
		MUST(!strcmp(tokens("standard", EX_ANALYZE_TERMS, text),
		    tokens("standard", EX_ANALYZE_BY_ICU, text)));
		arena_reset(a);
	}
	arena_free(a);
}

/* Both separators have three bytes, but only the spaces end a piece. */
static void
a_long_piece_has_the_tokens_of_its_sentences(void)
{
	static const char *const words[] = {
	    "日本語の文章", "ภาษาไทย", "Müller", "3.5"};
	struct buf whole, pieces;

	begin();
	buf_init(&whole, a);
	buf_init(&pieces, a);
	while (whole.len < 140000) {
		const char *word = words[draw(4)];

		buf_printf(&whole, "。%s", word);
		buf_printf(&pieces, "   %s", word);
	}
	CHECK(!strcmp(tokens("standard", EX_ANALYZE_TERMS, buf_cstr(&whole)),
	    tokens("standard", EX_ANALYZE_TERMS, buf_cstr(&pieces))));
	arena_free(a);
}

static void
check_initial(const struct ex_token *t, void *arg)
{
	MUST(t->term.p[0] == ((const char *)arg)[t->start]);
}

/* Sieves rely on it. */
static void
english_stems_keep_their_first_letter(void)
{
	static const char *const parts[] = {"y", "i", "e", "s", "'s", "ing",
	    "ed", "ies", "ly", "sk", "d", "ation", "ful", "_", "1"};

	begin();
	for (int round = 0; round < 5000; round++) {
		char *text = arena_printf(a, "%s%s%s", parts[draw(15)],
		    parts[draw(15)], draw(2) ? parts[draw(15)] : "");

		MUST(!ex_analyze(a, ex_analyzer_find(STR("english")),
		    EX_ANALYZE_TERMS, str_c(text), check_initial, text));
	}
	arena_free(a);
}

static void
terms_are_counted_and_sorted(void)
{
	struct ex_terms t;
	struct buf b;

	begin();
	buf_init(&b, a);
	for (int i = 0; i < 600; i++)
		buf_printf(&b, "the w%03d ", 199 - i % 200);
	MUST(!ex_search_terms(
	    a, STR("english"), val_str(EX_TEXT, buf_view(&b)), &t));
	MUST(t.n == 200 && t.length == 600);
	for (uint32_t i = 0; i < t.n; i++)
		CHECK(t.list[i].count == 3 &&
		      str_eq(
			  t.list[i].bytes, str_c(arena_printf(a, "w%03u", i))));
	CHECK(!ex_search_terms(a, STR("standard"), val_int(EX_INT8, 1), &t) &&
	      !t.n);
	CHECK(ex_search_terms(a, STR("other"), val_null(EX_TEXT), &t) != NULL);
	arena_free(a);
}

/* ---- queries ---- */

static struct ex_search *
compiled(const char *text, const char *analyzer)
{
	struct ex_search *s = NEW(a, struct ex_search);

	*s = (struct ex_search){.form = EX_SEARCH_SYNTAX,
	    .index = 7,
	    .text = str_c(text),
	    .fields = NEW_N(a, struct ex_search_field, 2),
	    .n_fields = 2};
	for (uint32_t i = 0; i < 2; i++)
		s->fields[i] =
		    (struct ex_search_field){.name = i ? STR("y") : STR("x"),
			.analyzer = ex_analyzer_find(str_c(analyzer)),
			.column = i,
			.boost = i ? 1000 : 2000};
	MUST(!ex_search_compile(a, s));
	return s;
}

static struct val
call(uint32_t func, struct str query, const char *x, const char *y)
{
	struct expr *args[3] = {ex_const(a, val_str(EX_BYTEA, query)),
	    ex_const(a, val_str(EX_TEXT, str_c(x))),
	    ex_const(a, val_str(EX_TEXT, str_c(y)))};
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct val v;

	MUST(!ex_eval(&ctx, ex_call(a, ex_func(func), args, 3), &v));
	return v;
}

static void
the_compiled_form_has_its_vector(void)
{
	const struct str vector = STR("\x01\x03\x07\x0e"
				      "-x:a* +y:\"b c\""
				      "\x02"
				      "\x01x\x08standard\x00\xd0\x0f"
				      "\x01y\x08standard\x01\xe8\x07"
				      "\x03"
				      "\x00\x01\x01"
				      "a"
				      "\x01\x00\x01"
				      "b"
				      "\x01\x00\x01"
				      "c"
				      "\x05"
				      "\x02\x00\x02\x00"
				      "\x00\x02\x00\x00"
				      "\x01\x01\x02\x00"
				      "\x00\x01\x00\x01"
				      "\x00\x01\x01\x02"
				      "\x00");
	struct ex_search *s, *back;

	begin();
	s = compiled("-x:a* +y:\"b c\"", "standard");
	CHECK(str_eq(ex_search_encode(a, s), vector));
	MUST(!ex_search_decode(a, vector, &back));
	CHECK(back->has_phrases && ex_search_same(s, back));
	for (size_t n = 0; n < vector.len; n++)
		CHECK(err_is(ex_search_decode(a, str_of(vector.p, n), &back),
		    ERRCODE_INVALID_BINARY_REPRESENTATION));
	CHECK(err_is(ex_search_decode(a, STR("\x02"), &back),
	    ERRCODE_FEATURE_NOT_SUPPORTED));
	arena_free(a);
}

static void
a_score_is_bm25(void)
{
	struct ex_search *s;
	struct val v;

	begin();
	s = compiled("x:a", "standard");
	s->rows = 10;
	s->fields[0].words = 80;
	s->leaves[0].rows = 2;
	ex_search_weigh(s);
	v = call(EX_FN_SEARCH_SCORE, ex_search_encode(a, s), "a b A c", "a");
	/* 2 * ln(4.4) * 2 * 2.2 / (2 + 1.2 * (0.25 + 0.75 * 4 / 8)) */
	CHECK(fabs(v.u.d - 4.741134531) < 1e-9);
	arena_free(a);
}

static void
put_random_query(struct buf *b, int depth)
{
	static const char *const joints[] = {" ", " ", " AND ", " OR "};
	static const char *const signs[] = {"", "", "", "+", "-", "NOT "};
	static const char *const words[] = {
	    "a", "b", "cd", "ce", "c*", "x:a", "y:b", "\"a b\"", "?"};

	for (uint32_t n = draw(3) + 1; n--;) {
		buf_str(b, str_c(signs[draw(6)]));
		if (depth && !draw(3)) {
			buf_u8(b, '(');
			put_random_query(b, depth - 1);
			buf_u8(b, ')');
		} else {
			buf_str(b, str_c(words[draw(9)]));
		}
		buf_str(b, str_c(n ? joints[draw(4)] : ""));
	}
}

static const char *
random_text(void)
{
	static const char *const words[] = {
	    "a ", "B ", "cd ", "ce ", "z ", "The ", "toe ", "\u00e9 "};
	struct buf b;

	buf_init(&b, a);
	for (uint32_t n = draw(8); n--;)
		buf_str(&b, str_c(words[draw(8)]));
	return buf_cstr(&b);
}

static struct ex_search_hit
hit_of(const struct ex_terms *t, struct str term, bool prefix)
{
	for (uint32_t i = 0; i < t->n; i++)
		if (prefix ? str_has_prefix(t->list[i].bytes, term)
			   : str_eq(t->list[i].bytes, term))
			return (struct ex_search_hit){
			    t->list[i].count, t->length};
	return (struct ex_search_hit){0, 0};
}

static bool
satisfies(const struct ex_terms *row, const struct ex_term_query *q)
{
	if (q->op == EX_TERM_IS || q->op == EX_TERM_PREFIX)
		return hit_of(&row[q->column], q->term, q->op == EX_TERM_PREFIX)
		    .count;
	for (uint32_t i = 0; i < q->n_args; i++)
		if (satisfies(row, &q->args[i]) == (q->op == EX_TERM_OR))
			return q->op == EX_TERM_OR;
	return q->op == EX_TERM_AND || q->op == EX_TERM_ANY;
}

/* Returns whether the row matches. */
static bool
compare_on_a_row(const struct ex_search *s)
{
	const char *texts[2] = {random_text(), random_text()};
	struct str bytes = ex_search_encode(a, s);
	struct ex_term_query q = ex_search_term_query(a, s);
	bool matches = call(EX_FN_SEARCH_MATCH, bytes, texts[0], texts[1]).u.b;
	struct ex_search_hit hits[16];
	struct ex_terms row[2];
	double score;

	for (int i = 0; i < 2; i++)
		MUST(!ex_search_terms(a,
		    str_c(ex_analyzer_name(s->fields[i].analyzer)),
		    val_str(EX_TEXT, str_c(texts[i])), &row[i]));
	MUST(!matches || satisfies(row, &q));
	if (s->has_phrases)
		return matches;
	for (uint32_t i = 0; i < s->n_leaves; i++)
		hits[i] = hit_of(&row[s->leaves[i].field], s->leaves[i].term,
		    s->leaves[i].prefix);
	MUST(ex_search_rank(s, hits, NULL, &score) == matches);
	MUST(score == call(EX_FN_SEARCH_SCORE, bytes, texts[0], texts[1]).u.d);
	return matches;
}

static void
index_entries_and_rows_agree(void)
{
	unsigned matches = 0;

	begin();
	for (int round = 0; round < 1000; round++) {
		struct ex_search *s;
		struct buf b;

		buf_init(&b, a);
		put_random_query(&b, 3);
		s = compiled(buf_cstr(&b), round % 2 ? "english" : "standard");
		s->rows = 97;
		s->fields[0].words = s->fields[1].words = 211;
		for (uint32_t i = 0; i < s->n_leaves; i++)
			s->leaves[i].rows = draw(120);
		ex_search_weigh(s);
		for (int row = 0; row < 5; row++)
			matches += compare_on_a_row(s);
		arena_reset(a);
	}
	CHECK(matches > 1000 && matches < 4000);
	arena_free(a);
}

CU_MAIN("search",
    {"analyzers_have_their_vectors", analyzers_have_their_vectors},
    {"ascii_gives_the_tokens_of_icu", ascii_gives_the_tokens_of_icu},
    {"a_long_piece_has_the_tokens_of_its_sentences",
	a_long_piece_has_the_tokens_of_its_sentences},
    {"english_stems_keep_their_first_letter",
	english_stems_keep_their_first_letter},
    {"terms_are_counted_and_sorted", terms_are_counted_and_sorted},
    {"the_compiled_form_has_its_vector", the_compiled_form_has_its_vector},
    {"a_score_is_bm25", a_score_is_bm25},
    {"index_entries_and_rows_agree", index_entries_and_rows_agree})
