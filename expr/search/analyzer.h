/* Analyzers cut text into tokens.
 *
 * The word analyzers first split at the ASCII characters that are never part of
 * a word. A piece that is all ASCII is then divided by the rules of Unicode's
 * word boundaries (UAX 29) directly, and any other piece by ICU. The tokens of
 * a released analyzer must not change, because indexes store them. */
#ifndef EXPR_SEARCH_ANALYZER_H
#define EXPR_SEARCH_ANALYZER_H

#include "expr/val.h"

struct ex_analyzer;

/* Returns NULL for an unknown name. */
const struct ex_analyzer *ex_analyzer_find(struct str name);
const char *ex_analyzer_name(const struct ex_analyzer *an);
/* An analyzer that was corrected has several revisions, such as "french" and
 * "french/2". An index keeps the one that it was created with. These return the
 * name of the newest revision, and the name that users see. */
struct str ex_analyzer_newest(struct str name);
struct str ex_analyzer_family(struct str name);
/* Returns all names, separated by commas. */
const char *ex_analyzer_names(struct arena *a);

struct ex_token {
	struct str term;     /* never empty; valid during the callback only */
	uint32_t position;   /* from 0; stop words count */
	uint32_t start, end; /* byte offsets in the text */
};

typedef void ex_token_fn(const struct ex_token *t, void *arg);

enum ex_analysis {
	EX_ANALYZE_TERMS,
	EX_ANALYZE_WORDS, /* neither stems nor drops stop words */
	EX_ANALYZE_BY_ICU /* as TERMS without the ASCII path, for tests */
};

/* Calls fn for each token of the text, in order. Work space comes from `a`. */
struct err *ex_analyze(struct arena *a, const struct ex_analyzer *an,
    enum ex_analysis how, struct str text, ex_token_fn *fn, void *arg);

/* Lets a caller that looks for a few terms skip most other words before they
 * are stemmed. It begins zeroed. */
struct ex_sieve {
	bool initials[256]; /* the first bytes of the terms */
	uint8_t stops[512]; /* a bit for each hash of a possible stop word */
};

/* Makes the number of skipped terms exact. */
void ex_sieve_count_terms(struct ex_sieve *s);
/* As ex_analyze for terms, but may skip one whose first byte is not wanted, and
 * then adds 1 to *skipped. */
struct err *ex_analyze_sieved(struct arena *a, const struct ex_analyzer *an,
    const struct ex_sieve *sieve, struct str text, ex_token_fn *fn, void *arg,
    uint32_t *skipped);

#endif
