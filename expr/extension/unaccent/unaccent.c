#include "expr/extension/unaccent/unaccent.h"

#include <stdlib.h>
#include <unicode/utf8.h>

#include "base/guard.h"
#include "expr/extension/extension.h"
#include "expr/fts/definition.h"

static const struct rule {
	UChar32 from;
	char to[6];
} rules[] = {
#include "expr/extension/unaccent/rules.def"
};

static int
by_character(const void *c, const void *rule)
{
	return *(const UChar32 *)c - ((const struct rule *)rule)->from;
}

bool
ex_unaccent(struct buf *out, struct str text)
{
	const uint8_t *bytes = (const uint8_t *)text.p;
	size_t copied = 0;

	for (size_t at = 0; at < text.len;) {
		const struct rule *r;
		size_t start = at;
		UChar32 c;

		guard_poll();
		U8_NEXT(bytes, at, text.len, c);
		if (c < rules[0].from)
			continue;
		r = bsearch(&c, rules, sizeof rules / sizeof *rules,
		    sizeof *rules, by_character);
		if (!r)
			continue;
		buf_put(out, text.p + copied, start - copied);
		buf_str(out, str_c(r->to));
		copied = at;
	}
	if (copied)
		buf_str(out, str_skip(text, copied));
	return copied;
}

BODY(unaccent)
{
	struct val dictionary =
	    n > 1 ? args[0] : val_int(EX_REGDICTIONARY, TS_UNACCENT_DICTIONARY);
	struct str text = args[n - 1].u.s;
	enum ts_verdict verdict;

	TRY(ex_ts_look_up(ctx, dictionary, &text, &verdict));
	/* Another kind of dictionary may find a stop word, which is kept. */
	ex_set_str(out,
	    verdict == TS_RECOGNIZED && !text.len ? args[n - 1].u.s : text);
	return NULL;
}

/* PostgreSQL's are only stable, because its rules are in a file. These are
 * immutable, so nodes compute them for filters and indexes. */
static const struct ex_func funcs[] = {
    FN(2080020, "unaccent.unaccent", unaccent, EX_TEXT, EX_TEXT),
    FN(2080021, "unaccent.unaccent", unaccent, EX_TEXT, EX_REGDICTIONARY,
	EX_TEXT),
    FN(EX_FN_DEFINED(2080021), "skaidb.unaccent", unaccent, EX_TEXT, EX_BYTEA,
	EX_TEXT),
};
static EX_FUNCS(area);
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(unaccent, .name = "unaccent", .version = "1.1",
    .comment = "accent removal, as a function and for text search",
    EX_WITH(areas));
