/* Measures how long a flush takes, with one small write a second. The probe
 * does not depend on the load, so a node that has handed over its groups still
 * learns whether its disk has recovered. */
#ifndef STORAGE_RUNTIME_DISK_PROBE_H
#define STORAGE_RUNTIME_DISK_PROBE_H

#include "storage/runtime/node_int.h"

#define ST_DISK_PROBES 5u

/* Starts as all zero, except for `node`. */
struct st_disk_probe {
	struct st_node *node;
	bool running;
	uint64_t begun_us;                /* by world_watch_us */
	uint64_t took_us[ST_DISK_PROBES]; /* the newest first */
};

/* Starts a probe if one is due. Does not wait. */
void st_disk_probe_tick(struct st_disk_probe *p);
/* How long the flush in progress has taken, or the last one if longer. */
uint64_t st_disk_probe_latest_us(const struct st_disk_probe *p);
/* How long flushes have taken for some seconds. One outlier does not count. */
uint64_t st_disk_probe_usual_us(const struct st_disk_probe *p);

#endif
