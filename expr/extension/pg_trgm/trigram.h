/* Trigrams and the similarity of texts.
 *
 * A word is a run of Unicode letters and digits, in lower case. Its trigrams
 * are the runs of three characters, after two blanks are put before it and one
 * after it. A trigram is 24 bits: its bytes if it is ASCII, and otherwise the
 * hash that PostgreSQL's show_trgm prints. Indexes store these numbers. */
#ifndef EXPR_EXTENSION_PG_TRGM_TRIGRAM_H
#define EXPR_EXTENSION_PG_TRGM_TRIGRAM_H

#include "expr/func.h"
#include "expr/inverted/opclass.h"

struct ex_trigram {
	uint32_t code;
	/* The character that follows: a blank at the end of the word, and 0
	 * after that blank or before a wildcard. */
	uint32_t next;
	bool first, last; /* of its word */
};

/* In the order of the text, with repetitions. */
struct ex_trigrams {
	struct ex_trigram *list;
	uint32_t n, cap;
};

/* Distinct codes in ascending order. */
struct ex_trigram_set {
	uint32_t *codes;
	uint32_t n;
};

/* Returns the lower case of a letter or digit, and a blank for the rest. */
uint32_t ex_trigram_char(uint32_t c);
struct ex_trigrams ex_trigrams_of(struct arena *a, struct str text);
/* Passes the same trigrams to `take`, and needs a fixed amount of memory. */
void ex_trigrams_in_pieces(struct arena *a, struct str text,
    void (*take)(void *arg, struct ex_trigrams piece), void *arg);
/* Returns trigrams that every text has which matches the ILIKE pattern. */
struct ex_trigrams ex_trigrams_of_pattern(struct arena *a, struct str pattern);
struct ex_trigram_set ex_trigram_set_of(struct arena *a, struct str text);

/* The Jaccard index of two sets with these sizes and this intersection. */
static inline float
ex_trigram_ratio(uint32_t x, uint32_t y, uint32_t shared)
{
	return shared ? (float)shared / (float)(x + y - shared) : 0;
}

float ex_similarity(struct ex_trigram_set x, struct ex_trigram_set y);
/* Returns the similarity of x to the best run of the text's trigrams. */
float ex_word_similarity(struct arena *a, struct ex_trigram_set x,
    struct str text, bool whole_words);

/* Function ids are EX_TRGM_ID(result, measure). */
enum ex_trgm_measure {
	EX_TRGM_WHOLE,
	EX_TRGM_WORD,
	EX_TRGM_WORD_FLIPPED,
	EX_TRGM_STRICT,
	EX_TRGM_STRICT_FLIPPED
};
enum ex_trgm_result {
	EX_TRGM_SIMILARITY,
	EX_TRGM_DISTANCE,
	EX_TRGM_REACHES_SETTING,
	EX_TRGM_REACHES /* the threshold is the third argument */
};
#define EX_TRGM_ID(result, measure)                                            \
	(2030000u + 10u * EX_TRGM_##result + (measure))

/* Whether f compares a similarity with a threshold. */
static inline bool
ex_trgm_is_test(const struct ex_func *f)
{
	return f->id >= EX_TRGM_ID(REACHES_SETTING, EX_TRGM_WHOLE) &&
	       f->id <= EX_TRGM_ID(REACHES, EX_TRGM_STRICT_FLIPPED);
}

/* Returns the argument that a word similarity looks for in the other one. */
static inline uint32_t
ex_trgm_sought(enum ex_trgm_measure m)
{
	return m == EX_TRGM_WORD_FLIPPED || m == EX_TRGM_STRICT_FLIPPED;
}

/* ---- trigram_index.c: the operator classes ---- */

void ex_trigram_terms(struct ex_term_set *out, struct val v);
struct ex_term_query ex_trigram_query(
    struct arena *a, const struct ex_term_condition *c);

/* ---- trigram_regex.c ---- */

#define EX_TRGM_PATTERNS_MAX 32u
struct ex_like_patterns {
	struct buf *list;
	uint32_t n;
};
/* Returns at least one pattern for ex_trigrams_of_pattern. A text that matches
 * the regular expression has the trigrams of one of them. */
struct ex_like_patterns ex_regex_patterns(
    struct arena *a, struct str regex, unsigned flags);

#endif
