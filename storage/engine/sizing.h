/* The default sizes of the storage engine, which follow the machine. */
#ifndef STORAGE_ENGINE_SIZING_H
#define STORAGE_ENGINE_SIZING_H

#include "base/conf.h"
#include "base/strand.h"

#define ST_THREADS_MAX 16

/* The settings that skaidb-storage and the embedded server share. */
/* clang-format off */
#define ST_SIZING_ITEMS                                                        \
	{"storage.cache", CONF_BYTES, "0", 16 << 20, 1ll << 42, "SIZE",        \
	 "Memory for the storage engine's page cache, comparable to "          \
	 "shared_buffers. 0: a third of the machine's memory, or of the "      \
	 "cgroup's limit if that is less, divided by "                         \
	 "storage.nodes_per_machine."},                                        \
	{"storage.scan_cache_percent", CONF_INT, "-1", -1, 400, "PERCENT",     \
	 "Memory for decoded copies of recently scanned rows, in addition "    \
	 "to storage.cache and as a percentage of it. 0: none. -1: 30, but "   \
	 "beyond 32MB at most a fifth of the memory that the cache leaves."},  \
	{"storage.threads", CONF_INT, "-1", -1, ST_THREADS_MAX, "N",           \
	 "Number of threads that read and write stored rows. 0: the network "  \
	 "thread does that work. -1: the machine's processors divided by "     \
	 "storage.nodes_per_machine, from 2 to 16."},                          \
	{"storage.network_threads", CONF_INT, "0", 0, STRAND_THREADS_MAX, "N", \
	 "Number of threads that serve a node's connections: requests, Raft "  \
	 "messages, locks and short reads. 0: as many as storage.threads if "  \
	 "that is at least 4, otherwise one."},                                \
	{"storage.nodes_per_machine", CONF_INT, "1", 1, 4096, "N",             \
	 "Number of nodes that share this machine. It divides the defaults "   \
	 "of storage.cache and storage.threads, and the time for jobs."},                             \
	{"storage.request_memory_max", CONF_BYTES, "512MB", 16 << 20,          \
	 1ll << 42, "SIZE",                                                    \
	 "Memory that one request or background job may hold while the node "  \
	 "evaluates expressions for it. Beyond it, the statement fails "       \
	 "(53200)."},                                                          \
	{"storage.exchange_memory", CONF_BYTES, "128MB", 1 << 20, 1ll << 42,   \
	 "SIZE",                                                               \
	 "Memory for the repartitioned joins, groups and sorts of all "        \
	 "statements. Further rows go to temporary files."},                   \
	{"storage.exchange_disk", CONF_BYTES, "256GB", 0, 1ll << 50, "SIZE",   \
	 "Size of all temporary files of repartitioned joins, groups and "     \
	 "sorts. Beyond it, or near storage.disk_reserve, the gateway does "   \
	 "the work itself."},                                                  \
	{"storage.disk_reserve", CONF_BYTES, "0", 0, 1ll << 50, "SIZE",        \
	 "Free disk space below which writes that add data fail (53100); "     \
	 "DROP, TRUNCATE and DELETE still work. 0: 5 % of the file system, "   \
	 "and with default settings at least 128MB."}
/* clang-format on */

/* The default cache of each of `nodes` nodes that share `memory` bytes. */
uint64_t st_default_cache(uint64_t memory, uint32_t nodes);
/* storage.cache, or its default on this machine. */
uint64_t st_conf_cache(const struct conf *c);
/* The default scan cache of a node that has `memory` bytes to itself. */
uint64_t st_default_scan_cache(uint64_t cache, uint64_t memory);
/* The bytes that storage.scan_cache_percent, or its default, allows. */
uint64_t st_conf_scan_cache(const struct conf *c);
/* The default storage threads of each of `nodes` nodes that share `cpus`. */
int st_default_threads(uint32_t cpus, uint32_t nodes);
/* Beside clients, long work gets this part of the time of one thread. */
#define ST_YIELD_DIVISOR 10u
/* The same for each of `nodes` nodes that share `cpus`. */
uint32_t st_default_yield_divisor(uint32_t cpus, uint32_t nodes);
/* storage.threads, or its default on this machine. */
int st_conf_threads(const struct conf *c);
/* storage.network_threads, or its default on this machine. */
unsigned st_conf_network_threads(const struct conf *c);
/* storage.compression for a node of this feature level. A node that behaves
 * like an older release leaves a directory that such a release can open. */
const char *st_compression_mode(const struct conf *c, uint32_t level);
/* The default of storage.checkpoint_log on a file system of `disk` bytes. */
uint64_t st_default_checkpoint_log(uint64_t cache, uint64_t disk);

#endif
