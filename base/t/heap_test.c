/* The allocator of a program whose address space is used up. */
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/memory_heap.h"
#include "regress/lib/cu.h"

#define ASIDE      (56u << 20)
#define LIMIT      (64ull << 30)
#define NEW_THREAD "a new thread survives a shortage"

/* This reference links the allocator's options from base/program.c. */
extern const char *malloc_conf;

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

/* Returns false if the build has no jemalloc, or if the system ignores the
 * limit, as qemu-user does. */
static bool
begin_shortage(struct rlimit *before)
{
	struct rlimit now;
	void *probe;

	memory_heap_set_aside(ASIDE);
	probe = memory_heap_draw(1u << 20, 0);
	if (!probe)
		return false;
	free(probe);
	MUST(getrlimit(RLIMIT_AS, before) == 0);
	MUST(setrlimit(RLIMIT_AS, &(struct rlimit){1, before->rlim_max}) == 0);
	MUST(getrlimit(RLIMIT_AS, &now) == 0);
	return now.rlim_cur == 1;
}

static void
it_serves_and_refills_without_the_system(void)
{
	struct rlimit before;
	size_t small, large;

	if (!begin_shortage(&before))
		return;
	small = exhaust(4096);
	large = exhaust(1u << 20);
	MUST(setrlimit(RLIMIT_AS, &before) == 0);
	CHECK(small > ASIDE / 2);
	CHECK(large > ASIDE / 2);
}

static void *
allocate_late(void *gate)
{
	pthread_mutex_lock(gate);
	pthread_mutex_unlock(gate);
	free(memory_allocate(64));
	return memory_heap_draw(64, 0);
}

/* The thread gets its stack before the shortage, and first allocates in it. */
static void
run_thread_in_shortage(void)
{
	pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
	struct rlimit before;
	pthread_t thread;
	void *drawn;

	pthread_mutex_lock(&gate);
	MUST(pthread_create(&thread, NULL, allocate_late, &gate) == 0);
	MUST(begin_shortage(&before));
	while (memory_allocate(4096))
		continue;
	pthread_mutex_unlock(&gate);
	MUST(pthread_join(thread, &drawn) == 0);
	MUST(setrlimit(RLIMIT_AS, &before) == 0);
	CHECK(drawn != NULL);
}

/* The options depend on the limit at the start, so the test runs itself again.
 */
static void
a_new_thread_survives_a_shortage(void)
{
	struct rlimit before;
	pid_t child;
	int status;

	if (!begin_shortage(&before))
		return;
	MUST(setrlimit(RLIMIT_AS, &before) == 0);
	if (memory_mapping_limit()) {
		CHECK(strstr(malloc_conf, "retain:false") != NULL);
		run_thread_in_shortage();
		return;
	}
	child = fork();
	if (child == 0) {
		before.rlim_cur = LIMIT;
		if (setrlimit(RLIMIT_AS, &before) == 0)
			execl("/proc/self/exe", "heap_test", NEW_THREAD, NULL);
		_exit(1);
	}
	MUST(child > 0 && waitpid(child, &status, 0) == child);
	CHECK(status == 0);
}

CU_MAIN("heap",
    {"it serves and refills without the system",
	it_serves_and_refills_without_the_system},
    {NEW_THREAD, a_new_thread_survives_a_shortage})
