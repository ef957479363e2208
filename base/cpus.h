/* The processors of the machine. */
#ifndef BASE_CPUS_H
#define BASE_CPUS_H

#include <stdint.h>

/* The number of processors that this process may run on; at least 1. */
uint32_t cpus_available(void);
/* How many processors the quota of its cgroups keeps busy, rounded up; 0
 * without a quota. `root` is as for cgroup_limit. */
uint64_t cpus_quota(const char *root);

#endif
