/* A storage node inside a world: what the programs skaidb-storage and skaidb,
 * and the simulator, start and stop.  Nothing here is global: several nodes
 * live in one process when each has a world of its own.
 *
 * Everything a node owns hangs from the world's arena; freeing that arena is a
 * crash. */
#ifndef STORAGE_NODE_H
#define STORAGE_NODE_H

#include "base/buf.h"
#include "base/conf.h"
#include "base/err.h"
#include "base/world.h"

#define ST_KEY_MIN 32u /* bytes of the cluster key */

struct cl_catalog;
struct st_node;

/* Strings must outlive the node. st_conf_defaults fills every field; zero is
 * not a usable configuration. Some numbers change while the node runs
 * (storage/settings.h); those that engine threads read are atomic. */
struct st_conf {
	const char *dir;       /* data directory; the simulator: any name */
	const char *listen;    /* addresses of net.h, separated by commas */
	const char *advertise; /* what others connect to; "" = first listen */
	const char *alias;     /* "" = skai<member id> */
	const char *zone;      /* "" = none */
	uint32_t level;        /* feature level that it says it has */
	struct str key;        /* cluster key, ST_KEY_MIN bytes or more */

	/* An empty directory forms a cluster (init) or joins one (join, seed
	 * addresses separated by commas); a used one ignores join but refuses
	 * init, unless init_if_empty says "form unless that was done". */
	bool init;
	bool init_if_empty;
	bool bootstrap; /* the nodes of join decide: member/bootstrap.h */
	const char *join;
	const char *cluster_id; /* the only cluster to belong to; "" = any */
	bool one_cluster;       /* no other exists, so seeds are not compared */
	bool invited;           /* there, by one of them: invite.h */
	const char *standby; /* the name that a restore gives it; may be NULL */
	bool witness;        /* there, to mirror the others: witness.h */
	bool rebuild;        /* a cluster of what this witness has: rebuild.h */
	bool rebuild_anyway; /* also if that is not whole */
	bool offer;          /* only serves a recovery: recover/survivor.h */
	const char *witness_databases; /* only these, by comma; "" = all */
	uint32_t slots;                /* of a cluster being formed */
	uint32_t postgres_version;     /* 15, 17 or 18 */
	uint32_t replication;
	uint32_t min_groups;
	const char *sharding;          /* "hash" or "range" */
	const char *locale;            /* of its databases */
	const char *bootstrap_user;    /* also a role and database of a cluster
					* being formed; "" = none */
	struct str bootstrap_verifier; /* cluster/secrets.h */

	_Atomic uint64_t cache_bytes;
	uint64_t scan_cache_bytes; /* in addition to cache_bytes */
	uint64_t log_file_bytes;
	uint64_t checkpoint_log_bytes;
	uint64_t disk_reserve; /* 0 = computed */
	int engine_threads;
	uint32_t yield_divisor; /* beside clients, long work gets 1/this */
	uint32_t reader_threads;
	bool inline_reads;
	bool inline_writes;
	bool full_pages;
	bool parallel_commit;
	bool auto_rebuild; /* after damage: member/successor.h */
	/* The fewest entries of a job that may use the change buffer; 0: off.
	 */
	uint32_t buffered_batch;
	uint32_t packed_run;  /* the shortest run that is packed; 0: none is */
	int32_t fold_percent; /* index/folding.h; -1: off */

	_Atomic uint64_t
	    statement_timeout_us; /* upper bound of a request's work */
	uint64_t retry_window_us;
	uint64_t tombstone_age_us;
	uint64_t history_retention_us;
	uint64_t history_grace_us; /* kept beyond it, until a hold can arrive */
	uint64_t txn_abort_after_us; /* then an undecided transaction is none */
	uint64_t txn_retention_us;   /* of outcomes that clients may ask for */
	uint64_t decision_age_us;    /* at least so long a decision is kept */
	_Atomic uint64_t request_memory; /* of one request or job, at most */
	uint64_t sweep_interval_us;      /* pause between housekeeping rounds */
	uint64_t lock_memory;            /* of prepared parts, at most */
	uint32_t row_locks_max;          /* of one session */
	uint32_t select_locks_max; /* the same for FOR UPDATE and FOR SHARE */
	uint32_t part_small;       /* bytes: rows of a larger part are read
				    * from disk again when they are written */
	uint32_t resolve_bytes;    /* of parts, by one entry */
	/* raft/riders.h: the average gap between the writes of a busy group,
	 * and how long a group counts as contended after a wait. */
	uint32_t busy_gap_us, contention_us;
	uint32_t held_entries; /* of a group, at a witness, that wait for
				* other groups */
	uint32_t requests_max; /* in flight per connection */
	uint32_t connections_max;
	uint64_t drain_us; /* longest wait for requests at stop */

	uint64_t leader_lease_us; /* 0: no leases, majorities confirm reads */
	uint64_t beat_us;         /* between heartbeats: link.h */
	uint64_t log_retention;   /* bytes of log kept for members behind */
	uint64_t resync_rate;     /* bytes per second that a node fetches */
	uint64_t move_rate;       /* the same of slots that move here */
	uint32_t resync_page;     /* bytes of rows at once */
	uint64_t torn_log_wait_us;
	uint64_t scrub_interval_us; /* 0 = never by itself */
	uint64_t reclaim_after_us;  /* 0 = only by RECLAIM */
	uint64_t split_bytes;       /* of a group's rows; 0 = no limit */
	uint64_t split_after_us;    /* of uneven load; 0 = never */
	uint64_t spread_bytes;      /* of a placement's rows; 0 = no limit */
	uint64_t merge_after_us;    /* of idleness; 0 = never */
	uint32_t split_rate;        /* keys per second that count as load */
	uint64_t disk_stall_us;  /* of one flush; 0 = flushes are not timed */
	uint64_t delay_limit_us; /* raft/delay.h; 0 = delays are not measured */
	bool forwarding;         /* for the detours of other programs */

