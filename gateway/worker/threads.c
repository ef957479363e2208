/* The sessions of one worker share system calls and wake-ups, so a statement
 * costs less the fewer workers there are. Workers beyond those that can run at
 * once only make the batches smaller. */
#include "gateway/worker/threads.h"

#include "base/str.h"

#define AUTOMATIC_MAX 8u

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

uint32_t
gw_threads_automatic(uint32_t cpus, const char *seeds)
{
	uint32_t n = has_local_node(seeds) ? cpus / 2 : cpus;

	if (n > AUTOMATIC_MAX)
		return AUTOMATIC_MAX;
	return n ? n : 1;
}
