/* Calls of the aggregates of time series (expr/agg/agg_series.h). */
#ifndef SQL_BIND_BIND_SERIES_H
#define SQL_BIND_BIND_SERIES_H

#include "sql/bind/bind_int.h"

/* Completes the arguments of first, last, rate, increase or delta: a call with
 * one argument gets the time and the series of the query's time-series table.
 * Leaves other calls alone. Sets *other instead if name(x) is a field of x or
 * a cast. */
struct err *sql_series_arguments(struct sql_ectx *c, const struct sql_expr *e,
    struct expr ***args, uint32_t *n, struct expr **other);
/* Makes rate, increase and delta sort their input by series and time. The keys
 * are `implied` if the call got them from the table, whose scan has that order.
 */
void sql_series_order(
    struct arena *a, const struct sql_expr *e, struct sql_agg_call *call);

#endif
