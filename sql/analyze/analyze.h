/* Computes a table's statistics from a sample, and encodes them
 * (doc/internals/statistics.md). */
#ifndef SQL_ANALYZE_ANALYZE_H
#define SQL_ANALYZE_ANALYZE_H

#include "cluster/catalog.h"
#include "sql/plan/statistics.h"

#define SQL_DEFAULT_TARGET       100u
#define SQL_STATISTICS_BYTES_MAX (2u << 20) /* of the stored form */

struct ex_row_sample;

struct sql_analyze {
	const struct cl_catalog *catalog;
	uint32_t target; /* default_statistics_target */
	/* Only the columns with these names; the other statistics are taken
	 * from `previous`, which may be NULL. None: everything. */
	const char *const *columns;
	uint32_t n_columns;
	const struct sql_statistics *previous;
	/* Called every few milliseconds. It may yield, and its error ends the
	 * computation. */
	struct err *(*check)(void *arg, struct arena *a);
	void *arg;
};

/* Returns how many rows of the table to sample. */
uint32_t sql_analyze_rows(
    const struct sql_analyze *how, const struct cl_table *t);
/* Returns the stored form in *out. It reorders the rows of the sample. */
struct err *sql_analyze(struct arena *a, const struct sql_analyze *how,
    struct ex_row_sample *sample, struct str *out);

struct str sql_statistics_encode(
    struct arena *a, const struct sql_statistics *s);
/* Returns NULL for malformed bytes or an unknown format. The result points into
 * `bytes`. */
const struct sql_statistics *sql_statistics_decode(
    struct arena *a, struct str bytes);
/* Returns `s`, or a copy without the columns and statistics objects that have
 * been dropped or have another type by now. */
const struct sql_statistics *sql_statistics_fit(struct arena *a,
    const struct sql_statistics *s, const struct cl_catalog *c,
    const struct cl_table *t);

/* Returns a numeric or Boolean storage parameter, or `absent`. */
double sql_storage_number(struct str options, const char *name, double absent);

#endif
