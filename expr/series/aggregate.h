/* Aggregates over the number arrays of chunks. */
#ifndef EXPR_SERIES_AGGREGATE_H
#define EXPR_SERIES_AGGREGATE_H

#include "expr/agg/agg.h"

/* Values of one type, none of them NULL, as in ex_chunk_column.numbers. */
struct ex_numbers {
	uint32_t type;
	const int64_t *p; /* NULL for count(*) */
	uint32_t n;       /* at least 1 */
};

/* Adds the values to an aggregate with one argument, or to count(*). The result
 * is that of ex_agg_add for each, except for the rounding of float sums. */
struct err *ex_agg_add_numbers(
    const struct ex_agg_ctx *c, void *state, const struct ex_numbers *v);

#endif
