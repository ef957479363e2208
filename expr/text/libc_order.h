/* The built-in order: that of en_US.UTF-8 in the GNU C library 2.36, which
 * follows ISO 14651. Texts compare by their letters and digits, then by their
 * accents, then by case, and last by their blanks, punctuation and symbols.
 *
 * Its tables and keys never change, so indexes and partitions in this order do
 * not depend on any library (golden values in t/locale_test.c). */
#ifndef EXPR_TEXT_LIBC_ORDER_H
#define EXPR_TEXT_LIBC_ORDER_H

#include "base/buf.h"

#define EX_LIBC_ORDER_VERSION "2.36"

/* Writes as much of the sort key as fits, and returns its whole length. As in
 * ICU's keys, the byte 1 ends a level, and no byte is 0. `fold` maps each
 * character first, and may be NULL. It polls only for a text that is too long
 * for an index. */
size_t ex_libc_sort_key(
    struct str text, uint32_t (*fold)(uint32_t c), uint8_t *key, size_t size);
/* Compares only the first level of two keys, without making them. */
int ex_libc_compare_letters(struct str x, struct str y);
/* Returns as much of a prefix as has the same first level whatever follows. */
struct str ex_libc_stable_prefix(struct str prefix);

#endif
