#include "base/conf.h"
#include "base/cpus.h"
#include "base/filestore_conf.h"
#include "base/http.h"
#include "base/tls.h"
#include "cluster/msg.h"
#include "cluster/retention.h"
#include "cluster/secrets.h"
#include "storage/engine/datadir.h"
#include "storage/engine/sizing.h"
#include "storage/member/restore_options.h"
#include "storage/node.h"
#include "storage/recover_option.h"
#include "storage/settings.h"

const struct conf_item st_conf_items[] = {
    {"listen", CONF_TEXT, "127.0.0.1:7433", 0, 0, "ADDR",
	"Addresses to listen on for gateways and other nodes, separated by "
	"commas: host:port, [v6]:port or unix:/path."},
    {"advertise", CONF_TEXT, "", 0, 0, "ADDR",
	"Address at which gateways and other nodes reach this node; empty: "
	"the first address in listen."},
    {"dir", CONF_TEXT, "./data", 0, 0, "DIR", "Data directory of this node."},
    {"alias", CONF_TEXT, "", 0, 0, "NAME",
	"Name of this node in SHOW CLUSTER and ALTER CLUSTER, used when it "
	"first joins; empty: \"skai\" followed by its node number."},
    {"zone", CONF_TEXT, "", 0, 0, "NAME",
	"Failure domain of this node, such as a rack or a data center. The "
	"replicas of a row are spread over different zones."},
    {"feature_level", CONF_INT, "0", 0, CL_FEATURE_LEVEL, "N",
	"Highest feature level that this node announces, to behave like an "
	"older release; 0: the highest level of this release."},
    {"init", CONF_BOOL, "off", 0, 0, NULL,
	"Create a new cluster in an empty data directory. Use it once, on "
	"one node only."},
    {"init_only", CONF_BOOL, "off", 0, 0, NULL,
	"Create a new cluster in an empty data directory, as --init does, "
	"and then exit."},
    {"join", CONF_TEXT, "", 0, 0, "ADDRS",
	"Addresses of nodes of the cluster to join, separated by commas. A "
	"node joins only if its data directory is empty."},
    {"bootstrap", CONF_BOOL, "off", 0, 0, NULL,
	"With an empty data directory, create a cluster together with the "
	"nodes in join if all of them are new. Otherwise join their cluster, "
	"in place of any lost node that had this node's advertised address. "
	"It can stay on at every start of every node."},
    {"witness", CONF_BOOL, "off", 0, 0, NULL,
	"Join as a witness: a read-only replica of the whole cluster that "
	"counts towards no quorum."},
    {"witness_databases", CONF_TEXT, "", 0, 0, "NAMES",
	"Databases that a witness replicates, separated by commas; empty: "
	"all. The list cannot change after the first start."},
    {"rebuild", CONF_BOOL, "off", 0, 0, NULL,
	"Create a new cluster from the data of this witness. Use it once, "
	"after all other nodes are lost."},
    {"rebuild_anyway", CONF_BOOL, "off", 0, 0, NULL,
	"Create a new cluster from the data of this witness even if the "
	"witness had not caught up. Rows may be missing, and transactions "
	"may be partial."},
    ST_RESTORE_CONF_ITEMS,
    ST_RESTORE_NODES_CONF_ITEMS,
    ST_RECOVER_CONF_ITEMS,
    ST_SHARD_CONF_ITEMS,
    {"replication", CONF_INT, "1", 1, 16, "N",
	"Number of replicas of each row in a new cluster. Use 3 to survive "
	"the loss of a node. ALTER CLUSTER SET (replication = N) changes it "
	"later."},
    {"bootstrap_user", CONF_TEXT, "", 0, 0, "NAME",
	"Name of a superuser and of a database that a new cluster gets in "
	"addition to postgres."},
    CL_BOOTSTRAP_PASSWORD_ITEMS,
    {"http_listen", CONF_TEXT, "", 0, 0, "ADDR",
	"Address of /healthz, /readyz, /metrics and /status; empty: none."},
    HTTP_CONF_ITEMS,
    {"pid_file", CONF_TEXT, "", 0, 0, "FILE",
	"File to write the process id to."},
    {"log_level", CONF_TEXT, "info", 0, 0, "LEVEL",
	"Least severe messages to log: error, warn, info or trace."},
    {"log_format", CONF_TEXT, "text", 0, 0, "FORMAT",
	"Format of log lines: text (key=value pairs) or json."},
    {"max_clock_skew", CONF_DURATION, "500ms", 500000, 500000, "TIME",
	"Largest tolerated difference between the clocks of two nodes. It "
	"cannot be changed."},
    {"shortcuts", CONF_BOOL, "on", 0, 0, NULL,
	"Off turns off the scan cache, parallel commit, inline reads and "
	"writes, and the reuse of scanned rows. Turn off only for diagnosis."},
    {"cluster.key_file", CONF_TEXT, "", 0, 0, "FILE",
	"File with the secret key that all nodes and gateways of a cluster "
	"share, at least 64 hexadecimal digits; empty: cluster.key in the "
	"data directory. --init creates the file if it is missing."},
    {"cluster.id", CONF_TEXT, "", 0, 0, "ID",
	"Id of the cluster that this node belongs to, 32 hexadecimal digits. "
	"If it is set, the node joins no other cluster and refuses --init."},
    CL_STORED_SETTINGS_ITEM,
    CL_RETENTION_GRACE_ITEM,
    CL_NODE_OPTION_ITEMS,
    ST_SIZING_ITEMS,
    ST_COMPRESSION_ITEM,
    ST_AUTO_REBUILD_ITEM,
    {"storage.log_file", CONF_BYTES, "8MB", 1 << 20, 1ll << 31, "SIZE",
	"Size of each file of the storage engine's write-ahead log, from "
	"1MB to 2GB."},
    {"storage.checkpoint_log", CONF_BYTES, "0", 1 << 20, 1ll << 31, "SIZE",
	"Amount of write-ahead log after which a checkpoint starts, from "
	"1MB to 2GB. Larger values make recovery after a crash slower. 0: a "
	"quarter of storage.cache, from 32MB to 256MB, and less on a small "
	"file system."},
    {"storage.inline_reads", CONF_BOOL, "on", 0, 0, NULL,
	"Read rows by key on the network thread. This is faster while the "
	"cache holds the data, but a read from disk then delays all other "
	"requests. With more than two storage threads, a busy network "
	"thread still passes reads on."},
    {"storage.inline_writes", CONF_BOOL, "on", 0, 0, NULL,
	"Apply small writes on the network thread while the storage threads "
	"are idle. Turn it off if the data is much larger than the cache "
	"and the disk is slow."},
    {"storage.unique_fold_percent", CONF_INT, "25", -1, 10000, NULL,
	"Store a unique index once instead of twice if it exceeds this "
	"percentage of storage.cache, and one Raft group has its whole "
	"table. -1: never."},
    {"storage.parallel_commit", CONF_BOOL, "on", 0, 0, NULL,
	"Acknowledge a transaction over several shards after one round of "
	"consensus instead of two. It writes some rows twice. If the "
	"coordinator fails, its rows stay locked until all those shards "
	"have a quorum."},
    {"storage.statement_timeout_secs", CONF_INT, "30", 1, 3600, "SECONDS",
	"Longest time that this node works on one request of a gateway."},
    {"storage.retry_window", CONF_DURATION, "10min", 2000000, 86400ll * 1000000,
	"TIME",
	"How long this node remembers the result of a write, so that a "
	"gateway's retry does not apply the write twice."},
    {"storage.transaction_status_retention", CONF_DURATION, "24h",
	24 * 3600ll * 1000000, 366ll * 86400 * 1000000, "TIME",
	"How long the outcome of a transaction is kept for clients that ask "
	"for it after a lost connection."},
    {"storage.requests_max", CONF_INT, "1024", 1, 65536, "N",
	"Maximum number of concurrent requests on one connection from a "
	"gateway or node. Further requests wait."},
    {"storage.connections_max", CONF_INT, "1024", 1, 65536, "N",
	"Maximum number of connections from gateways and other nodes. Threads "
	"of gateways beyond the eighth may have three times as many besides."},
    {"storage.leader_lease", CONF_DURATION, "600ms", 0, 60000000, "TIME",
	"How long a shard's leader may answer reads on its own after it "
	"last heard from a quorum. Failover takes at least this long. 0: a "
	"quorum confirms every batch of reads. Use the same value on all "
	"nodes."},
    {"storage.disk_stall", CONF_DURATION, "3s", 0, 3600ll * 1000000, "TIME",
	"Duration of one flush from which this node's disk counts as stalled. "
	"It counts as slow if most flushes take a tenth of that. Healthier "
	"nodes then lead its shards. 0: flushes are not timed."},
    {"storage.delay_limit", CONF_DURATION, "50ms", 0, 3600ll * 1000000, "TIME",
	"Lasting delay of this node's processor, reads or network from which "
	"clearly faster nodes lead its shards. From half of it, the node "
	"slows its gateways down. 0: delays are not measured."},
    {"storage.forwarding", CONF_BOOL, "on", 0, 0, NULL,
	"Forward the connections of nodes and gateways that have lost their "
	"direct link to another node."},
    {"storage.heartbeat", CONF_DURATION, "100ms", 10000, 10000000, "TIME",
	"Time between heartbeats of two nodes that hold replicas of the "
	"same shard. Other pairs of nodes use ten times this value."},
    TLS_CONF_ITEMS,
    FILESTORE_CONF_ITEMS,
    {NULL, CONF_TEXT, NULL, 0, 0, NULL, NULL},
};

