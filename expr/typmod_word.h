/* Type modifiers that are words, as in geometry(Point, 4326). A syntax tree has
 * only numbers as modifiers, so each word that a type knows has a number, which
 * is below all that a type takes as such. */
#ifndef EXPR_TYPMOD_WORD_H
#define EXPR_TYPMOD_WORD_H

#include <stdbool.h>
#include <stdint.h>

struct buf;

/* Reads an identifier or string, which may also spell an integer. */
bool ex_typmod_word_in(const char *text, int32_t *mod);
bool ex_typmod_is_word(int32_t mod);
/* Appends the word or the number. */
void ex_typmod_word_out(struct buf *b, int32_t mod);

#endif
