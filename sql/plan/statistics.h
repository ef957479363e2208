/* The statistics of a table, as the table source hands them to the planner
 * (doc/internals/statistics.md). They describe a sample of the rows at some
 * time in the past. Every fraction is of all rows, NULLs included. */
#ifndef SQL_PLAN_STATISTICS_H
#define SQL_PLAN_STATISTICS_H

#include "expr/val.h"

/* The distribution of a column or an expression. Values have its current type,
 * and are never NULL. */
struct sql_distribution {
	uint32_t type;
	uint32_t collation; /* of the histogram's order */
	uint32_t width;     /* average bytes of a value that is not NULL */
	double nulls;
	/* Distinct values without NULL. Negative: minus their ratio to the
	 * rows, because they grow with the table. 0: unknown. */
	double distinct;
	/* Between the order of the values and primary-key order, -1 to 1. */
	double correlation;
	uint32_t n_common; /* most frequent first */
	const struct val *common;
	const float *frequencies;
	/* Ascending bounds that divide the other values into buckets with equal
	 * numbers of rows. There are none, or at least two. */
	uint32_t n_bounds;
	const struct val *bounds;
	/* The most common elements of an array, most frequent first, and the
	 * fraction of the rows that contain each. */
	uint32_t n_elements;
	const struct val *elements;
	const float *element_frequencies;
	double elements_per_row;
};

struct sql_column_statistics {
	uint32_t column; /* its id */
	struct sql_distribution values;
	/* Its values in the rows of sql_statistics.n_sample, for trying out
	 * conditions. NULL if they are too wide to keep. */
	const struct val *sample;
};

struct sql_index_statistics {
	uint32_t index;  /* its id */
	double fraction; /* of the rows that satisfy its predicate */
	uint32_t n_columns;
	/* By position, over the rows that it has; NULL for a plain column. */
	const struct sql_distribution *const *expressions;
	/* prefixes[i] counts the combinations of the first i + 1 columns, as
	 * sql_distribution.distinct does. NULL for an inverted index. */
	const double *prefixes;
	/* Of an inverted index: its most common terms as ex_term_key makes
	 * them, in ascending order, and the fraction of the rows with each. */
	uint32_t n_terms;
	const struct str *terms;
	const float *term_frequencies;
	double other_term; /* that fraction for a typical unlisted term */
	double terms_per_row;
};

#define SQL_EXTENDED_KEYS_MAX 8u

/* A column or an expression of CREATE STATISTICS. */
struct sql_extended_key {
	uint32_t column; /* its id; 0: an expression */
	struct str expr; /* as ex_encode has it, over `inputs` */
	const struct sql_distribution *values; /* of an expression */
};

/* In this fraction of the rows, the keys `from` determine the key `to`. */
struct sql_dependency {
	uint32_t from; /* a bit for each key */
	uint32_t to;   /* a position */
	double degree;
};

struct sql_extended_statistics {
	uint32_t id; /* of the statistics object */
	uint32_t n_keys;
	const struct sql_extended_key *keys;
	uint32_t n_inputs;
	const uint32_t *inputs; /* column ids, by position in expressions */
	/* distinct[set], with a bit for each key, counts combinations as
	 * sql_distribution.distinct does. NULL: not collected. */
	const double *distinct;
	uint32_t n_dependencies;
	const struct sql_dependency *dependencies;
	/* The most common combinations: n_keys values each, NULLs among them.
	 * The base frequency is what independent keys would give. */
	uint32_t n_common;
	const struct val *common;
	const float *frequencies, *base_frequencies;
};

/* Columns and indexes that are newer than the statistics are not listed. The
 * statistics of a partitioned table cover all its partitions. */
struct sql_statistics {
	uint64_t rows;     /* when the table was sampled */
	uint32_t sampled;  /* rows; equal to `rows` if all were read */
	uint32_t n_sample; /* a few hundred of those, chosen at random */
	uint32_t n_columns, n_indexes, n_extended;
	const struct sql_column_statistics *columns;
	const struct sql_index_statistics *indexes;
	const struct sql_extended_statistics *extended;
};

/* Both return NULL if `s` is NULL or does not list the id. */
static inline const struct sql_column_statistics *
sql_statistics_column(const struct sql_statistics *s, uint32_t column)
{
	for (uint32_t i = 0; s && i < s->n_columns; i++)
		if (s->columns[i].column == column)
			return &s->columns[i];
	return NULL;
}

static inline const struct sql_index_statistics *
sql_statistics_index(const struct sql_statistics *s, uint32_t index)
{
	for (uint32_t i = 0; s && i < s->n_indexes; i++)
		if (s->indexes[i].index == index)
			return &s->indexes[i];
	return NULL;
}

/* Converts a `distinct` field to a count, for a table that has `rows` now. */
static inline double
sql_distinct_count(double distinct, double rows)
{
	return distinct < 0 ? -distinct * rows : distinct;
}

#endif
