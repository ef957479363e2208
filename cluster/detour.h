/* Connections to a node through a third node, for as long as the direct link is
 * broken or lossy (doc/internals/sick-nodes.md). Nodes and gateways both use
 * this.
 *
 * The caller authenticates to the forwarding node and sends FORWARD. From the
 * reply on, that node passes frames unchanged in both directions, and the
 * caller does its usual handshake with the target. So a detour has the
 * guarantees of any connection, and no protocol above it can tell. */
#ifndef CLUSTER_DETOUR_H
#define CLUSTER_DETOUR_H

#include "cluster/catalog.h"
#include "cluster/keyring.h"
#include "cluster/msg.h"

/* What the routes of one node or gateway worker share. It outlives them. */
struct cl_router {
	struct world *world;
	struct arena *arena;
	struct cl_keyring *keyring;
	const uint8_t *cluster; /* its id, 16 bytes */
	void *owner;
	/* The newest catalog, or NULL. */
	const struct cl_catalog *(*catalog)(void *owner);
	/* Whether the owner has a working direct connection to the node. */
	bool (*reaches)(void *owner, const struct cl_member *m);
	/* The route to `addr` has changed: the owner closes its connections. */
	void (*rerouted)(void *owner, const char *addr);
	/* Whether that node opens connections for the owner. May be NULL. */
	bool (*calls_back)(void *owner, const char *addr);
	uint32_t n_races;
	struct map *routes; /* by address; NULL before the first failure */
	bool closed;
};

/* A connection to `addr` failed or fell silent. Looks for a route in the
 * background. */
void cl_route_failed(struct cl_router *r, const char *addr);
/* A request that `addr` answers at once took `us`, and the one before it
 * `before_us`. If that suggests a lost packet, looks for a better route. */
#define CL_ROUTE_LATE_US 150000u
void cl_route_timed(
    struct cl_router *r, const char *addr, uint64_t us, uint64_t before_us);
/* The node through which `addr` is reached, or 0, or CL_VIA_CALLBACK. */
#define CL_VIA_CALLBACK UINT32_MAX
uint32_t cl_route_via(const struct cl_router *r, struct str addr);
/* Ends all searches, for good. */
void cl_router_close(struct cl_router *r);

/* The steps of one connection before its owner's handshake. */
struct cl_dial {
	enum cl_dial_state {
		CL_DIAL_THROUGH, /* frames reach the target */
		CL_DIAL_CONNECTING,
		CL_DIAL_GREETING,
		CL_DIAL_PROVING,
		CL_DIAL_ASKING
	} state;
	const struct cl_router *router;
	const char *target;
	enum cl_msg_kind kind; /* of `request` */
	const void *request;   /* NULL: FORWARD to the target */
	uint8_t nonce[CL_NONCE];
	const struct cl_cluster_key *key; /* of its handshake, or NULL */
};

/* Returns the address to connect to, in `a`. `target` outlives the dial. */
const char *cl_dial_begin(struct cl_dial *d, const struct cl_router *r,
    struct arena *a, const char *target);
/* The same by a given route. */
const char *cl_dial_via(struct cl_dial *d, const struct cl_router *r,
    struct arena *a, const char *target, uint32_t via);
/* Begins a dial that authenticates to the connection's other end, and is
 * THROUGH once that has answered the request, which outlives the dial. */
void cl_dial_ask(struct cl_dial *d, const struct cl_router *r,
    enum cl_msg_kind kind, const void *request);
void cl_dial_send(const struct cl_dial *d, struct net_conn *c,
    enum cl_msg_kind kind, const void *msg);
/* The owner passes on the connection's events until the state is THROUGH. After
 * an error it closes the connection. */
void cl_dial_opened(struct cl_dial *d, struct net_conn *c);
struct err *cl_dial_frame(
    struct cl_dial *d, struct arena *a, struct net_conn *c, struct str bytes);

#endif
