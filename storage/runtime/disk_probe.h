/* Measures how long a flush takes, by the roster that a node with peers saves
 * every second (generation.h). That write does not depend on the load, so a
 * node that has handed over its groups still learns whether its disk has
 * recovered. */
#ifndef STORAGE_RUNTIME_DISK_PROBE_H
#define STORAGE_RUNTIME_DISK_PROBE_H

#include "storage/runtime/node_int.h"

#define ST_DISK_PROBES   5u
#define ST_DISK_PROBE_US 1000000u

struct st_disk_probe {
	bool running;
	uint64_t begun_us;                /* by world_watch_us */
	uint64_t took_us[ST_DISK_PROBES]; /* the newest first */
};

/* Runs a small durable job, and times it. One fiber at a time calls this. */
enum engine_result st_disk_probe(
    struct st_node *n, void (*job)(struct kv *kv, void *arg), void *arg);
/* How long the flush in progress has taken, or the last one if longer. */
uint64_t st_disk_probe_latest_us(const struct st_node *n);
/* How long flushes have taken for some seconds. One outlier does not count. */
uint64_t st_disk_probe_usual_us(const struct st_node *n);

#endif
