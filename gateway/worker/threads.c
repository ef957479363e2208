/* The sessions of one worker share system calls and wake-ups, so a statement
 * costs less the fewer workers there are. Workers beyond those that can run at
 * once only make the batches smaller. */
#include "gateway/worker/threads.h"

#include <sys/resource.h>

#include "base/cgroup.h"
#include "base/cpus.h"
#include "base/memory.h"
#include "base/str.h"

/* Up to this number, only the processors count. */
#define UNCONDITIONAL_MAX 8u
/* Nodes admit as many gateways of this size as of that one. */
#define AUTOMATIC_MAX 32u
/* A worker has its own plans, statistics and connections to nodes. Their
 * sizes are unknown at the start, so these amounts leave most to the sessions
 * even in a large cluster. */
#define WORKER_BYTES (UINT64_C(2) << 30)
#define WORKER_FILES 1024u

struct gw_machine
gw_this_machine(void)
{
	struct rlimit files;

	return (struct gw_machine){.cpus = cpus_available(),
	    .cpu_quota = cpus_quota(""),
	    .memory_bytes =
		least_limit(memory_limit(""), memory_mapping_limit()),
	    .files =
		getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : 0};
}

bool
gw_has_spare_processor(struct gw_machine m)
{
	return m.cpus > 1 && m.cpu_quota != 1;
}

static bool
has_local_node(const char *seeds)
{
	static const char *const local[] = {
	    "unix:", "127.", "[::1]:", "localhost:"};
	struct str list = str_c(seeds), seed;

	while ((seed = str_next_item(&list)).len)
		for (size_t i = 0; i < sizeof local / sizeof *local; i++)
			if (str_has_prefix(seed, str_c(local[i])))
				return true;
	return false;
}

/* Returns how many of n workers can each have `need` of a limited resource. */
static uint32_t
afford(uint32_t n, uint64_t limit, uint64_t need)
{
	return limit && limit / need < n ? (uint32_t)(limit / need) : n;
}

uint32_t
gw_threads_automatic(struct gw_machine m, const char *seeds)
{
	uint32_t sharers = has_local_node(seeds) ? 2 : 1;
	uint32_t n = afford(AUTOMATIC_MAX, m.cpus, sharers);

	if (n <= UNCONDITIONAL_MAX)
		return n ? n : 1;
	n = afford(n, m.cpu_quota, sharers);
	n = afford(n, m.memory_bytes, WORKER_BYTES * sharers);
	n = afford(n, m.files, WORKER_FILES);
	return n > UNCONDITIONAL_MAX ? n : UNCONDITIONAL_MAX;
}
