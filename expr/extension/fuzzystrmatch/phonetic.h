/* Phonetic codes from ordered tables of rules. At each position of the word,
 * the first rule whose condition holds applies. A byte without a rule is
 * silent.
 *
 * A condition is a list of clauses joined by &. A clause is a list of patterns
 * joined by |, and a leading ! negates it. In a pattern:
 *
 *   .     marks the current position; without it, the pattern must begin with
 *         ^ or end with $
 *   ^ $   the positions just before and just after the word
 *   ?     any byte             a     any letter
 *   [AB]  one of these bytes   " "   a space, or any position after the word
 *
 * The pattern ~ holds for a word with W, K or CZ, which counts as Slavic or
 * Germanic. The pattern = holds if the previous byte equals the current one. */
#ifndef EXPR_EXTENSION_FUZZYSTRMATCH_PHONETIC_H
#define EXPR_EXTENSION_FUZZYSTRMATCH_PHONETIC_H

#include "base/buf.h"

struct ex_sound_rule {
	const char
	    *letters; /* the current byte is one of these; NULL ends a table */
	const char *condition; /* empty: always */
	const char *code; /* "X/S": primary and alternate; "*": the letter */
	unsigned advance;
	const char *absorbs; /* a following byte among these is passed too */
};

extern const struct ex_sound_rule ex_metaphone_rules[];
extern const struct ex_sound_rule ex_double_metaphone_rules[];

/* Returns 0 unless c is an ASCII letter. */
static inline char
ex_sound_letter(char c)
{
	char upper = (char)(c & ~0x20);

	return (char)(upper >= 'A' && upper <= 'Z' ? upper : 0);
}

/* Returns the first `limit` bytes of the word's code. It polls. */
struct str ex_sound_code(struct arena *a, const struct ex_sound_rule *rules,
    struct str text, bool alternate, size_t limit);

#endif
