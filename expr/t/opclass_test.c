/* The stored terms of extensions' operator classes, and EX_TERM_SOME. */
#include "expr/extension/ltree/ltree.h"
#include "expr/extension/pg_trgm/trigram.h"
#include "expr/inverted/request.h"
#include "regress/lib/cu.h"

static void
check_terms(void (*terms)(struct ex_term_set *, struct val), struct val v,
    const char *want)
{
	struct ex_term_set s = ex_term_set_new(arena_new(NULL, "test"));

	terms(&s, v);
	for (const struct ex_term *t = s.list; t < s.list + s.n; t++)
		for (size_t i = 0; i < t->bytes.len; i++)
			buf_printf(&s.term, "%s%02x", i ? "" : " ",
			    (uint8_t)t->bytes.p[i]);
	CHECK_STR(buf_cstr(&s.term) + 1, want);
	arena_free(s.arena);
}

static void
terms_keep_their_format(void)
{
	check_terms(ex_trigram_terms, val_str(EX_TEXT, STR("Ab-\u00c9")),
	    "20206132 20616230 61622030 e69b5430 e82c4830");
	check_terms(ex_ltree_terms, val_str(EX_LTREE, STR("a.b")),
	    "4c61 41e6c632b61e964e1f 4c62 45e8b979c9572dc50c");
}

static struct str
distinct_trigram_terms(struct arena *a, struct str text)
{
	struct ex_term_set s = ex_term_set_new(a);
	struct ex_terms terms;

	ex_trigram_terms(&s, val_str(EX_TEXT, text));
	terms = ex_term_set_distinct(&s);
	for (uint32_t i = 0; i < terms.n; i++)
		buf_str(&s.term, terms.list[i].bytes);
	return buf_view(&s.term);
}

/* A long text is scanned in pieces, which end inside words. */
static void
repetition_adds_no_trigram_terms(void)
{
	const struct str words = STR("long w\u00f6rds, repeated it ");
	struct arena *a = arena_new(NULL, "test");
	struct buf text;

	buf_init(&text, a);
	for (int i = 0; i < 10000; i++)
		buf_str(&text, words);
	CHECK(str_eq(distinct_trigram_terms(a, buf_view(&text)),
	    distinct_trigram_terms(a, words)));
	arena_free(a);
}

static void
a_threshold_keeps_its_format(void)
{
	const struct str golden = STR("\1\1\0\7\3\2\2\0\1t\2\0\1t\2\0\1t");
	struct arena *a = arena_new(NULL, "test");
	struct ex_term_request r;
	struct buf b;

	buf_init(&b, a);
	MUST(!ex_term_request_decode(a, golden, &r));
	CHECK(r.query.op == EX_TERM_SOME && r.query.least == 2);
	ex_term_request_encode(&b, &r);
	CHECK(str_eq(buf_view(&b), golden));
	b.p[5] = 4;
	CHECK(ex_term_request_decode(a, buf_view(&b), &r) != NULL);
	arena_free(a);
}

static void
omitted_terms_lower_a_threshold(void)
{
	struct ex_term_query args[EX_TERM_SOME_MAX + 5];
	uint32_t n = sizeof args / sizeof *args;

	for (uint32_t i = 0; i < n; i++)
		args[i] = (struct ex_term_query){EX_TERM_IS, .term = STR("t")};
	CHECK(ex_term_some(8, args, n).least == 3);
	CHECK(ex_term_some(5, args, n).op == EX_TERM_ANY);
}

CU_MAIN("opclass", {"terms_keep_their_format", terms_keep_their_format},
    {"repetition_adds_no_trigram_terms", repetition_adds_no_trigram_terms},
    {"a_threshold_keeps_its_format", a_threshold_keeps_its_format},
    {"omitted_terms_lower_a_threshold", omitted_terms_lower_a_threshold})
