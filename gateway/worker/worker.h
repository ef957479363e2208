/* A worker: everything that sessions need from the thread they run on.  A
 * gateway has several; they share nothing, and nothing here is global.  In the
 * simulator a gateway is one worker in one simulated process. */
#ifndef GATEWAY_WORKER_WORKER_H
#define GATEWAY_WORKER_WORKER_H

#include "base/spill.h"
#include "gateway/worker/catalog.h"
#include "gateway/worker/leaders.h"
#include "gateway/worker/peer.h"

struct gw_commands;
struct stream;

struct gw_conf {
	const char *seeds; /* addresses of nodes, separated by commas */
	struct gw_peer_conf peer;
	uint64_t statement_timeout_us; /* storage.statement_timeout_secs: how
					* long without progress */
	uint64_t answer_us; /* how long a send may stay without an answer before
			     * the next one; doubles */
	size_t row_size_max;
	bool presplits;             /* schema/presplit.h */
	struct gw_auth *auth;       /* of all workers; NULL: the defaults */
	size_t session_memory;      /* cap of a session's arena */
	struct spill spill;         /* of the writes of a transaction */
	const char *extension_path; /* directories; may be NULL */
	const struct gw_proxies *proxies; /* may be NULL */
	size_t page_bytes;                /* of one scan page of one node */
	size_t insert_batch;              /* rows that COPY and INSERT gather */
	size_t proposal_bytes; /* above which a group's rows are split */
	size_t transact_bytes; /* above which a transaction goes in stages */
	size_t staged_bytes;   /* of its parts under way at once, about */
	uint32_t read_points;  /* keys of one READ */
	uint32_t draws_max;    /* statements waiting for one sequence */
	uint32_t reads_max;    /* rows and scans that COMMIT looks at again */
	/* The fast paths of a commit that are enabled (kv/commit_path.h). */
	struct gw_fast_paths {
		bool at_leader, message, watch, batches, validation, key_leases;
		bool attached_draw; /* kv/assumed_draw.h */
	} fast;
	uint64_t prepare_latency_us; /* kv/parallel.c */

	bool speculates;   /* session/speculate.h */
	bool no_shortcuts; /* gw_conf_without_shortcuts */
};
/* Fills everything but seeds and the cluster key. */
void gw_conf_defaults(struct gw_conf *c);
/* Applies shortcuts = off (doc/internals/shortcuts.md). */
void gw_conf_without_shortcuts(struct gw_conf *c);

struct gw_worker {
	uint32_t magic;
	struct world *world;
	const struct gw_conf *conf;         /* options.h replaces it */
	const struct gw_commands *commands; /* session/portal.h */
	struct gw_peers *peers;
	struct gw_leaders *leaders;
	struct gw_catalog *catalog;
	struct gw_sequences *sequences; /* NULL before the first draw */
	void (*stop_sequences)(struct gw_sequences *all);
	struct gw_stats *stats;
	struct gw_analyzer *analyzer; /* analyze/; NULL before its first use */
	void (*stop_analyzer)(struct gw_analyzer *z);
	struct gw_snapshots *snapshots; /* kv/holds.c; NULL before the first */
	struct gw_key_leases *key_leases; /* txn/key_leases.c; may be NULL */
	/* kv/parallel.c; both counts are of consecutive commits. */
	struct gw_parallel_commits {
		uint32_t successes, slow;
		uint64_t suspects; /* a bit for each coordinator group */
		cl_stamp last_id;
	} parallel;
	struct gw_auth *auth;
	/* sql/partition/cache.h; NULL before the first statement. */
	struct sql_part_cache *partitions;
	struct list handshakes; /* struct gw_handshake, oldest first */
	uint32_t n_handshakes;
	/* struct gw_rowlocks of transactions that write without row locks */
	struct list unlocked_writers;
	struct gw_view *view;  /* of sessions without schema changes */
	bool sweeping;         /* a fiber looks for abandoned schema changes */
	uint32_t index, count; /* which of how many */
	uint32_t n_pids;       /* handed out so far */
	struct list cancels;   /* struct gw_cancel */
	uint32_t sessions;     /* connections being served */
	bool draining;         /* sessions end between transactions */
	bool stopping;         /* sessions end, also in a transaction */

	/* Services that span gateways. The first session starts them, and sets
	 * `stop_services` for gw_worker_stop. */
	struct gw_services *services;
	struct gw_relay *relay; /* of `services`, for the layers below them */
	void (*stop_services)(struct gw_services *s);
	/* Takes a cancel request for a pid that no session here has. */
	void (*cancel_elsewhere)(
	    struct gw_services *s, uint32_t pid, uint32_t secret);
	/* Gets each new catalog before any session does. */
	void (*follow_ids)(struct gw_services *s, const struct cl_catalog *c);
	uint16_t number;     /* unique in the cluster; the high bits of pids */
	uint64_t started_us; /* wall clock */

