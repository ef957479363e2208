/* What statements may do to a time-series table (cl_table.series), and how
 * their values reach its columns. */
#ifndef SQL_BIND_MODIFY_SERIES_RULES_H
#define SQL_BIND_MODIFY_SERIES_RULES_H

#include "cluster/catalog.h"

struct expr;
struct sql_bind;
struct sql_change;
struct sql_env;

/* The default of the option chunk_interval: a day. */
#define SQL_SERIES_WINDOW_US INT64_C(86400000000)

/* Returns 0A000: `what` is not supported for the time-series table. */
struct err *sql_series_refusal(
    struct arena *a, struct str table, const char *what);
/* Returns that error if t is a time-series table, and otherwise NULL. */
struct err *sql_series_refuse(
    struct arena *a, const struct cl_table *t, const char *what);

/* Checks a bound change of a time-series table: only INSERT is allowed, and
 * each sample needs its series key and time. */
struct err *sql_series_check_change(
    struct arena *a, const struct sql_change *ch);
/* Whether an INSERT or COPY may replace samples, which takes the privilege
 * UPDATE on the table and on each view that leads to it. */
bool sql_series_may_replace(
    const struct sql_env *env, const struct sql_change *ch);
/* If *e is an integer for the time column c, converts it from milliseconds
 * since 1970. */
struct err *sql_series_assign_time(struct sql_bind *b, const struct cl_table *t,
    const struct cl_column *c, struct expr **e);
/* The type of a new column of an open time-series table whose first value has
 * this type: all numbers are float8. */
uint32_t sql_series_column_type(uint32_t type);
/* A duration as options show it, such as "90d"; NULL for 0. */
const char *sql_series_duration(struct arena *a, int64_t us);
/* "table" or "time-series table", with "open " before it for an open one. */
const char *sql_table_kind(const struct cl_table *t);

static inline bool
sql_series_is_time(const struct cl_table *t, const struct cl_column *c)
{
	return t->series.window_us && c->id == t->pkey[t->n_pkey - 1];
}

#endif
