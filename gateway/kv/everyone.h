/* One request to every node that votes, side by side. */
#ifndef GATEWAY_KV_EVERYONE_H
#define GATEWAY_KV_EVERYONE_H

#include "gateway/worker/worker.h"

struct gw_everyone {
	struct cl_catalog *catalog; /* that lists them; kept by the arena */
	struct gw_call *calls;
	uint32_t *members;
	uint32_t n;
	uint64_t begun_us;
	struct cond wake;
};

/* Sends the request to all but those that are known to be unreachable. `all`
 * and `msg` stay in place until gw_everyone_end; replies are in `a`. */
void gw_everyone_ask(struct gw_everyone *all, struct gw_worker *w,
    struct arena *a, uint16_t kind, const void *msg);
/* As gw_everyone_ask, for the nodes that have a replica in the scope. */
void gw_everyone_ask_in(struct gw_everyone *all, struct gw_worker *w,
    struct arena *a, cl_scope scope, uint16_t kind, const void *msg);
bool gw_scope_has_node(
    const struct cl_catalog *c, cl_scope scope, uint32_t member);
/* In a fiber: waits for another reply. Returns false if none is left to come,
 * at the deadline, and after a cancel. */
bool gw_everyone_wait(struct gw_everyone *all, uint64_t deadline_us);
/* In a fiber, if the replies do not suffice: a node that was omitted as
 * unreachable may be back. Waits a moment for new connections to such nodes,
 * and returns whether another request would reach one of them. */
bool gw_everyone_await_omitted(const struct gw_everyone *all,
    struct gw_worker *w, cl_scope scope, uint64_t deadline_us);
/* Abandons the calls that are not done. */
void gw_everyone_end(struct gw_everyone *all);
/* The reply of the i-th node, if it has sent one of that kind; else NULL. */
const void *gw_everyone_reply(
    const struct gw_everyone *all, uint32_t i, uint16_t kind);

#endif
