/* What the files of this folder share. */
#ifndef SQL_ANALYZE_ANALYZE_INT_H
#define SQL_ANALYZE_ANALYZE_INT_H

#include "expr/sample/sample.h"
#include "sql/analyze/analyze.h"

/* Divides rows into classes of equal values, numbered from 0. */
struct sql_classes {
	uint32_t *of; /* by row */
	uint32_t n;
};

/* The values of a column or an expression, in primary-key order. */
struct sql_vector {
	uint32_t type, collation;
	struct val *values;
	uint32_t n;
	double total;                   /* the rows that they stand for */
	const struct ex_sketch *sketch; /* may be NULL */
	/* Set by sql_analyze_vector. NULL is one class, and each omitted value
	 * is another. */
	struct sql_classes classes;
	double distinct; /* classes in all rows */
};

struct sql_analysis {
	struct arena *arena; /* for the results */
	const struct sql_analyze *how;
	const struct cl_table *table;
	const struct ex_row_sample *sample;
	uint32_t n; /* rows */
	double total;
	struct sql_vector *columns; /* by position; invisible ones are empty */
	size_t budget;              /* bytes of one list of values, about */
};

/* A class and its size. */
struct sql_tally {
	uint32_t id, count;
	uint32_t row; /* one of its rows */
};

static inline uint32_t
sql_target_of(const struct sql_analyze *how, uint32_t stored)
{
	return stored ? stored - 1 : how->target;
}

/* ---- distribution.c ---- */

/* Computes the distribution, and the classes in `a`. */
struct err *sql_analyze_vector(const struct sql_analysis *x, struct arena *a,
    struct sql_vector *v, uint32_t target, struct sql_distribution *out);
/* The bytes that PostgreSQL would store. */
uint32_t sql_value_width(struct val v);
bool sql_value_is_wide(struct val v);
/* Limits the length of a list of values of that width to the budget. */
uint32_t sql_list_length(
    const struct sql_analysis *x, uint32_t target, uint32_t width);
/* Returns the tally of each class, by id. */
struct sql_tally *sql_tally_classes(
    struct arena *a, struct sql_classes c, uint32_t rows);
/* Sorts by falling count, and then by id. */
void sql_sort_tallies(struct sql_tally *t, uint32_t n);
/* Estimates the classes in `total` rows from those in a sample. */
double sql_extrapolate(const struct sql_tally *t, uint32_t n, double total);
/* Converts a count to the form of sql_distribution.distinct. */
double sql_distinct_form(double count, double total);
/* Of tallies by falling count, returns how many are common values. */
uint32_t sql_count_common(
    const struct sql_tally *t, uint32_t n, uint32_t rows, double distinct);

/* ---- keys.c ---- */

struct err *sql_analyze_index(const struct sql_analysis *x,
    struct arena *scratch, const struct cl_index *index,
    struct sql_index_statistics *out);
/* out->id stays 0 if the keys could not be computed. */
struct err *sql_analyze_extended(const struct sql_analysis *x,
    struct arena *scratch, const struct cl_statistics *def,
    struct sql_extended_statistics *out);

#endif
