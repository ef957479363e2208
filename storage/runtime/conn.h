/* Connections that gateways and other nodes made to this one.
 *
 *            HELLO             PROVE, right
 *   GREETED -------> WELCOMED -------------> OPEN ---> CLOSED
 *      |                |                               ^
 *      +----------------+-------------------------------+
 *          anything else, silence, or the peer went away
 *
 * Each request runs in a fiber of its own and is answered in any order; a
 * connection with too many of them under way is not read from.  It stays, as
 * memory, until its last request ended. */
#ifndef STORAGE_RUNTIME_CONN_H
#define STORAGE_RUNTIME_CONN_H

#include "base/log.h"
#include "storage/runtime/node_int.h"

struct st_conn;
struct st_request;

typedef struct err *st_handler(struct st_request *r, void *msg);

/* One request in its fiber. */
struct st_request {
	struct st_conn *conn;
	struct st_node *node;
	struct arena *arena;
	struct cl_frame frame; /* body: a copy in the arena */
	uint64_t deadline_us;
	const struct st_reader *as; /* of READ_WITHIN, or NULL */
	const uint8_t *session;     /* of READ_AS, or NULL */
	void *msg;                  /* NULL until the body is decoded */
};

/* Accepts connections at the addresses of conf.listen, until st_node_unlisten.
 */
struct err *st_node_listen(struct st_node *n, struct arena *a);
void st_node_unlisten(struct st_node *n);
/* Accepts a connection that this node has offered to `member` (callback.h),
 * with the first frame of its user. */
void st_conn_accept_callback(
    struct st_node *n, struct net_conn *net, uint32_t member, struct str frame);
bool st_conns_have_callback(const struct st_node *n, uint32_t member);
/* Replies with PONG, and leaves the request's connection to the caller. */
struct err *st_conn_release(struct st_request *r, struct net_conn **out);
/* Encodes and sends an answer; dropped when the connection is gone. */
void st_reply(struct st_request *r, enum cl_msg_kind kind, const void *msg);
void st_reply_err(struct st_request *r, const struct err *e);
/* Starts one of the requests that came in `r`, a BATCH. */
void st_request_unpack(struct st_request *r, const struct cl_request *one);
/* The member at the other end; 0: it is none. */
uint32_t st_request_member(const struct st_request *r);
/* The id of the gateway worker at the other end, or 0. */
uint32_t st_request_gateway(const struct st_request *r);
/* For how long only that worker's process has been served (audience.h). */
uint64_t st_request_alone_us(const struct st_request *r);
/* The world_watch_us of that worker's last frame; 0 without a connection. */
uint64_t st_gateway_heard_us(struct st_node *n, uint32_t gateway);
/* True once the request's connection is closed. */
bool st_request_abandoned(const struct st_request *r);
/* The request was malformed: logs it and closes the connection. */
void st_conn_malformed(struct st_request *r, const char *why);
/* Stops reading requests on all connections (drain), or closes them all. */
void st_conns_pause(struct st_node *n);
void st_conns_close(struct st_node *n);
/* Closes the connections from a member's earlier processes. */
void st_conns_close_before(
    struct st_node *n, uint32_t member, uint32_t incarnation);
/* For a failed handshake. One with a node that starts or stops is routine. */
enum log_level st_refusal_log_level(const struct err *e);
void st_conns_close_gateways(struct st_node *n);
/* Closes the connections whose cluster key was removed. *generation is the
 * keyring's at the last call, or 0. */
void st_conns_close_revoked(struct st_node *n, uint64_t *generation);
/* Counts each open connection under its cluster key. */
struct cl_secret_list;
void st_conns_count_keys(const struct st_node *n, struct cl_secret_list *list);
/* Turns the request's connection into a detour to `addr`, and replies. For
 * `calls_back` and `unreachable` see forward.h. */
struct err *st_conn_forward(
    struct st_request *r, struct str addr, bool calls_back, bool *unreachable);

#endif
