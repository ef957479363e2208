#include "base/resources.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/metrics.h"

/* Without it, an older sample could replace a newer one. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint64_t sampled_us;

static int64_t
microseconds(struct timeval t)
{
	return (int64_t)t.tv_sec * 1000000 + t.tv_usec;
}

/* Returns 0 if /proc cannot be read. The file begins with the total and the
 * resident size, in pages. */
static int64_t
resident_bytes(void)
{
	int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	char text[128], *rest;
	ssize_t n;

	if (fd < 0)
		return 0;
	n = read(fd, text, sizeof text - 1);
	close(fd);
	if (n <= 0)
		return 0;
	text[n] = 0;
	(void)strtoll(text, &rest, 10);
	return strtoll(rest, NULL, 10) * sysconf(_SC_PAGESIZE);
}

void
resources_sample(void)
{
	int64_t resident = resident_bytes();
	struct rusage usage;

	if (resident)
		metric_set(M_PROCESS_RESIDENT, resident);
	pthread_mutex_lock(&lock);
	if (getrusage(RUSAGE_SELF, &usage) == 0)
		metric_set(M_PROCESS_CPU, microseconds(usage.ru_utime) +
					      microseconds(usage.ru_stime));
	sampled_us = clock_mono_us();
	pthread_mutex_unlock(&lock);
}

struct resources_cpu
resources_cpu(void)
{
	struct resources_cpu cpu;

	pthread_mutex_lock(&lock);
	cpu = (struct resources_cpu){metric_total(M_PROCESS_CPU), sampled_us};
	pthread_mutex_unlock(&lock);
	return cpu;
}
