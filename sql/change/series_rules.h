/* What statements may do to a time-series table (cl_table.series), and how
 * their values reach its columns. */
#ifndef SQL_CHANGE_SERIES_RULES_H
#define SQL_CHANGE_SERIES_RULES_H

#include "cluster/catalog.h"

/* The default of the option chunk_interval: a day. */
#define SQL_SERIES_WINDOW_US INT64_C(86400000000)

/* Returns 0A000: `what` is not supported for the time-series table. */
struct err *sql_series_refusal(
    struct arena *a, struct str table, const char *what);
/* Returns that error if t is a time-series table, and otherwise NULL. */
struct err *sql_series_refuse(
    struct arena *a, const struct cl_table *t, const char *what);

static inline bool
sql_series_is_time(const struct cl_table *t, const struct cl_column *c)
{
	return t->series.window_us && c->id == t->pkey[t->n_pkey - 1];
}

#endif
