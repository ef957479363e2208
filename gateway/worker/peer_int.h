/* Links: the inside of peer.c, peer_link.c, and their tests. */
#ifndef GATEWAY_WORKER_PEER_INT_H
#define GATEWAY_WORKER_PEER_INT_H

#include "base/list.h"
#include "base/map.h"
#include "cluster/credentials.h"
#include "cluster/detour.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/peer.h"
#include "gateway/worker/window.h"

/*        +-------------------- backoff over ------------------+
 *        v                                                    |
 *      IDLE -> CONNECTING -> GREETING -> PROVING -> UP -> BACKOFF
 *                                           |        ^
 *                                           +-> PROBING (after a failure)
 *
 * and from every state with a connection to BACKOFF when it breaks.  BACKOFF is
 * the open breaker: requests fail at once. After a failure the link is half
 * open until a PING was answered: requests wait, unsent, so that a node which
 * greets and then says nothing leaves no unknown outcomes behind. */
enum gw_link_state {
	GW_LINK_IDLE,
	GW_LINK_CONNECTING,
	GW_LINK_GREETING,
	GW_LINK_PROVING,
	GW_LINK_PROBING,
	GW_LINK_UP,
	GW_LINK_BACKOFF,
	GW_LINK_STATES
};

#define GW_LINK_MAGIC   0x6c6e6b31u
#define GW_LINK_BUCKETS 64u

/* The connection that a link had before it was renewed. It stays open for the
 * replies to its requests. */
struct gw_former {
	struct net_conn *conn; /* NULL: there is none */
	struct cl_credentials credentials;
	/* Its last request is a PING. New requests wait for the PONG, so that
	 * they do not overtake earlier ones. */
	uint64_t last_request;
	bool awaits_pong;
	uint64_t heard_us; /* by world_watch_us */
};

struct gw_link {
	uint32_t magic;
	struct gw_peer *peer;
	enum gw_link_state state;
	struct net_conn *conn;
	struct cl_dial dial;
	bool securing;       /* its TLS handshake is in progress */
	unsigned failures;   /* in a row */
	uint64_t down_us;    /* of the first of them */
	uint64_t failed_us;  /* of the last */
	uint64_t dialled_us; /* when the last attempt to connect began */
	/* Until then, a silent greeting does not end the attempt. */
	uint64_t patient_until_us;
	struct timer timer;
	uint8_t nonce[CL_NONCE];
	uint64_t next_request;
	uint64_t ping_request; /* 0: none outstanding */
	uint64_t heard_us;     /* last frame, or when waiting began; by
				* world_watch_us */
	uint64_t timed_request,
	    timed_us;   /* a short one in flight, and when it was sent */
	bool suspected; /* it must answer a PING, even without requests */
	bool timed_out; /* the cause of its last failure */
	bool owes; /* likewise: a request was abandoned since the last frame */
	uint32_t inflight;
	uint32_t n_waiting;
	struct list sent[GW_LINK_BUCKETS]; /* by request id */
	struct list waiting;
	struct gw_window window;
	struct list held; /* waiting calls that the window has no room for */
	struct timer window_timer;
	char why[160];
	struct cl_credentials credentials;
	struct cl_renewal renewal;
	/* A link that opens the next connection, and never has requests. */
	struct gw_link *successor;
	struct gw_link *renews; /* of such a link: the one that it serves */
	struct gw_former former;
};

enum gw_lane { GW_LANE_SHORT, GW_LANE_BULK, GW_LANES };

struct gw_peer {
	struct gw_peers *all;
	const char *addr;
	uint32_t expect;      /* member that must answer; 0: anybody */
	uint32_t member;      /* who answered last */
	struct gw_peer *next; /* at the same address: one who lost its disk,
			       * and who came after it */
	bool voted;           /* `vote` is its cluster: pin.h */
	bool foreign;         /* it was logged as a node of another cluster */
	bool displaced;       /* another member than `expect` answered last */
	uint8_t vote[16];
	struct gw_clock_node clock;
	struct gw_clock said; /* in its last frame */
	struct gw_latency latency;
	struct gw_link links[GW_LANES];
};

#define GW_PEERS_MAGIC 0x70656572u

struct gw_peers {
	uint32_t magic;
	struct world *world;
	struct arena *arena;
	struct arena *in;  /* the frame being read */
	struct arena *out; /* the frame being written */
	struct gw_peer_conf conf;
	struct map *by_addr;
	struct gw_clock clock; /* of the middle one of the peers */
	struct timer ask;      /* those who say nothing */
	uint32_t id;           /* of this gateway worker, random */
	uint32_t thread;       /* its number in the gateway, from 1 */
	uint8_t cluster[16];
	bool cluster_known; /* see gw_peer_conf.pin */
	uint64_t catalog;
	void (*on_catalog)(void *arg, uint64_t version);
	void *on_catalog_arg;
	const struct cl_catalog *newest; /* borrowed; NULL before the first */
	struct cl_router router;
	struct gw_clock latest; /* see gw_peers_latest */
	struct list observers;  /* struct gw_call_observer */
};

/* Is this step of the graph above allowed? */
bool gw_link_may(enum gw_link_state from, enum gw_link_state to);
/* Wait before attempt `failures` + 1, jitter in 0..999 thousandths: between
 * half of the full step and the full step. */
uint64_t gw_backoff_us(
    const struct gw_peer_conf *c, unsigned failures, unsigned jitter);

/* A frame of it brought this stamp. */
void gw_peer_said(struct gw_peer *p, cl_stamp s);

void gw_link_init(struct gw_link *l, struct gw_peer *p);
/* Connects if idle. */
void gw_link_want(struct gw_link *l);
/* For a sign of life, when there is no request. */
void gw_link_ask(struct gw_link *l);
void gw_link_break(struct gw_link *l, const char *why);
/* For good, or until it is wanted again. */
void gw_link_close(struct gw_link *l, const char *why);
/* Sends what waits, as far as the limits allow. */
void gw_link_pump(struct gw_link *l);
/* Watches for silence from now on. */
void gw_link_watch(struct gw_link *l);
void gw_link_send(
    struct gw_link *l, uint16_t kind, uint64_t request, const void *msg);
void gw_link_frame_ev(void *owner, struct str frame);
/* Gives a link that is up the open connection of its successor. Returns the
 * one that it had, to which the caller gives other handlers. */
struct net_conn *gw_link_take_connection(struct gw_link *l);

/* peer_renewal.c. Call this regularly: it replaces the connection if its
 * secrets have changed, without failing a request. */
void gw_link_review(struct gw_link *l);
/* The link's successor has completed its handshake. */
void gw_link_renewed(struct gw_link *l);
/* Closes the link's former and next connection. */
void gw_link_end_renewal(struct gw_link *l);

/* The reply to a sent request arrived. */
void gw_call_answer(struct gw_link *l, const struct cl_frame *f);
/* Ends all requests of a link: sent ones GW_UNKNOWN, waiting ones
 * GW_NOT_SENT. */
void gw_call_end_all(struct gw_link *l, const char *why);
/* Returns a sent request whose id is at most `last`, or NULL. */
struct gw_call *gw_call_sent_up_to(const struct gw_link *l, uint64_t last);

#endif
