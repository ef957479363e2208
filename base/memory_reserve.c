/* The reserve is a mapping that is never touched. It takes no memory, but
 * counts towards every limit that can make an allocation fail. */
#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>

#include "base/memory.h"

#define RESERVE_MAX (256u << 20)
#define LIMIT_SHARE 8u

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static void *mapping;
static size_t size;
static atomic_size_t missing;

void
memory_reserve_start(void)
{
	uint64_t share = memory_mapping_limit() / LIMIT_SHARE;

	size = share && share < RESERVE_MAX ? share : RESERVE_MAX;
	missing = size;
	if (!memory_reserve_restore())
		missing = size = 0;
}

size_t
memory_reserve_missing(void)
{
	return missing;
}

bool
memory_reserve_restore(void)
{
	if (!missing)
		return true;
	pthread_mutex_lock(&lock);
	if (missing) {
		mapping = mmap(NULL, size, PROT_READ | PROT_WRITE,
		    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
		if (mapping != MAP_FAILED)
			missing = 0;
	}
	pthread_mutex_unlock(&lock);
	return !missing;
}

/* The lock keeps other threads from restoring the reserve before the retry. */
void *
memory_reserve_spend(void *(*retry)(size_t bytes), size_t bytes)
{
	void *p;

	pthread_mutex_lock(&lock);
	if (missing < size)
		(void)munmap(mapping, size);
	missing = size;
	p = retry ? retry(bytes) : NULL;
	pthread_mutex_unlock(&lock);
	return p;
}
