/* Preloaded into the programs that write the archives: sets the wall clock back
 * by five years and leaves all other clocks alone. */
#include <time.h>
#include <unistd.h>

#include <sys/syscall.h>

int
clock_gettime(clockid_t clock, struct timespec *now)
{
	long status = syscall(SYS_clock_gettime, clock, now);

	if (status == 0 && clock == CLOCK_REALTIME)
		now->tv_sec -= 5 * 365 * 86400;
	return (int)status;
}
