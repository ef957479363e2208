/* Calls to other nodes: three connections per address, one for heartbeats and
 * votes, so that bulk never delays a lease, one for probes, and one for the
 * rest; made when first needed and again after they broke.  A call is sent
 * once; when its connection breaks, its outcome is an error that says so. */
#ifndef STORAGE_RUNTIME_PEER_H
#define STORAGE_RUNTIME_PEER_H

#include "storage/runtime/node_int.h"

struct st_reply_msg {
	uint16_t kind;
	uint64_t catalog;
	cl_stamp stamp;
	uint32_t incarnation; /* of the process that answered */
	void *msg;
};

/* In a fiber: connects if need be, sends, waits for the answer. A FAIL comes
 * back as an error with its SQLSTATE, message, detail and hint; no connection
 * is 08006; the deadline 57014, after which a connection that brought
 * nothing since is made anew. */
struct err *st_peer_call(struct st_node *n, struct arena *a, struct str addr,
    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
    struct st_reply_msg *out);
/* The same to a member, at the address that the catalog has: also 08006 when
 * another member answers there. */
struct err *st_member_call(struct st_node *n, struct arena *a, uint32_t member,
    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
    struct st_reply_msg *out);
/* All connections end; calls under way fail. */
void st_peers_close(struct st_node *n);
/* In a fiber: connects if need be. Returns whether the node there is a member
 * that has introduced itself (introduction.h). */
bool st_peer_greet(
    struct st_node *n, struct arena *a, struct str addr, uint64_t deadline_us);
/* In a fiber: the id of the cluster that the node at `addr` belongs to. */
struct err *st_peer_cluster(struct st_node *n, struct arena *a, struct str addr,
    uint64_t deadline_us, uint8_t cluster[16]);
/* The node through which `addr` is reached (cluster/detour.h), or 0. */
uint32_t st_peer_via(struct st_node *n, struct str addr);
/* The cluster keys that the node uses. */
struct cl_keyring *st_keyring(struct st_node *n);
/* Call it regularly: it replaces the connections whose secrets have changed,
 * without failing a call (cluster/credentials.h). */
void st_peers_review(struct st_node *n);

struct st_visit {
	uint32_t member;                      /* that has answered */
	const struct cl_addresses *addresses; /* that it knows */
};
/* Calls the node at `addr` on a new connection, and not as a member. Neither
 * side records the other, so this works during the roll call too. Yields. */
struct err *st_peer_visit(struct st_node *n, struct arena *a, struct str addr,
    uint64_t deadline_us, struct st_visit *out);

#endif
