/* Preloaded by wrong_clock.py. Shifts the system clock by the milliseconds in
 * the file that SKAIDB_CLOCK_ERROR names, and leaves other clocks alone. The
 * file is mapped, so a change reaches all threads at once. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <sys/mman.h>
#include <sys/syscall.h>

static int (*real_gettime)(clockid_t clock, struct timespec *now);
static const volatile int64_t *error_ms;

__attribute__((constructor)) static void
map_error(void)
{
	const char *path = getenv("SKAIDB_CLOCK_ERROR");
	int fd = path ? open(path, O_RDONLY) : -1;

	error_ms = mmap(NULL, sizeof *error_ms, PROT_READ, MAP_SHARED, fd, 0);
	if (error_ms == MAP_FAILED)
		abort();
	close(fd);
	*(void **)&real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

int
clock_gettime(clockid_t clock, struct timespec *now)
{
	int status;
	int64_t ns;

	/* The constructors of other libraries may run first. */
	if (!real_gettime)
		return (int)syscall(SYS_clock_gettime, clock, now);
	status = real_gettime(clock, now);
	if (status != 0 || clock != CLOCK_REALTIME)
		return status;
	ns = now->tv_sec * 1000000000 + now->tv_nsec + *error_ms * 1000000;
	*now = (struct timespec){ns / 1000000000, ns % 1000000000};
	return 0;
}
