/* The default sizes of the storage engine, which follow the machine. */
#ifndef STORAGE_ENGINE_SIZING_H
#define STORAGE_ENGINE_SIZING_H

#include "cluster/node_options.h"

#define ST_THREADS_MAX CL_NODE_THREADS_MAX

/* The settings that skaidb-storage and the embedded server share, and that
 * describe one machine. */
/* clang-format off */
#define ST_SIZING_ITEMS                                                        \
	{"storage.nodes_per_machine", CONF_INT, "1", 1, 4096, "N",             \
	 "Number of nodes that share this machine. It divides the defaults "   \
	 "of storage.cache and storage.threads, and the time for jobs."},                             \
	{"storage.reader_threads", CONF_INT, "64", 0, 512, "N",                \
	 "Maximum number of threads that prefetch pages while the node "       \
	 "waits for its disk. As many again then serve reads. A value "        \
	 "below storage.threads turns both off."},                             \
	{"storage.full_pages", CONF_BOOL, "off", 0, 0, NULL,                   \
	 "A new data directory stores rows in pages of 28kB, not 16kB. Very "  \
	 "repetitive rows then take less space, but a cache miss reads more."},\
	{"storage.stop_timeout", CONF_DURATION, "25s", 0, 3600ll * 1000000,    \
	 "TIME",                                                               \
	 "Time after SIGTERM at which a node that has not stopped exits with " \
	 "status 1. The next start then recovers as after a crash. The "       \
	 "embedded server adds its drain times. 0: no limit."},                \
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

struct conf_candidate;
/* The conf_checker for these sizes. It refuses a stored value that does not fit
 * this machine. */
struct err *st_sizing_check(
    struct arena *a, const struct conf *c, struct conf_candidate *x);

#endif
