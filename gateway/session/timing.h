/* Times the statements of clients for the latency histograms,
 * pg_stat_statements and the slow-statement log. Nothing here waits. */
#ifndef GATEWAY_SESSION_TIMING_H
#define GATEWAY_SESSION_TIMING_H

#include "base/err.h"

struct gw_portal;
struct gw_session;

/* One simple query, or one Execute message. */
struct gw_timing {
	uint64_t start_us;
	uint64_t last_us; /* when its previous statement ended, or start_us */
	bool parsed;      /* its text is valid, even if it raises 42601 later */
	uint64_t rows;    /* returned or changed so far */
};

struct gw_timing gw_timing_start(const struct gw_session *s);
/* As gw_portal_run, and counts the time since t->last_us for the statement. */
struct err *gw_timing_run(
    struct gw_timing *t, struct gw_portal *p, uint64_t max_rows, bool *more);
/* As gw_txn_implicit_end, and counts a commit as a statement. */
struct err *gw_timing_implicit_end(
    struct gw_timing *t, struct gw_session *s, struct err *e);
/* The part of a text that gw_timing_log needs. */
struct str gw_timing_clip(struct str text);
/* Logs the text if the time since the start is long enough. `e` is the error
 * that ended the work, or NULL. */
void gw_timing_log(const struct gw_timing *t, struct gw_session *s,
    struct str text, const struct err *e);
/* Counts a portal that is closed before it has returned all its rows. */
void gw_timing_close(struct gw_portal *p);

#endif
