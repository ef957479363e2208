/* The counters behind skaidb.failed_statements. As for pg_stat_statements, each
 * worker keeps its own, and a reader collects them through the relay. */
#ifndef GATEWAY_STATS_FAILURES_H
#define GATEWAY_STATS_FAILURES_H

#include "gateway/worker/stmt.h"

struct gw_failures;

#define GW_FAILURE_TEXT_MAX 1024u /* bytes of a statement */

/* Lives in the world's arena. */
struct gw_failures *gw_failures_new(struct world *w);
/* Counts one failure, and does not wait. It ignores x->calls and the times. */
void gw_failures_count(struct gw_failures *t, const struct cl_failure *x);
/* Answers the letter FAILURES_GET. */
void gw_failures_serve(const struct gw_failures *t, struct buf *answer);
/* Sums the entries of all workers in the cluster, in `a`. */
struct err *gw_failures_collect(
    struct gw_stmt *s, struct arena *a, struct cl_failures *out);

#endif
