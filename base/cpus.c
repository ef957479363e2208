#include "base/cpus.h"

#include <sched.h>
#include <unistd.h>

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
