/* PostgreSQL's hash of a byte string. The placement of rows in hash partitions
 * depends on it, so it must never change. */
#ifndef EXPR_TEXT_LOOKUP3_H
#define EXPR_TEXT_LOOKUP3_H

#include "base/str.h"

uint64_t ex_lookup3(struct str s, uint64_t seed);

#endif
