/* What the sessions of one worker share to reach sessions on other workers and
 * gateways. The worker's first session starts it. */
#ifndef GATEWAY_SESSION_SERVICES_H
#define GATEWAY_SESSION_SERVICES_H

#include "gateway/relay/inbox.h"
#include "gateway/relay/outbox.h"

struct gw_services {
	struct gw_worker *w;
	struct gw_relay *relay;
	struct gw_inbox *inbox;
	struct gw_outbox *outbox;
	struct gw_statement_stats *statements;
	struct gw_failures *failures;
	struct gw_counters *counters;
	struct list sessions; /* struct gw_activity, oldest first */
	uint64_t n_started;   /* sessions so far */
	uint64_t xid_tick;    /* of the last transaction number */
	uint32_t n_cancels;  /* CancelRequests that wait or are being relayed */
	uint32_t n_relaying; /* fibers that relay them */
	struct list cancels; /* those that wait, oldest first */
	/* The newest laps that it has seen listed, and cleared (id_reuse.h). */
	uint32_t listed_lap, cleared_lap;
};

struct gw_services *gw_services_of(struct gw_worker *w);
/* Lets a worker that has had no session yet relay a CancelRequest. */
void gw_services_allow_cancels(struct gw_worker *w);

struct gw_plan;
struct gw_session;

/* Whether the plan uses a definition that no node can recognize as outdated: a
 * routine, a view, a trigger, a policy or a user-defined type. */
bool gw_services_needs_lease(const struct gw_plan *plan);
/* Waits for the catalog lease; 57P03 if it does not come. */
struct err *gw_services_await_lease(struct gw_session *s, struct arena *a);
/* The same, but accepts the cache while no definition can change (outage.h). */
struct err *gw_services_await_definitions(
    struct gw_session *s, struct arena *a);
/* At the end of a transaction: if it has changed the catalog in a way that may
 * be visible to others, waits until no worker starts a statement without that
 * change. */
void gw_services_announce(struct gw_session *s, bool visible);

#endif
