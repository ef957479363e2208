/* Snowball stemmers and stop words, by language. Each thread keeps its stemmers
 * and the stems of recent words, and frees them when it ends. */
#ifndef EXPR_FTS_STEM_H
#define EXPR_FTS_STEM_H

#include "base/arena.h"

#define EX_LANGUAGES 28

struct ex_language {
	const char *name;      /* "english" */
	struct str stop_words; /* sorted, each followed by a space */
};

/* NULL if there is no such language, or past the end. */
const struct ex_language *ex_language(struct str name);
const struct ex_language *ex_language_at(size_t n);

/* Returns the stem of a word in lower case, and says whether the word is a stop
 * word (`stop` may be NULL). The result is valid until the thread's next call,
 * so copy it before anything that may yield. */
struct str ex_stem(const struct ex_language *l, struct str word, bool *stop);
bool ex_is_stop_word(const struct ex_language *l, struct str word);

/* Identifies the release of the stemmers, as in "snowball-1a2b3c4d". */
const char *ex_stem_version(void);

#endif
