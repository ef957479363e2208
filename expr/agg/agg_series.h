/* The aggregates of time series: first, last, rate, increase and delta. */
#ifndef EXPR_AGG_AGG_SERIES_H
#define EXPR_AGG_AGG_SERIES_H

#include "expr/agg/agg.h"

/* Turns the columns of a series key into one bytea that names the series. */
#define EX_FN_SERIES_ID 1720010u

/* Whether g is first or last: g(value, time). */
bool ex_agg_picks_by_time(const struct ex_agg *g);
/* Whether g is rate, increase or delta: g(value, time, series id).
 *
 * A state is a list of *runs*, each a summary of consecutive samples of one
 * series. States combine in any order, but the runs of a series must not
 * overlap in time: the caller feeds each state a stretch of the rows in the
 * order of series and time. Overlapping runs are an error, not a wrong result.
 */
bool ex_agg_follows_series(const struct ex_agg *g);

#endif
