/* Loaded with LD_PRELOAD, this slows a program's clocks to the rate of the
 * guests' clocks; see slow_time.py, which defines SLOWDOWN and ORIGIN. Relative
 * timeouts end early, which the event loops notice, and wait again. */
#include <dlfcn.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

/* For linters, which compile this file without the definitions. */
#ifndef SLOWDOWN
#define SLOWDOWN 1
#define ORIGIN   1000000000
#endif

#define SECOND INT64_C(1000000000)

uint64_t processor_ticks(void);

uint64_t
processor_ticks(void)
{
	return __rdtsc();
}

/* Only calendar times are as large as half of ORIGIN. */
static struct timespec
scaled(struct timespec t, int64_t times, int64_t by)
{
	int64_t origin = t.tv_sec > ORIGIN / 2 ? ORIGIN * SECOND : 0;
	int64_t ns = t.tv_sec * SECOND + t.tv_nsec;

	ns = origin + (ns - origin) * times / by;
	return (struct timespec){ns / SECOND, ns % SECOND};
}

int
clock_gettime(clockid_t clock, struct timespec *t)
{
	if (syscall(SYS_clock_gettime, clock, t) != 0)
		return -1;
	*t = scaled(*t, 1, SLOWDOWN);
	return 0;
}

int
gettimeofday(struct timeval *now, void *zone)
{
	struct timespec t;

	(void)zone;
	clock_gettime(CLOCK_REALTIME, &t);
	*now = (struct timeval){t.tv_sec, t.tv_nsec / 1000};
	return 0;
}

int
pthread_cond_timedwait(
    pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until)
{
	__typeof__(pthread_cond_timedwait) *real =
	    dlsym(RTLD_NEXT, "pthread_cond_timedwait");
	struct timespec t = scaled(*until, SLOWDOWN, 1);

	return real(cond, mutex, &t);
}

int
timerfd_settime(
    int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
	struct itimerspec t = {scaled(when->it_interval, SLOWDOWN, 1),
	    scaled(when->it_value, SLOWDOWN, 1)};

	return (int)syscall(SYS_timerfd_settime, fd, flags, &t, old);
}
