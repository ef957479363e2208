/* The functions behind TABLESAMPLE. A row is in the sample if a seeded hash of
 * its primary key is small enough. The result is therefore the same on every
 * replica, in every plan, and when a scan is retried. */
#ifndef EXPR_SAMPLE_TABLE_SAMPLE_H
#define EXPR_SAMPLE_TABLE_SAMPLE_H

enum {
	EX_FN_SAMPLE_FRACTION = 2140010, /* checks and converts a percentage */
	EX_FN_SAMPLE_SEED,               /* checks a seed */
	EX_FN_IN_SAMPLE                  /* (ctid, fraction, seed) */
};

#endif
