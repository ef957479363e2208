/* The simple tests of a filter: filter.c prepares them, filter_run.c runs them.
 * A test holds if its condition is true; NULL and false are not told apart. */
#ifndef EXPR_PUSHDOWN_FILTER_INT_H
#define EXPR_PUSHDOWN_FILTER_INT_H

#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"

enum test_kind {
	TEST_RANGE,   /* min <= column <= max */
	TEST_BITMAP,  /* the same, and bit column - min is set */
	TEST_HASHED,  /* the column is in `set` */
	TEST_COMPARE, /* the column against `constant` */
	TEST_LIKE,    /* `constant` is a pattern whose only wildcard is % */
	TEST_NULL,
	TEST_PAIR, /* two integer columns */
	TEST_AND,
	TEST_OR
};

/* The outcomes of a comparison, as bits. */
enum { LESS = 1, EQUAL = 2, GREATER = 4 };

struct test {
	enum test_kind kind;
	uint32_t column, other;
	bool negated;     /* RANGE, BITMAP, HASHED, LIKE, NULL */
	unsigned accepts; /* COMPARE, PAIR: outcomes */
	int64_t min, max;
	const uint8_t *bits;
	struct ex_keymap *set;
	struct val constant;
	int (*cmp)(struct val x, struct val y); /* NULL: by bytes */
	struct test *args;
	uint32_t n_args;
};

struct ex_filter {
	struct test simple; /* an AND */
	uint32_t n_packed;  /* its first tests came as packed lists */
	const struct expr **rest;
	uint32_t n_rest;
};

#endif
