/* The spellings of numbers that PostgreSQL 16 added: the prefixes 0x, 0o and
 * 0b, and single underscores between digits. */
#ifndef EXPR_NUMERIC_DIGITS_H
#define EXPR_NUMERIC_DIGITS_H

#include "base/err.h"

/* Returns the base that the text's prefix of two characters selects, or 10. */
int num_radix(struct str s);
/* Returns the end of the digits that begin at `from`. An underscore belongs to
 * them if a digit follows it, and a digit or the prefix precedes it. */
size_t num_digits_end(struct str s, size_t from, int radix);
/* As num_parse, with these spellings. */
struct err *num_parse_spelled(
    struct arena *a, struct str text, struct str *out);

#endif