	const struct st_observer *observer; /* NULL outside tests */

	uint64_t shard_bytes; /* of an ordered shard; 0 = no limit */
	bool shuffle_shards;
	bool sole_gateway; /* only the gateway in this process reaches the node
			    */

	/* Of all exchanges together (exchange/exchange.h). */
	_Atomic uint64_t exchange_memory, exchange_disk;
	const char *exchange_dir; /* for their files; NULL: `dir` */
};

/* What tests watch a node's groups by. Called on the loop; they must not call
 * back. */
struct st_observed {
	uint32_t member; /* whose copy */
	uint32_t placement;
	uint16_t slot;
	uint32_t epoch;
	uint64_t round; /* ballot: the leader's, or the entry's */
	uint32_t ballot_member;
	uint32_t incarnation;
	uint64_t index;
	struct str entry; /* its bytes, when applied */
};
struct st_observer {
	/* The member leads: its ballot, and the last index of its log. */
	void (*elected)(void *arg, const struct st_observed *o);
	/* An entry was applied. */
	void (*applied)(void *arg, const struct st_observed *o);
	/* The copy was replaced: it is that of `index`. */
	void (*reset)(void *arg, const struct st_observed *o);
	void *arg;
};

void st_conf_defaults(struct st_conf *c);
/* Applies shortcuts = off (doc/internals/shortcuts.md). */
void st_conf_without_shortcuts(struct st_conf *c);

/* Settings that the embedded server has too. */
/* clang-format off */
#define ST_SHARD_CONF_ITEMS \
    {"storage.shuffle_shards", CONF_BOOL, "off", 0, 0, NULL, \
	"For tests: split, merge and move the shards of ordered tables at " \
	"random while rows are being written."}, \
    {"postgres_version", CONF_INT, "15", 15, 18, "N", \
	"The version of PostgreSQL that the clients of a new cluster see: " \
	"15, 17 or 18."}, \
    {"slots", CONF_INT, "256", 1, 4096, "N", \
	"Number of hash slots of a new cluster, and so the most shards of " \
	"a hashed table: a power of two that cannot be changed later."}, \
    {"sharding", CONF_TEXT, "range", 1, 0, "KIND", \
	"How a new cluster cuts tables into shards by default: by ranges " \
	"of their keys (range), or by their hashes (hash)."}, \
    {"locale", CONF_TEXT, "C.UTF-8", 1, 0, "NAME", \
	"Locale of a new cluster's databases, such as en_US.UTF-8 or " \
	"de-x-icu. It decides how text is sorted and what its case is."}, \
    {"min_groups", CONF_INT, "1", 1, 4096, "N", \
	"Fewest Raft groups of each placement in a new cluster, at most " \
	"--slots. More groups split off as they are needed. Transactions " \
	"within one group are the fastest."}
/* clang-format on */

/* The settings of skaidb-storage, ended by a NULL name; st_conf_read takes
 * them from a loaded conf. The cluster key is left to st_keyfile_load. */
extern const struct conf_item st_conf_items[];
void st_conf_read(const struct conf *c, struct st_conf *out);

/* All run on the loop, each at most once, ready before failed or stopped; any
 * may be NULL. */
struct st_events {
	void (*ready)(void *arg);                       /* serves */
	void (*failed)(void *arg, const struct err *e); /* cannot start */
	void (*stopped)(void *arg);                     /* see st_node_closed */
	void *arg;
};

/* Opens the engine and listens, then becomes ready later: after reading its
 * identity, forming or joining, and fetching the catalog. `a` only for the
 * error. */
struct err *st_node_start(struct world *w, struct arena *a,
    const struct st_conf *conf, const struct st_events *ev,
    struct st_node **out);
/* A node that has no engine and does not listen, but can call others. */
struct st_node *st_node_new(struct world *w, const struct st_conf *conf);
/* Drains: refuses new requests, finishes those in flight (at most drain_us),
 * flushes, closes the engine, then events.stopped. Idempotent. */
void st_node_stop(struct st_node *n);
/* False if a stop timed out and left the engine open. The engine's threads may
 * then still use the world's memory, so the caller must not free the world. */
bool st_node_closed(const struct st_node *n);

bool st_node_ready(const struct st_node *n);
/* True while the node refuses writes for lack of disk space. */
bool st_node_out_of_disk(const struct st_node *n);
/* True while the node is so sick that it refuses gateways. */
bool st_node_withdrawn(const struct st_node *n);
/* One JSON object: version, member, cluster, catalog, groups, tables... Fields
 * are only ever added. */
void st_node_status(struct st_node *n, struct buf *json);
/* 0 before forming or joining. */
uint32_t st_node_member(const struct st_node *n);
uint64_t st_node_catalog_version(const struct st_node *n);
/* Valid until the node handles its next event. */
const struct cl_catalog *st_node_catalog(const struct st_node *n);

#endif
