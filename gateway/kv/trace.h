/* What a statement asked of which node, when its session wants to see it
 * (skaidb.trace): one line per request, said when the statement ends. */
#ifndef GATEWAY_KV_TRACE_H
#define GATEWAY_KV_TRACE_H

#include "gateway/worker/peer.h"

struct gw_trace;

/* Spans kept of one statement; the others are only counted. */
#define GW_TRACE_MAX 100u

/* One request, when its end is known. Nothing happens with trace NULL. */
struct gw_span {
	const struct gw_call *call;
	const struct cl_proposed *answer; /* what it says of a proposal */
	uint64_t begun_us;
	uint32_t node;      /* 0: none was known */
	uint32_t placement; /* of one group, */
	uint32_t slot;
	uint32_t n_slots; /* or of so many, when not 1 */
};

struct gw_trace *gw_trace_new(struct arena *a, struct world *w);
/* Until gw_trace_tell, records every request of the calling fiber, and those
 * that take or release the table and advisory locks of `session`. */
void gw_trace_start(
    struct gw_trace *t, struct gw_peers *ps, struct str session);
bool gw_trace_started(const struct gw_trace *t);
/* The statement waits for requests that a background fiber sends for several
 * sessions: CL_MSG_DRAW for `sequence`, or CL_MSG_NOTIFY. Kind 0 ends the wait.
 * `t` may be NULL. */
void gw_trace_await(struct gw_trace *t, uint16_t kind, uint32_t sequence);
/* Adds the shard and the meaning of the reply to the line of a request. */
void gw_trace_add(struct gw_trace *t, const struct gw_span *span);
/* What the lines of the running statement leave out. */
enum gw_trace_limit {
	GW_TRACE_ALL,
	GW_TRACE_NO_PLACES, /* nodes and shards, which reveal shard bounds */
	GW_TRACE_NOTHING /* even the number of requests reveals hidden rows */
};
/* The strictest limit holds until gw_trace_tell. */
void gw_trace_restrict(struct gw_trace *t, enum gw_trace_limit limit);
/* Calls say for each line, then forgets them. */
void gw_trace_tell(
    struct gw_trace *t, void (*say)(void *arg, struct err *e), void *arg);

#endif
