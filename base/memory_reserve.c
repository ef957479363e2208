/* The reserve is a mapping that is never touched. It takes no memory, but
 * counts towards every limit that can make an allocation fail. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/memory.h"
#include "base/memory_heap.h"

#define RESERVE_MAX (256u << 20)
#define LIMIT_SHARE 8u
#define PAUSE_MS    10
#define DEADLINE_MS 30000

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static void *mapping;
static size_t size;
static atomic_size_t missing;
static _Atomic uint64_t failures;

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
static void *
release(void *(*retry)(size_t bytes), size_t bytes)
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

void *
memory_reserve_spend(void *(*retry)(size_t bytes), size_t bytes)
{
	unsigned tries = 0;
	void *p;

	while (!(p = release(retry, bytes)) && retry && memory_await(&tries))
		continue;
	return p;
}

bool
memory_await(unsigned *tries)
{
	if (!size || *tries > DEADLINE_MS / PAUSE_MS)
		return false;
	failures++;
	if ((*tries)++) {
		(void)poll(NULL, 0, PAUSE_MS);
		memory_heap_purge();
	}
	(void)release(NULL, 0);
	return true;
}

uint64_t
memory_failures(void)
{
	return failures;
}

void *
memory_allocate(size_t bytes)
{
	void *p = malloc(bytes);

	return p ? p : memory_heap_borrow(bytes, 0);
}

int
memory_start_thread(pthread_t *id, const pthread_attr_t *attributes,
    void *(*fn)(void *arg), void *arg)
{
	unsigned tries = 0;
	int error;

	while ((error = pthread_create(id, attributes, fn, arg)) == EAGAIN &&
	       memory_await(&tries))
		continue;
	return error;
}
