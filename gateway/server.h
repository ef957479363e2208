/* A gateway as a process: worker threads, the listeners whose connections are
 * handed to them round robin, and the stop that drains them.  Real world only;
 * used by the programs skaidb-gateway and skaidb. */
#ifndef GATEWAY_SERVER_H
#define GATEWAY_SERVER_H

#include "base/conf.h"
#include "base/http.h"
#include "gateway/auth/auth_conf.h"
#include "gateway/backup/archiver.h"
#include "gateway/backup/scheduler.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/worker/worker.h"

struct gw_server_conf {
	struct gw_conf worker;
	const char *listen; /* addresses for clients, separated by commas */
	const char *http;   /* address, or "" */
	uint32_t threads;   /* 0: by the number of processors */
	uint64_t busy_poll_us;
	bool with_node;    /* one runs in this process */
	uint64_t drain_us; /* how long open transactions may take to finish */
	uint64_t drain_delay_us; /* from /readyz failing to sessions ending */
	const char *proxy_from;
	const char *archive; /* directory, or "" */
	struct gw_archiver_conf archiver;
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
		"File to which the program writes its process id; empty: "     \
		"none."},                                                      \
	    {"log_level", CONF_TEXT, "info", 0, 0, "LEVEL",                    \
		"Least severe level of messages that are logged: error, "      \
		"warn, info or trace."},                                       \
	    {"log_format", CONF_TEXT, "text", 0, 0, "FORMAT",                  \
		"Format of log lines: text (key=value pairs) or json."},       \
	    {"threads", CONF_INT, "0", 0, 64, "N",                             \
		"Number of worker threads that serve client connections. "     \
		"0: one for each processor, or for every second one if a "     \
		"storage node is reached on this machine; at most 32. "        \
		"Above 8, the limits on processor time, memory and open "      \
		"files must allow them."},                                     \
	    {"busy_poll", CONF_DURATION, "100us", 0, 1000, "TIME",             \
		"How long an idle worker thread polls for its next message "   \
		"before it sleeps, while nearly all have come that soon; "     \
		"0: never."},                                                  \
	    GW_AUTH_ITEMS,                                                     \
	    {"session_memory_max", CONF_BYTES, "512MB", 1 << 20, 1ll << 40,    \
		"SIZE",                                                        \
		"Maximum memory of one client session. A statement that "      \
		"needs more fails with SQLSTATE 53200."},                      \
	    {"temp_directory", CONF_TEXT, "/var/tmp", 0, 0, "DIR",             \
		"Directory for temporary files: sorts and hash tables that "   \
		"exceed work_mem, and uncommitted writes that exceed an "      \
		"eighth of session_memory_max. Empty: no temporary files are " \
		"used."},                                                      \
	    {"temp_file_limit", CONF_BYTES, "64GB", 0, 1ll << 50, "SIZE",      \
		"Maximum size of the temporary files of one statement, and "   \
		"of those that hold one transaction's uncommitted writes."},   \
	    {"extension_path", CONF_TEXT,                                      \
		"/usr/share/skaidb/extension,"                                 \
		"/usr/share/postgresql/17/extension,"                          \
		"/usr/share/postgresql/15/extension",                          \
		0, 0, "DIRS",                                                  \
		"Directories with the control and script files of extensions " \
		"written in SQL, separated by commas; empty: none."},          \
	    {"insert_batch", CONF_BYTES, "8MB", 1 << 16, 1 << 28, "SIZE",      \
		"Amount of row data that COPY and INSERT buffer before they "  \
		"write it as one batch."},                                     \
	    {"shortcuts", CONF_BOOL, "on", 0, 0, NULL,                         \
		"Off turns off every fast_path option, pushdown, read-ahead, " \
		"cached rows and predictions about routines. Statements get "  \
		"much slower. Turn off only for diagnosis."},                  \
	    {"presplit_tables", CONF_BOOL, "off", 0, 0, NULL,                  \
		"For tests: each new ordered table starts with shards on all " \
		"its nodes, cut at fixed keys."},                              \
	    {"fast_path.at_leader", CONF_BOOL, "on", 0, 0, NULL,               \
		"A leader evaluates and commits a change of one row. Turn "    \
		"off only for diagnosis."},                                    \
	    {"fast_path.proposal", CONF_BOOL, "on", 0, 0, NULL,                \
		"Has no effect; see fast_path.message."},                      \
	    {"fast_path.message", CONF_BOOL, "on", 0, 0, NULL,                 \
		"A small transaction commits with one request to a leader. "   \
		"Turn off only for diagnosis."},                               \
	    {"fast_path.prepare_latency", CONF_DURATION, "500us", 0,           \
		3600ll * 1000000, "TIME",                                      \
		"Round-trip time to a node from which the gateway sends a "    \
		"commit to all its Raft groups itself. That saves a round "    \
		"trip and costs a request. 0 means always, and 1h never."},    \
	    {"fast_path.watch", CONF_BOOL, "on", 0, 0, NULL,                   \
		"A deletion of parent rows in one Raft group avoids "          \
		"two-phase commit. Turn off only for diagnosis."},             \
	    {"fast_path.batches", CONF_BOOL, "on", 0, 0, NULL,                 \
		"A non-atomic statement writes to each Raft group "            \
		"separately. Turn off only for diagnosis."},                   \
	    {"fast_path.validation", CONF_BOOL, "on", 0, 0, NULL,              \
		"A leader validates the reads of a serializable transaction "  \
		"in one Raft group. Turn off only for diagnosis."},            \
	    {"fast_path.key_leases", CONF_BOOL, "on", 0, 0, NULL,              \
		"A commit leaves out shards in which it only needs parent "    \
		"rows that are leased. Turn off only for diagnosis."},         \
	    {"fast_path.attached_draw", CONF_BOOL, "off", 0, 0, NULL,          \
		"An INSERT outside a block draws from its sequence with its "  \
		"commit, which saves a round trip. If the node then does not " \
		"answer, the error is 40003 and currval fails."},              \
	    {"fast_path.block_scope", CONF_BOOL, "on", 0, 0, NULL,             \
		"Has no effect."},                                             \
	    {"fast_path.speculation", CONF_BOOL, "on", 0, 0, NULL,             \
		"Routines and triggers batch the reads and row locks of "      \
		"several statements. Turn off only for diagnosis."},           \
	    {"row_size_max", CONF_BYTES, "1MB", 1024, 2 << 20, "SIZE",         \
		"Maximum size of one row, without its values that are "        \
		"stored in chunks. A larger row fails with SQLSTATE 54000."},  \
	    {"privilege_cache_timeout", CONF_DURATION, "5min", 0,              \
		86400ll * 1000000, "TIME",                                     \
		"How long the gateway trusts its cached roles and privileges " \
		"while it cannot reach the catalog leader; afterwards only "   \
		"the role postgres can log in and run statements. 0: no "      \
		"limit, and isolated_cache_timeout does not apply either."},   \
	    {"isolated_cache_timeout", CONF_DURATION, "15s", 0,                \
		86400ll * 1000000, "TIME",                                     \
		"How long the gateway trusts its cached roles, passwords and " \
		"privileges while enough of the catalog's voters are silent "  \
		"to change them without its knowledge. 0: only "               \
		"privilege_cache_timeout applies."},                           \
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
	    GW_SCHEDULER_ITEMS,                                                \
	    {"archive", CONF_TEXT, "", 0, 0, "DIR",                            \
		"Directory in which this gateway keeps a continuous archive "  \
		"of the cluster for point-in-time restore; empty: none."},     \
	    {"archive_interval", CONF_DURATION, "2s", 10000, 300ll * 1000000,  \
		"TIME",                                                        \
		"How often new commits are added to the archive. A restore "   \
		"after the loss of the cluster lacks about this much."},       \
	    {"max_standby_archive_delay", CONF_DURATION, "30s", 0,             \
		7ll * 86400 * 1000000, "TIME",                                 \
		"How long a standby lets queries delay the schema changes "    \
		"that would harm them."},                                      \
	    {"slot_retention", CONF_DURATION, "72h", 1000000,                  \
		3660ll * 86400 * 1000000, "TIME",                              \
		"How far a replication slot may fall behind before it is "     \
		"invalidated. The lowest value among the gateways applies."},  \
	    {"slot_journal_size", CONF_BYTES, "100GB", 1 << 20, INT64_MAX,     \
		"SIZE",                                                        \
		"Maximum size of the changes that all replication slots "      \
		"retain, without replicas. Beyond it, the slot with the "      \
		"most unconfirmed changes is invalidated."},                   \
	    {"net_change_slots", CONF_TEXT, "", 0, 0, "NAMES",                 \
		"Replication slots that send each row's net change, as at "    \
		"feature level 9, separated by commas. A name may end in *. "  \
		"All gateways need the same value."},                          \
	    {"archive_retention", CONF_DURATION, "168h", 0,                    \
		3660ll * 86400 * 1000000, "TIME",                              \
		"How far back the archive can be restored; older files are "   \
		"removed. 0: no files are removed."},                          \
	{                                                                      \
		"storage.statement_timeout_secs", CONF_INT, "30", 1, 290,      \
		    "SECONDS",                                                 \
		    "Number of seconds after which a statement that makes no " \
		    "progress fails, for example while nodes are "             \
		    "unreachable. The session parameter statement_timeout "    \
		    "limits its total time."                                   \
	}
/* Fills everything but seeds and the cluster key. */
void gw_server_conf_read(const struct conf *c, struct gw_server_conf *out);

struct gw_server;

/* Starts the threads and listens. `conf` is copied, its strings must outlive
 * the server. stopped(arg) runs on w's loop, once, after gw_server_stop. */
struct err *gw_server_start(struct world *w, struct arena *a,
    const struct gw_server_conf *conf, struct gw_server **out);
/* Drains, stops listening, cancels what outlasts drain_us, completes the
 * archive, and ends the threads. Idempotent. */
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