void
st_conf_defaults(struct st_conf *c)
{
	*c = (struct st_conf){.dir = "",
	    .listen = "",
	    .advertise = "",
	    .alias = "",
	    .zone = "",
	    .level = CL_FEATURE_LEVEL,
	    .join = "",
	    .cluster_id = "",
	    .witness_databases = "",
	    .postgres_version = 15,
	    .slots = 256,
	    .sharding = "hash",
	    .locale = "C",
	    .replication = 1,
	    .bootstrap_user = "",
	    .cache_bytes = 64u << 20,
	    .scan_cache_bytes = 19u << 20,
	    .log_file_bytes = 8u << 20,
	    .checkpoint_log_bytes = 32u << 20,
	    .engine_threads = 2,
	    .yield_divisor = ST_YIELD_DIVISOR,
	    .inline_reads = true,
	    .inline_writes = true,
	    .parallel_commit = true,
	    .statement_timeout_us = 30000000u,
	    .retry_window_us = 600000000u,
	    .tombstone_age_us = 60000000u,
	    .history_retention_us = 300000000u,
	    .history_grace_us = 10000000u,
	    .txn_abort_after_us = 60000000u,
	    .txn_retention_us = 24 * 3600000000u,
	    .decision_age_us = 60000000u,
	    .request_memory = 512u << 20,
	    .exchange_memory = 128u << 20,
	    .exchange_disk = UINT64_C(256) << 30,
	    .sweep_interval_us = 5000000u,
	    .lock_memory = 256u << 20,
	    .row_locks_max = 10000,
	    .select_locks_max = 1000000,
	    .part_small = 32u << 10,
	    .resolve_bytes = 1u << 20,
	    .buffered_batch = 256,
	    .packed_run = 256,
	    .fold_percent = 25,
	    .busy_gap_us = 20000,
	    .contention_us = 2000000,
	    .held_entries = 8192,
	    .requests_max = 1024,
	    .connections_max = 1024,
	    .drain_us = 10000000u,
	    .leader_lease_us = 600000u,
	    .beat_us = 100000u,
	    .disk_stall_us = 3000000u,
	    .delay_limit_us = 50000u,
	    .forwarding = true,
	    .log_retention = 64u << 20,
	    .resync_rate = 32u << 20,
	    .move_rate = 32u << 20,
	    .resync_page = 1u << 20,
	    .shard_bytes = 256u << 20,
	    .split_bytes = 4ull << 30,
	    .spread_bytes = 512u << 20,
	    .split_after_us = 60000000u,
	    .split_rate = 1000,
	    .merge_after_us = 3600000000u,
	    .auto_rebuild = true,
	    .reclaim_after_us = 30000000u,
	    .scrub_interval_us = 3600000000u};
}

