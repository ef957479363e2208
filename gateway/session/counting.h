/* A session's part in the cumulative statistics (doc/internals/counters.md). */
#ifndef GATEWAY_SESSION_COUNTING_H
#define GATEWAY_SESSION_COUNTING_H

#include "cluster/tally.h"

struct gw_session;

/* ---- counting; none of these yields ---- */

void gw_counting_start(struct gw_session *s);
/* Accounts for the time since the session last became active or idle. */
void gw_counting_time(
    struct gw_session *s, bool active, uint64_t from_us, uint64_t to_us);
/* Passes the counts of an ended transaction to the worker. */
void gw_counting_transaction(struct gw_session *s, bool committed);
void gw_counting_error(struct gw_session *s, const struct err *e);
/* Forgets the counts of dropped temporary objects. */
void gw_counting_prune(struct gw_session *s);
/* The client has ended the session in an orderly way. */
void gw_counting_goodbye(struct gw_session *s);
void gw_counting_end(struct gw_session *s);

/* ---- reading ---- */

/* Finds the cluster's totals, which stay the same until the transaction ends or
 * gw_counting_forget is called. *out is NULL if they are unknown. Yields. */
struct err *gw_counting_read(struct gw_session *s, struct arena *a, uint32_t id,
    const struct cl_tally **out);
void gw_counting_forget(struct gw_session *s);
/* The counts of the current transaction for one relation. */
const struct cl_tally *gw_counting_own(struct gw_session *s, uint32_t oid);
/* Resets one relation, or with 0 the current database and all its relations. */
struct err *gw_counting_reset(
    struct gw_session *s, struct arena *a, uint32_t oid);

#endif
