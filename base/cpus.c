#include "base/cpus.h"

#include <sched.h>
#include <unistd.h>

#include "base/cgroup.h"

uint32_t
cpus_available(void)
{
	cpu_set_t set;
	/* The call fails on a machine with more processors than the set holds.
	 */
	long n = sched_getaffinity(0, sizeof set, &set) == 0
		     ? CPU_COUNT(&set)
		     : sysconf(_SC_NPROCESSORS_ONLN);

	return n > 1 ? (uint32_t)n : 1;
}

static uint64_t
quota_of(const char *dir, bool unified)
{
	uint64_t quota_us =
	    cgroup_number(dir, unified ? "cpu.max" : "cpu.cfs_quota_us", 0);
	uint64_t period_us = unified
				 ? cgroup_number(dir, "cpu.max", 1)
				 : cgroup_number(dir, "cpu.cfs_period_us", 0);

	return period_us ? (quota_us + period_us - 1) / period_us : 0;
}

uint64_t
cpus_quota(const char *root)
{
	return cgroup_limit(root, "cpu", quota_of);
}
