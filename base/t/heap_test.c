/* The heap that is set aside for the storage engine. */
#include <stdlib.h>
#include <sys/resource.h>

#include "base/memory_heap.h"
#include "regress/lib/cu.h"

#define ASIDE (56u << 20)

/* Draws blocks until none is left, frees them, and returns their bytes. */
static size_t
exhaust(size_t size)
{
	void **last = NULL, **block;
	size_t bytes = 0;

	for (; (block = memory_heap_draw(size, 0)); last = block) {
		*block = last;
		bytes += size;
	}
	for (; last; last = block) {
		block = *last;
		free(last);
	}
	return bytes;
}

static void
it_serves_and_refills_without_the_system(void)
{
	struct rlimit before, now;
	size_t small, large;
	void *probe;

	memory_heap_set_aside(ASIDE);
	probe = memory_heap_draw(1u << 20, 0);
	if (!probe)
		return; /* this build has no jemalloc */
	free(probe);
	MUST(getrlimit(RLIMIT_AS, &before) == 0);
	MUST(setrlimit(RLIMIT_AS, &(struct rlimit){1, before.rlim_max}) == 0);
	MUST(getrlimit(RLIMIT_AS, &now) == 0);
	if (now.rlim_cur != 1)
		return; /* qemu-user ignores this limit */
	small = exhaust(4096);
	large = exhaust(1u << 20);
	MUST(setrlimit(RLIMIT_AS, &before) == 0);
	CHECK(small > ASIDE / 2);
	CHECK(large > ASIDE / 2);
}

CU_MAIN("heap", {"it serves and refills without the system",
		    it_serves_and_refills_without_the_system})
