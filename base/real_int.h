/* Inside of the real world: addresses, sockets, listeners.  Everything belongs
 * to the loop's thread, except where said. */
#ifndef BASE_REAL_INT_H
#define BASE_REAL_INT_H

#include <sys/socket.h>

#include "base/keepalive.h"
#include "base/net.h"
#include "base/tls.h"
#include "base/world_real.h"

#define REAL_WORLD_MAGIC 0x5245414cu

struct event;
struct evbuffer;
struct evconnlistener;
struct bufferevent;
struct ssl_st;
struct tls_context;

/* ---- the loop (world_real.c) ---- */

/* A queue of calls from other threads. */
struct real_calls {
	struct real_call *v;
	size_t n;
	size_t cap;
};

void real_calls_add(
    struct real_calls *q, struct arena *a, void (*fn)(void *arg), void *arg);
/* Moves all calls to a queue that is empty. */
void real_calls_take(struct real_calls *to, struct real_calls *from);
void real_calls_run(struct real_calls *q);

/* A real world for one thread of a strand, which times its turns itself. */
struct world *real_loop_for_strand(const char *name);

/* ---- addresses (addr.c) ---- */

#define ADDRS_MAX 8

struct addr {
	struct sockaddr_storage ss;
	socklen_t len;
};

struct addrs {
	int n;
	struct addr v[ADDRS_MAX];
};

/* "unix:/path", "1.2.3.4:5" or "[::1]:5". */
bool addr_parse(const char *text, struct addr *out);
bool addr_is_unix(const char *text);
/* Also names, by asking the resolver, which may block: for start-up. */
struct err *addr_resolve(struct arena *a, const char *text, struct addrs *out);
/* "host:port" or "[host]:port" into its parts; NULL, or why not. */
#define ADDR_HOST_MAX 256
const char *addr_split(
    const char *text, char host[ADDR_HOST_MAX], const char **port);
/* As text, in `a`. */
const char *addr_text(
    struct arena *a, const struct sockaddr *sa, socklen_t len);
/* The other end of a socket; empty if that is unknown. */
const char *addr_of_peer(struct arena *a, int fd);
bool addr_is_local(const struct sockaddr *sa);

/* Asks the resolver on a thread of its own; done runs later on the loop, with
 * why NULL when found has at least one. */
struct lookup;
struct lookup *addr_lookup(struct world *w, const char *text,
    void (*done)(void *arg, const struct addrs *found, const char *why),
    void *arg);
/* done will not be called. */
void addr_lookup_forget(struct lookup *l);
/* Of one world. The arena outlives the world's, whose cleanups may still
 * forget a lookup. */
struct lookups {
	struct list running;
	struct arena *arena;
};
struct lookups *real_lookups(struct world *w);
/* Waits for their threads, when the world ends. */
void addr_lookups_join(struct lookups *all);

/* ---- long computing (compute.c) ---- */

/* *c is made by the first job. */
struct computer;
void compute_submit(struct computer **c, struct world *w, struct compute *job);
/* Waits for the job that runs; c may be NULL. */
void compute_end(struct computer *c);
/* For jobs that may block: takes an idle thread of the chain, or adds one. */
void compute_submit_alone(
    struct computer **all, struct world *w, struct compute *job);
void real_compute_alone(struct world *w, struct compute *job);
/* Whether compute_end is waiting for the calling thread. */
bool compute_is_ending(void);

/* ---- sockets (sock.c) ---- */

enum sock_result { SOCK_OK, SOCK_EOF, SOCK_ERROR };

/* A connected socket with a buffer each way, on a bufferevent: plain at first,
 * OpenSSL's after sock_start_tls.  See doc/internals/transport.md. */
struct sock {
	uint32_t magic;
	int fd;
	struct world *world;
	struct bufferevent *bev;
	struct event *plain; /* reads in place of `bev`; NULL with TLS */
	size_t read_size;    /* what the next plain read makes room for */
	struct evbuffer *in;
	struct evbuffer *out;   /* waits for sock_flush */
	enum sock_result input; /* other than SOCK_OK: nothing follows `in` */
	bool broken;            /* nothing can be sent any more */
	bool notify_unsent;     /* close_notify waits for room in the socket */
	bool reading;
	bool bulk;          /* one event may read much; set by the caller */
	const char *why;    /* of the first failure; a static string */
	struct timer later; /* reports what no event of the socket will */
	/* TLS */
	struct ssl_st *ssl;
	bool handshaking;
	size_t handshake_budget; /* bytes that the peer may send for it */
	unsigned long tls_error; /* OpenSSL's code for the failure, or 0 */
	/* Called from the loop; each may call sock_stop. */
	void (*readable)(void *arg); /* `in` grew, or `input` changed */
	void (*writable)(void *arg); /* sock_flush can send more */
	/* The handshake is over: with success if `input` is SOCK_OK. */
	void (*secured)(void *arg);
	void *arg;
};

/* Takes the descriptor over; not reading yet. The callbacks and arg are set by
 * the caller before. */
