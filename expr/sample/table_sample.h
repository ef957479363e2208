/* The functions behind TABLESAMPLE. A row is in the sample if a seeded hash of
 * its primary key is small enough. The result is therefore the same on every
 * replica, in every plan, and when a scan is retried. */
#ifndef EXPR_SAMPLE_TABLE_SAMPLE_H
#define EXPR_SAMPLE_TABLE_SAMPLE_H

#include <stdbool.h>
#include <stdint.h>

enum {
	EX_FN_SAMPLE_FRACTION = 2140010, /* checks and converts a percentage */
	EX_FN_SAMPLE_SEED,               /* checks a seed */
	EX_FN_IN_SAMPLE,                 /* (ctid, fraction, seed) */
	EX_FN_IN_BLOCK_SAMPLE,           /* (integer key, fraction, seed) */
	EX_FN_SAMPLE_SIZE,               /* checks a number of rows */
	EX_FN_SAMPLE_TIME, /* (milliseconds, rows of the table): a percentage */
};

/* For SYSTEM, so many consecutive values of an integer key stand for a page. */
#define EX_SAMPLE_BLOCK 128

/* Returns the first key of the block that contains `key`. */
static inline int64_t
ex_sample_block(int64_t key)
{
	return key & -EX_SAMPLE_BLOCK;
}

bool ex_in_block_sample(int64_t key, double share, double seed);

#endif
