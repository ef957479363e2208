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
	struct list sessions; /* struct gw_activity, oldest first */
	uint64_t n_started;   /* sessions so far */
	uint64_t xid_tick;    /* of the last transaction number */
	uint32_t n_cancels;   /* CancelRequests that are being relayed */
};

struct gw_services *gw_services_of(struct gw_worker *w);
/* Lets a worker that has had no session yet relay a CancelRequest. */
void gw_services_allow_cancels(struct gw_worker *w);

#endif
