/* The options of a node that ALTER SYSTEM can set. skaidb-storage and the
 * embedded server both have them, and gateways check new values against them.
 * Each also needs a rule in cluster/settings.c. */
#ifndef CLUSTER_NODE_OPTIONS_H
#define CLUSTER_NODE_OPTIONS_H

#include "base/conf.h"
#include "base/strand.h"

#define CL_NODE_THREADS_MAX 16

/* clang-format off */
#define CL_NODE_OPTION_ITEMS                                                   \
	{"storage.cache", CONF_BYTES, "0", 16 << 20, 1ll << 42, "SIZE",        \
	 "Memory for the storage engine's page cache, comparable to "          \
	 "shared_buffers. 0: a third of the machine's memory, or of the "      \
	 "cgroup's limit if that is less, divided by "                         \
	 "storage.nodes_per_machine."},                                        \
	{"storage.scan_cache_percent", CONF_INT, "-1", -1, 400, "PERCENT",     \
	 "Memory for decoded copies of recently scanned rows, in addition "    \
	 "to storage.cache and as a percentage of it. 0: none. -1: 30, but "   \
	 "beyond 32MB at most a fifth of the memory that the cache leaves."},  \
	{"storage.threads", CONF_INT, "-1", -1, CL_NODE_THREADS_MAX, "N",      \
	 "Number of threads that read and write stored rows. 0: the "          \
	 "network thread does that work. -1: the machine's processors "        \
	 "divided by storage.nodes_per_machine, from 2 to 16."},               \
	{"storage.network_threads", CONF_INT, "0", 0, STRAND_THREADS_MAX,      \
	 "N",                                                                  \
	 "Number of threads that serve a node's connections: requests, "       \
	 "Raft messages, locks and short reads. 0: as many as "                \
	 "storage.threads if that is at least 4, otherwise one."},             \
	{"storage.request_memory_max", CONF_BYTES, "512MB", 16 << 20,          \
	 1ll << 42, "SIZE",                                                    \
	 "Memory that one request or background job may hold while the "       \
	 "node evaluates expressions for it. Beyond it, the statement "        \
	 "fails (53200)."},                                                    \
	{"storage.exchange_memory", CONF_BYTES, "128MB", 1 << 20, 1ll << 42,   \
	 "SIZE",                                                               \
	 "Memory for the repartitioned joins, groups and sorts of all "        \
	 "statements. Further rows go to temporary files."},                   \
	{"storage.exchange_disk", CONF_BYTES, "256GB", 0, 1ll << 50, "SIZE",   \
	 "Size of all temporary files of repartitioned joins, groups and "     \
	 "sorts. Beyond it, or near storage.disk_reserve, the gateway does "   \
	 "the work itself."},                                                  \
	{"storage.history_retention", CONF_DURATION, "5min", 0,                \
	 30ll * 86400 * 1000000, "TIME",                                       \
	 "How long old row versions are kept for AS OF SYSTEM TIME. Open "     \
	 "snapshots, backups and the archive keep the versions that they "     \
	 "need for longer."},                                                  \
	{"storage.shard_size", CONF_BYTES, "256MB", 0, 1ll << 40, "SIZE",      \
	 "Size above which a shard of an ordered table splits; 0: never."},    \
	{"storage.tombstone_age", CONF_DURATION, "60s", 0, 86400ll * 1000000,  \
	 "TIME",                                                               \
	 "How long the marker of a deleted row is kept before its space is "   \
	 "freed, or longer while old row versions are kept. A node with a "    \
	 "full disk shortens this to 2 seconds."},                             \
	{"storage.sweep_interval", CONF_DURATION, "5s", 10000,                 \
	 3600ll * 1000000, "TIME",                                             \
	 "Time between background cleanups, which remove the rows of "         \
	 "dropped tables, old deletion markers and old log entries."},         \
	{"storage.lock_memory", CONF_BYTES, "256MB", 1 << 20, 1ll << 40,       \
	 "SIZE",                                                               \
	 "Memory for the locks of transactions that are committing. A "        \
	 "large one takes about 5 bytes for each row, and locks key ranges "   \
	 "instead once a quarter is in use. Beyond it, further commits "       \
	 "fail (53200). Escalated row locks may take a further third."},       \
	{"storage.row_locks_max", CONF_INT, "10000", 0, 1000000, "N",          \
	 "Number of row locks of one transaction on this node beyond which "   \
	 "the locks of its writes are escalated to a compact form. 0 "         \
	 "disables all row locks."},                                           \
	{"storage.select_locks_max", CONF_INT, "1000000", 1, 1000000000, "N",  \
	 "Maximum number of row locks that one transaction may reach on "      \
	 "this node with FOR UPDATE or FOR SHARE. A statement that needs "     \
	 "more fails (53200). Each lock takes about 100 bytes."},              \
	{"storage.drain", CONF_DURATION, "10s", 0, 3600ll * 1000000, "TIME",   \
	 "How long a shutdown waits for running requests to finish."},         \
	{"storage.log_retention", CONF_BYTES, "64MB", 1 << 20, 1ll << 40,      \
	 "SIZE",                                                               \
	 "Amount of replication log that this node keeps for replicas that "   \
	 "lag. A replica that lags further is resynchronized from a "          \
	 "snapshot."},                                                         \
	{"storage.resync_rate", CONF_BYTES, "32MB", 1 << 10, 1ll << 40,        \
	 "SIZE",                                                               \
	 "Maximum number of bytes per second that this node fetches to "       \
	 "resynchronize replicas that lag or are corrupt."},                   \
	{"storage.move_rate", CONF_BYTES, "32MB", 1 << 10, 1ll << 40, "SIZE",  \
	 "Maximum number of bytes per second that this node fetches for "      \
	 "replicas that move to it, for example after it joins."},             \
	{"storage.reclaim_after", CONF_DURATION, "30s", 0,                     \
	 366ll * 86400 * 1000000, "TIME",                                      \
	 "A node removes the rows that have moved to other nodes after one "   \
	 "to two times this interval. 0 leaves them until RECLAIM."},          \
	{"storage.scrub_interval", CONF_DURATION, "1h", 0,                     \
	 366ll * 86400 * 1000000, "TIME",                                      \
	 "Time between background comparisons of the checksums of each "       \
	 "shard's replicas. Pages, rows and indexes are verified about "       \
	 "every 24 intervals. 0: do all that only on REPAIR CLUSTER."},        \
	{"storage.torn_log_wait", CONF_DURATION, "0", 0,                       \
	 366ll * 86400 * 1000000, "TIME",                                      \
	 "How long a node whose log has a torn end delays elections while "    \
	 "it cannot compare that log with those of other nodes. 0: no "        \
	 "limit. Any other value can lose the last commits."},                 \
	{"storage.split_size", CONF_BYTES, "4GB", 0, 1ll << 50, "SIZE",        \
	 "Size of a Raft group's rows above which its placement gets more "    \
	 "groups; 0: never."},                                                 \
	{"storage.spread_size", CONF_BYTES, "512MB", 0, 1ll << 50, "SIZE",     \
	 "Size of a placement's rows above which it splits into enough "       \
	 "Raft groups to use all nodes, if it has fewer replicas than "        \
	 "there are nodes; 0: never."},                                        \
	{"storage.split_after", CONF_DURATION, "1min", 0, 86400ll * 1000000,   \
	 "TIME",                                                               \
	 "Time for which a leader must serve at least storage.split_rate "     \
	 "single-row requests before its shards split, so that other nodes "   \
	 "can lead some of them; 0: never."},                                  \
	{"storage.split_rate", CONF_INT, "1000", 1, 100000000, "N",            \
	 "Requests per second that count as load for storage.split_after."},   \
	{"storage.merge_after", CONF_DURATION, "1h", 0,                        \
	 30 * 86400ll * 1000000, "TIME",                                       \
	 "Time for which a placement must serve less than a tenth of "         \
	 "storage.split_rate before its Raft groups merge. It must also "      \
	 "hold less than a quarter of storage.spread_size and of "             \
	 "storage.split_size. Small neighbouring shards of an ordered "        \
	 "table merge after they have been idle for this time. 0: never."}
/* clang-format on */

#endif