	/* Brings a cancel request to the worker that owns the pid: set by who
	 * made the workers; NULL when this one is alone. */
	void (*forward_cancel)(
	    struct gw_worker *w, uint32_t pid, uint32_t secret);
	void *forward_arg;
	/* A draining worker has no session left. */
	void (*drained)(struct gw_worker *w);
	/* The options of this program; may be NULL. */
	const struct conf *settings;
	/* The store that RESTORE reads in a world without files, or NULL. */
	struct filestore *simulated_store;
	/* When a session last asked the catalog leader for changes to roles
	 * (session/cached_roles.c). */
	uint64_t rights_asked_us;
	/* system/skaidb/index_status.h; NULL without a server. */
	struct gw_index_reports *index_reports;
	struct gw_rounds *rounds; /* kv/snapshot_round.c; NULL at first */
	struct list *tasks;       /* task/task.c; NULL at first */
	struct gw_ended_tasks *ended_tasks; /* task/ended.h; may be NULL */
	/* worker/options.c */
	uint64_t options_generation, stored_hash, stored_changes;
	struct gw_worker_uses *uses; /* lock/uses.c; NULL at first */
	struct gw_committed_keys *committed_keys; /* txn/doomed.h */
	struct gw_forecasts *forecasts;           /* sequence/forecast.h */
	/* Tables whose last new parent got several rows (txn/new_parent.c). */
	uint32_t sibling_tables[64];
};

/* Starts following the catalog. `conf` must outlive the worker. `commands` is
 * &gw_builtin_commands (gateway/builtin.h). */
struct gw_worker *gw_worker_new(struct world *w, const struct gw_conf *conf,
    const struct gw_commands *commands, uint32_t index, uint32_t count);
/* Ends background fibers and closes all links. */
void gw_worker_stop(struct gw_worker *w);
/* Has a catalog, and heard of its source lately. */
bool gw_worker_ready(const struct gw_worker *w);

/* ---- for sessions ---- */

/* A session begins; it ends. */
void gw_worker_joined(struct gw_worker *w);
void gw_worker_left(struct gw_worker *w);

/* A connection that has not logged in yet. The worker cancels its fiber when it
 * stops, or to make room for a newer one. */
struct gw_handshake {
	struct list link;
	struct fiber *fiber;
	bool evicted;
};
void gw_handshake_begin(struct gw_worker *w, struct gw_handshake *h);
void gw_handshake_end(struct gw_worker *w, struct gw_handshake *h);

/* Waits until the catalog is known: 57P03 when that takes too long or the
 * gateway stops, 53300 when no process id is left. */
struct err *gw_worker_admit(
    struct gw_worker *w, struct arena *a, uint64_t deadline_us);
/* Sessions end: between statements, with 57P01. */
bool gw_worker_stopping(const struct gw_worker *w);
/* Two texts that only this cluster knows, the same in all its gateways. The
 * first gives the salts of roles that do not exist, and is valid until the
 * fiber yields. The second encrypts statements, and follows the cluster key. */
struct str gw_worker_mock_secret(const struct gw_worker *w);
struct str gw_worker_log_secret(const struct gw_worker *w);
/* Borrowed: ref it to keep it across a wait. */
const struct cl_catalog *gw_worker_catalog(const struct gw_worker *w);

/* ---- cancel requests ---- */

struct gw_cancel;
/* The session run by `f` can be cancelled under the pid and secret given out
 * here, until it is removed. */
struct gw_cancel *gw_cancel_add(
    struct gw_worker *w, struct fiber *f, uint32_t *pid, uint32_t *secret);
void gw_cancel_remove(struct gw_worker *w, struct gw_cancel *c);
/* Marks a session that waits for its next transaction. Draining wakes only
 * such sessions. */
void gw_cancel_idle(struct gw_cancel *c, bool idle);
/* From a CancelRequest, of any worker: finds the session and cancels its
 * fiber; a wrong secret does nothing. */
void gw_cancel_request(struct gw_worker *w, uint32_t pid, uint32_t secret);
/* The same for a pid of this worker. */
void gw_cancel_here(struct gw_worker *w, uint32_t pid, uint32_t secret);

/* ---- stopping ---- */

/* While on, the worker refuses new sessions. Idle sessions end at once, and the
 * others when their transaction ends. */
void gw_worker_drain(struct gw_worker *w, bool on);
/* Cancels the running statements and ends all sessions. */
void gw_worker_cancel_all(struct gw_worker *w);

#endif
