/* Word boundaries in a long text without separators. ICU divides a whole run of
 * Chinese or Thai in one call, and would find other words in parts of it. */
#ifndef EXPR_SEARCH_WORD_BREAKS_H
#define EXPR_SEARCH_WORD_BREAKS_H

#include <unicode/ubrk.h>

#include "base/arena.h"

/* Returns a bitmap, in `a`, with a bit for each byte offset up to
 * text.len at which a word begins or ends. Polls the guard meanwhile. */
const uint8_t *ex_word_breaks(
    struct arena *a, struct str text, UErrorCode *status);

#endif
