/* Times given as milliseconds since 1970-01-01 00:00 UTC. */
#ifndef EXPR_DATETIME_FUNC_BUCKET_H
#define EXPR_DATETIME_FUNC_BUCKET_H

#include "base/err.h"

#define EX_FN_TIMESTAMPTZ_OF_MS 1720005u
#define EX_FN_TIMESTAMP_OF_MS   1720006u

/* Converts to the value of a timestamp or timestamptz; 22008. */
struct err *ex_time_of_unix_ms(struct arena *a, int64_t ms, int64_t *us);

#endif
