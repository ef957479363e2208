/* The counters behind pg_stat_statements. Each worker keeps its own, without
 * locks; a reader collects those of all workers through the relay. */
#ifndef GATEWAY_STATS_STATEMENT_STATS_H
#define GATEWAY_STATS_STATEMENT_STATS_H

#include "cluster/msg.h"

struct gw_session;
struct gw_statement;
struct gw_statement_stats;
struct world;

/* Entries of one worker. A new one evicts the least recently used. */
#define GW_STATEMENT_STATS_MAX 5000u

/* What a reader wants. The values are on the wire. */
enum gw_statements_detail {
	GW_STATEMENTS_INFO = 0, /* no entries */
	GW_STATEMENTS_COUNTERS = 1,
	GW_STATEMENTS_TEXTS = 2
};

/* Lives in the world's arena. */
struct gw_statement_stats *gw_statement_stats_new(struct world *w);
struct gw_statement;
/* Counts one successful run of a statement, if the session's parameters ask for
 * that. Does not wait. */
void gw_statement_stats_count(
    struct gw_session *s, struct gw_statement *st, uint64_t us, uint64_t rows);

/* Sums the entries of all workers in the cluster, in `a`. */
struct err *gw_statement_stats_collect(struct gw_session *s, struct arena *a,
    enum gw_statements_detail detail, struct cl_statements *out);
/* The population standard deviation of an entry's times, in microseconds. */
double gw_statement_stats_deviation(const struct cl_statement_stats *x);
/* Removes the matching entries on all workers; sets which->at. */
struct err *gw_statement_stats_reset(
    struct gw_session *s, struct arena *a, struct cl_statements_reset *which);

/* Handlers of the relay's letters. */
void gw_statement_stats_serve(const struct gw_statement_stats *t,
    const struct cl_statements_get *m, struct buf *answer);
void gw_statement_stats_serve_reset(
    struct gw_statement_stats *t, const struct cl_statements_reset *m);

#endif
