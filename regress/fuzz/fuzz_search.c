/* Search queries. A first byte of 1 begins a compiled query. Any other picks
 * the form and an analyzer for the text of a query, which follows. Whatever is
 * accepted must survive the codec, and match, score and highlight its text. */
#include <math.h>

#include "expr/func.h"
#include "expr/search/analyzer.h"
#include "expr/search/search.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct val
call(struct arena *a, uint32_t func, const struct val *vals, uint32_t n)
{
	struct expr **args = NEW_N(a, struct expr *, n);
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct val v;
	struct err *e;

	for (uint32_t i = 0; i < n; i++)
		args[i] = ex_const(a, vals[i]);
	e = ex_eval(&ctx, ex_call(a, ex_func(func), args, n), &v);
	ASSERT(!e && !v.null);
	return v;
}

static void
use(struct arena *a, struct str bytes, const struct ex_search *s)
{
	struct val query = val_str(EX_BYTEA, bytes);
	struct val text = val_str(EX_TEXT, s->text);
	struct val row[EX_SEARCH_FIELDS_MAX + 1] = {query};
	struct val marking[] = {text, val_int(EX_INT4, 1 + bytes.len % 40),
	    val_str(EX_TEXT, STR("[")), val_str(EX_TEXT, STR("]")), query,
	    val_int(EX_INT4, 0)};
	struct val matches, score, snippet;

	ASSERT(str_eq(ex_search_encode(a, s), bytes));
	if (!s->n_nodes)
		return;
	for (uint32_t i = 0; i < s->n_fields; i++)
		row[1 + i] = text;
	matches = call(a, EX_FN_SEARCH_MATCH, row, s->n_fields + 1);
	score = call(a, EX_FN_SEARCH_SCORE, row, s->n_fields + 1);
	ASSERT(isfinite(score.u.d) && (matches.u.b || score.u.d == 0));
	ASSERT(!matches.u.b || ex_search_term_query(a, s).op != EX_TERM_NONE);
	snippet = call(a, EX_FN_SEARCH_HIGHLIGHT, marking, 6);
	ASSERT(str_utf8(snippet.u.s, NULL));
	ASSERT(
	    !snippet.u.s.len || !memchr(snippet.u.s.p, '<', snippet.u.s.len));
}

static void
from_text(struct arena *a, uint8_t choice, struct str text)
{
	static const char *const analyzers[] = {
	    "standard", "folding", "keyword", "whitespace"};
	struct ex_search_field fields[2] = {
	    {.name = STR("title"),
		.analyzer = ex_analyzer_find(str_c(analyzers[choice / 4 % 4])),
		.boost = 3000},
	    {.name = STR("body"),
		.analyzer = ex_analyzer_find(STR("english")),
		.column = 1,
		.boost = 1000}};
	struct ex_search s = {
	    .form = choice % 4, .text = text, .fields = fields, .n_fields = 2};
	struct ex_search *back;
	struct str bytes;
	struct err *e;

	if (ex_search_compile(a, &s))
		return;
	ex_search_weigh(&s);
	bytes = ex_search_encode(a, &s);
	e = ex_search_decode(a, bytes, &back);
	ASSERT(!e && back->has_phrases == s.has_phrases);
	use(a, bytes, back);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ex_search *s;
	struct arena *a;

	if (!size)
		return 0;
	a = arena_new(NULL, "fuzz");
	if (data[0] != 1)
		from_text(a, data[0], str_of(data + 1, size - 1));
	else if (!ex_search_decode(a, str_of(data, size), &s))
		use(a, str_of(data, size), s);
	arena_free(a);
	return 0;
}
