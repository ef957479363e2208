/* A gateway as a process: worker threads, the listeners whose connections are
 * handed to them round robin, and the stop that drains them.  Real world only;
 * used by the programs skaidb-gateway and skaidb. */
#ifndef GATEWAY_SERVER_H
#define GATEWAY_SERVER_H

#include "base/conf.h"
#include "base/http.h"
#include "gateway/auth/auth_conf.h"
#include "gateway/sysview/facts.h"
#include "gateway/worker/worker.h"

struct gw_server_conf {
	struct gw_conf worker;
	const char *listen; /* addresses for clients, separated by commas */
	const char *http;   /* address, or "" */
	uint32_t threads;
	bool with_node;    /* one runs in this process */
	uint64_t drain_us; /* how long open transactions may take to finish */
	uint64_t drain_delay_us; /* from /readyz failing to sessions ending */
	const char *proxy_from;
	const struct conf *settings;
};

/* Settings shared by both programs, for their tables. */
#define GW_SERVER_ITEMS                                                        \
	{"listen", CONF_TEXT, "127.0.0.1:5433", 0, 0, "ADDR",                  \
	    "Addresses to listen on for clients, separated by commas: "        \
	    "host:port, [v6]:port or unix:/path."},                            \
	    {"http_listen", CONF_TEXT, "", 0, 0, "ADDR",                       \
		"Address (host:port) of the HTTP server for /healthz, "        \
		"/readyz, /metrics, /status, the admin API and the web UI; "   \
		"empty: none."},                                               \
	    HTTP_CONF_ITEMS,                                                   \
	    {"pid_file", CONF_TEXT, "", 0, 0, "FILE",                          \
		"File to write the process id to."},                           \
	    {"log_level", CONF_TEXT, "info", 0, 0, "LEVEL",                    \
		"error, warn, info or trace."},                                \
	    {"threads", CONF_INT, "2", 1, 64, "N",                             \
		"Worker threads that serve clients."},                         \
	    GW_AUTH_ITEMS,                                                     \
	    {"session_memory_max", CONF_BYTES, "512MB", 1 << 20, 1ll << 40,    \
		"SIZE", "Memory of one client session; beyond, 53200."},       \
	    {"temp_directory", CONF_TEXT, "/var/tmp", 0, 0, "DIR",             \
		"Where queries put what exceeds work_mem, and transactions "   \
		"the writes that take more than an eighth of "                 \
		"session_memory_max; empty: nowhere."},                        \
	    {"temp_file_limit", CONF_BYTES, "4GB", 0, 1ll << 50, "SIZE",       \
		"Disk space for the writes of one transaction, and for the "   \
		"temporary file of one statement."},                           \
	    {"insert_batch", CONF_BYTES, "8MB", 1 << 16, 1 << 28, "SIZE",      \
		"Rows that COPY and INSERT gather before they write them."},   \
	    {"row_size_max", CONF_BYTES, "1MB", 1024, 2 << 20, "SIZE",         \
		"Largest row; beyond, 54000."},                                \
	    {"drain", CONF_DURATION, "10s", 0, 3600ll * 1000000, "TIME",       \
		"How long a stopping gateway waits for open transactions "     \
		"before it cancels them."},                                    \
	    {"drain_delay", CONF_DURATION, "0", 0, 3600ll * 1000000, "TIME",   \
		"How long a gateway keeps serving after /readyz starts to "    \
		"fail, "                                                       \
		"so that load balancers notice a stop or a drain first."},     \
	    {"proxy_from", CONF_TEXT, "", 0, 0, "ADDRS",                       \
		"Load balancers that must send a PROXY protocol header: IP "   \
		"addresses, networks or the word unix, separated by commas."}, \
	{                                                                      \
		"storage.statement_timeout_secs", CONF_INT, "30", 1, 290,      \
		    "SECONDS",                                                 \
		    "How long a statement may take without getting ahead; "    \
		    "statement_timeout is for the whole of it."                \
	}
/* Fills everything but seeds and the cluster key. */
void gw_server_conf_read(const struct conf *c, struct gw_server_conf *out);

struct gw_server;

/* Starts the threads and listens. `conf` is copied, its strings must outlive
 * the server. stopped(arg) runs on w's loop, once, after gw_server_stop. */
struct err *gw_server_start(struct world *w, struct arena *a,
    const struct gw_server_conf *conf, struct gw_server **out);
/* Drains, stops listening, cancels what outlasts drain_us, and ends the
 * threads. Idempotent. */
void gw_server_stop(struct gw_server *s, void (*stopped)(void *arg), void *arg);
/* Starts or ends draining, on the main thread; the process keeps running. The
 * gateway is at once not ready. After drain_delay_us it refuses new sessions,
 * and ends the others between transactions. Does nothing during a stop. */
void gw_server_drain(struct gw_server *s, bool on);
bool gw_server_draining(const struct gw_server *s);

/* The worker of the main thread: it serves no clients, but knows the
 * cluster. */
struct gw_worker *gw_server_control(const struct gw_server *s);
const struct gw_probe *gw_server_probe(const struct gw_server *s);
/* Knows the catalog, and is not draining. */
bool gw_server_ready(const struct gw_server *s);
/* The status page, as base/http.h wants it. */
void gw_server_status(const struct gw_server *s, struct buf *json);

#endif