void sock_open(struct sock *s, struct world *w, int fd);
/* Starts a handshake, which ends with `secured`; until then nothing is sent or
 * read.  `host` is what the peer's certificate must name; NULL accepts.  The
 * caller sets the deadline.  The bytes in `in` begin the handshake. */
void sock_start_tls(
    struct sock *s, struct tls_context *ctx, const char *host, size_t budget);
/* Closes the descriptor; what is buffered stays readable. */
void sock_stop(struct sock *s);
/* Everything, but not from a callback. Idempotent; zeroed counts as closed. */
void sock_close(struct sock *s);
/* Sets TCP_NODELAY and the keepalive options; nothing for unix sockets. */
void sock_tune(int fd, const struct keepalive *k);
void sock_reading(struct sock *s, bool on);
/* Writes what the system takes; asks for `writable` if not all. */
enum sock_result sock_flush(struct sock *s);
/* Sends the end of file, after everything else was sent. */
void sock_shutdown(struct sock *s);
/* Bytes that have left `out` but are not sent yet. */
size_t sock_in_transit(const struct sock *s);
size_t sock_unsent(const struct sock *s);

/* ---- outgoing streams (stream_connect.c) ---- */

struct stream;
struct err *real_stream_connect(struct world *w, struct arena *a,
    const char *addr, uint64_t deadline_us, struct stream **out);

/* ---- listeners (listener.c) ---- */

struct listener;
/* accept_ev gets a non-blocking descriptor, which it owns. */
/* Why an address cannot be bound, `what` being "listen" or the like. */
struct err *listener_failed(
    struct arena *a, const char *what, const char *addr, int error);
struct err *listener_open(struct world *w, struct arena *a, const char *addr,
    void (*accept_ev)(void *arg, int fd), void *arg, struct listener **out);
void listener_close(struct listener *l);
/* Whether only the descriptors are left that the process needs for files. */
bool listener_short_of_files(struct evconnlistener *ev);

/* ---- TLS for frames (net_tls.c) ---- */

#define NET_OPENING_BYTES 3

enum net_opening {
	NET_OPENS_UNKNOWN, /* only with fewer than NET_OPENING_BYTES */
	NET_OPENS_FRAME,
	NET_OPENS_TLS_HELLO,
	NET_OPENS_TLS_ALERT
};

/* What the first n bytes of a connection begin. */
enum net_opening net_opening_of(const uint8_t *p, size_t n);
/* Answers a plaintext peer with a TLS alert, before the caller closes. */
void net_tls_demand(int fd);

enum net_refusal {
	NET_PEER_LACKS_TLS,   /* it sent a frame where TLS is required */
	NET_PEER_WANTS_TLS,   /* it sent a TLS hello where TLS is off */
	NET_PEER_DEMANDS_TLS, /* it answered a frame with net_tls_demand */
	NET_PEER_HUNG_UP,     /* it did not answer a TLS hello */
	NET_PEER_MISNAMED,
	NET_PEER_OUTDATED,
	NET_PEER_UNTRUSTED,
	NET_PEER_DISTRUSTS,
	NET_TLS_FAILED
};

/* Why the handshake on `s` failed. */
enum net_refusal net_tls_diagnose(const struct sock *s);
/* Counts and logs the refusal, and returns its reason as a static string.
 * `detail` may be NULL. */
const char *net_tls_refused(struct world *w, const char *peer, bool accepted,
    enum net_refusal kind, const char *detail);

/* Any thread: the time that the next attempt to connect to `peer` gets. */
uint64_t net_tls_limit_us(const char *peer);
/* Any thread: an attempt has completed its handshake, or has timed out in it,
 * after `took_us`. */
void net_tls_took(const char *peer, uint64_t took_us);

/* ---- frames (net_real.c) ---- */

/* Frames handed over before other sockets get their turn. */
#define REAL_FRAMES_PER_TURN 256

/* How a listener secures its connections. */
struct net_security {
	enum tls_mode mode;
	struct tls_context *tls;
};
struct net_security real_net_security(const char *addr);
/* A connection for an accepted descriptor. The caller adopts or closes it. */
struct net_conn *real_net_accept(
    struct world *w, int fd, struct net_security security);
/* Calls flushed(owner) whenever the backlog may have shrunk. */
void real_net_on_flush(struct net_conn *c, void (*flushed)(void *owner));

struct err *real_net_connect(struct world *w, struct arena *a, const char *addr,
    const struct net_events *ev, void *owner, struct net_conn **out);
struct err *real_net_listen(struct world *w, struct arena *a, const char *addr,
    void (*accept_ev)(void *owner, struct net_conn *c), void *owner,
    struct net_listener **out);
void real_net_unlisten(struct net_listener *l);
void real_net_adopt(
    struct net_conn *c, const struct net_events *ev, void *owner);
void real_net_send(struct net_conn *c, struct str frame);
size_t real_net_backlog(const struct net_conn *c);
void real_net_pause(struct net_conn *c, bool paused);
void real_net_close(struct net_conn *c);
const char *real_net_peer(const struct net_conn *c);

#endif
