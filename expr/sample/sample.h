/* A random sample of a table's rows in bounded memory
 * (doc/internals/statistics.md).
 *
 * A row's priority is a hash of its key, and the sample has exactly the rows
 * whose priority is at most the threshold. So lowering the threshold shrinks a
 * sample without bias, and samples of disjoint rows can be merged. */
#ifndef EXPR_SAMPLE_SAMPLE_H
#define EXPR_SAMPLE_SAMPLE_H

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "expr/large.h"

#define EX_SKETCH_BITS      11u
#define EX_SKETCH_REGISTERS (1u << EX_SKETCH_BITS)
#define EX_SKETCH_COLUMNS   256u /* columns with lower ids get a sketch */
#define EX_SAMPLE_WIDTH_MAX 1024u
/* The type of a value that was too wide to keep; u.i has its size. */
#define EX_SAMPLE_OMITTED EX_CARRIED

/* Summarizes a column in all visited rows. */
struct ex_sketch {
	uint64_t repeats;  /* values that equal the previous one */
	uint64_t previous; /* its hash */
	uint8_t registers[EX_SKETCH_REGISTERS]; /* HyperLogLog */
};

struct ex_sampled {
	const struct cl_table *table; /* the sample's, or a partition of it */
	struct cl_sampled_row row;
};

struct ex_row_sample {
	const struct cl_table *table;
	uint64_t threshold, seed;
	struct ex_sampled *rows;
	uint32_t n;
	size_t bytes;
	uint64_t total; /* the rows that the sample stands for */
	bool partial;   /* the sketches are not of exactly `total` rows */
	/* Pairs of neighbors count by the weight of their first row, here and
	 * in `repeats`. The caller clears `last_weight` when it skips rows. */
	uint64_t pairs, last_weight;
	struct ex_sketch *sketches[EX_SKETCH_COLUMNS];
	/* Private. */
	struct arena *arena, *kept, *scratch;
	uint32_t cap, rows_max;
	size_t bytes_max;
	bool in_key[EX_SKETCH_COLUMNS], indexed[EX_SKETCH_COLUMNS];
};

/* The threshold starts at UINT64_MAX, and falls when a limit is exceeded. */
struct ex_row_sample *ex_sample_new(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, uint32_t rows_max, size_t bytes_max);
/* Lowers the threshold, if it is higher. */
void ex_sample_lower(struct ex_row_sample *s, uint64_t threshold);
/* Visits a stored row; tombstones and chunks are ignored. `weight` multiplies
 * its chance of being kept. */
void ex_sample_visit(
    struct ex_row_sample *s, struct str pk, struct str value, double weight);

/* Makes a message that points into the sample. */
void ex_sample_export(const struct ex_row_sample *s, struct cl_sample *out);
/* Adds a node's sample of other rows. The caller updates `total`. */
void ex_sample_merge(struct ex_row_sample *s, const struct cl_sample *in);
/* Adds the sample of a partition, whose columns are matched by name. */
void ex_sample_add_partition(
    struct ex_row_sample *s, const struct ex_row_sample *part);

/* Decodes a sampled row as ex_table_read does. `reader` is one for these
 * columns, or NULL. */
struct ex_reader;
struct err *ex_sample_read(struct arena *a, const struct ex_sampled *r,
    const struct ex_reader *reader, const uint32_t *ids, uint32_t n,
    struct val *vals);
/* Estimates the distinct values, with a standard error of 2.3 %. */
double ex_sketch_count(const struct ex_sketch *k);

#endif
