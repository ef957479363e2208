/* Preloaded into the programs that use recorded data: sets the wall clock back
 * by SECONDS and leaves all other clocks alone. */
#include <time.h>
#include <unistd.h>

#include <sys/syscall.h>

#ifndef SECONDS
#define SECONDS 0
#endif

int
clock_gettime(clockid_t clock, struct timespec *now)
{
	long status = syscall(SYS_clock_gettime, clock, now);

	if (status == 0 && clock == CLOCK_REALTIME)
		now->tv_sec -= SECONDS;
	return (int)status;
}
