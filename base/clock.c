#include "base/clock.h"

#include <errno.h>
#include <sys/random.h>
#include <time.h>

#include "base/err.h"

static uint64_t
read_us(clockid_t id)
{
	struct timespec t;

	ASSERT(clock_gettime(id, &t) == 0);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

uint64_t
clock_mono_us(void)
{
	return read_us(CLOCK_BOOTTIME);
}

uint64_t
clock_wall_us(void)
{
	return read_us(CLOCK_REALTIME);
}

static void
ask_kernel(void *p, size_t n)
{
	char *to = p;

	while (n > 0) {
		ssize_t r = getrandom(to, n, 0);

		if (r < 0 && errno == EINTR)
			continue;
		ASSERT(r > 0);
		to += r;
		n -= (size_t)r;
	}
}

/* Writes and transactions each draw a number, so numbers come from a pool that
 * one system call fills. Keys, nonces and ids are longer, and never wait in
 * memory before their use. */
void
clock_random(void *p, size_t n)
{
	static _Thread_local uint64_t pool[32];
	static _Thread_local size_t left;

	if (n != sizeof *pool) {
		ask_kernel(p, n);
		return;
	}
	if (left == 0) {
		ask_kernel(pool, sizeof pool);
		left = sizeof pool / sizeof *pool;
	}
	memcpy(p, &pool[--left], n);
}