void
st_conf_without_shortcuts(struct st_conf *c)
{
	c->scan_cache_bytes = 0;
	c->buffered_batch = c->packed_run = 0;
	c->fold_percent = -1;
	c->inline_reads = c->inline_writes = c->parallel_commit = false;
	c->busy_gap_us = 0;
	c->reader_threads = 0;
}

void
st_conf_read(const struct conf *c, struct st_conf *out)
{
	st_conf_defaults(out);
	st_conf_read_shared(c, out);
	out->dir = conf_text(c, "dir");
	out->listen = conf_text(c, "listen");
	out->advertise = conf_text(c, "advertise");
	out->alias = conf_text(c, "alias");
	out->zone = conf_text(c, "zone");
	if (conf_int(c, "feature_level"))
		out->level = (uint32_t)conf_int(c, "feature_level");
	out->init = conf_bool(c, "init") || conf_bool(c, "init_only");
	out->bootstrap = conf_bool(c, "bootstrap");
	out->join = conf_text(c, "join");
	out->cluster_id = conf_text(c, "cluster.id");
	out->witness = conf_bool(c, "witness");
	out->rebuild = conf_bool(c, "rebuild");
	out->rebuild_anyway = conf_bool(c, "rebuild_anyway");
	out->offer = conf_bool(c, "offer");
	out->witness_databases = conf_text(c, "witness_databases");
	out->slots = (uint32_t)conf_int(c, "slots");
	out->replication = (uint32_t)conf_int(c, "replication");
	out->bootstrap_user = conf_text(c, "bootstrap_user");
	out->log_file_bytes = (uint64_t)conf_int(c, "storage.log_file");
	out->checkpoint_log_bytes =
	    (uint64_t)conf_int(c, "storage.checkpoint_log");
	out->reader_threads = (uint32_t)conf_int(c, "storage.reader_threads");
	out->full_pages = conf_bool(c, "storage.full_pages");
	out->disk_reserve = (uint64_t)conf_int(c, "storage.disk_reserve");
	out->yield_divisor = st_default_yield_divisor(cpus_available(),
	    (uint32_t)conf_int(c, "storage.nodes_per_machine"));
	out->inline_reads = conf_bool(c, "storage.inline_reads");
	out->inline_writes = conf_bool(c, "storage.inline_writes");
	out->fold_percent = (int32_t)conf_int(c, "storage.unique_fold_percent");
	out->parallel_commit = conf_bool(c, "storage.parallel_commit");
	if (!conf_bool(c, "shortcuts"))
		st_conf_without_shortcuts(out);
	out->retry_window_us = (uint64_t)conf_int(c, "storage.retry_window");
	out->txn_retention_us =
	    (uint64_t)conf_int(c, "storage.transaction_status_retention");
	out->requests_max = (uint32_t)conf_int(c, "storage.requests_max");
	out->connections_max = (uint32_t)conf_int(c, "storage.connections_max");
	out->leader_lease_us = (uint64_t)conf_int(c, "storage.leader_lease");
	out->beat_us = (uint64_t)conf_int(c, "storage.heartbeat");
	out->disk_stall_us = (uint64_t)conf_int(c, "storage.disk_stall");
	out->delay_limit_us = (uint64_t)conf_int(c, "storage.delay_limit");
	out->forwarding = conf_bool(c, "storage.forwarding");
	out->postgres_version = (uint32_t)conf_int(c, "postgres_version");
	out->min_groups = (uint32_t)conf_int(c, "min_groups");
	out->sharding = conf_text(c, "sharding");
	out->locale = conf_text(c, "locale");
	out->auto_rebuild = conf_bool(c, "storage.auto_rebuild");
	out->shuffle_shards = conf_bool(c, "storage.shuffle_shards");
}
