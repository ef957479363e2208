/* Preloaded into a node by cold_cache.py: delays reads, and counts those that
 * are in progress. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define TICK_MS 10

static struct {
	_Atomic int64_t delay_ms, active, peak;
} * disk;

__attribute__((constructor)) static void
map_counters(void)
{
	const char *name = getenv("SKAIDB_SLOW_READS");
	int fd = open(name ? name : "", O_RDWR | O_CLOEXEC);

	disk =
	    mmap(NULL, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (disk == MAP_FAILED || close(fd) != 0)
		abort();
}

ssize_t
pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	int64_t active = ++disk->active, peak = disk->peak;

	while (peak < active &&
	       !atomic_compare_exchange_weak(&disk->peak, &peak, active))
		continue;
	for (int64_t ms = 0; ms < disk->delay_ms; ms += TICK_MS)
		usleep(TICK_MS * 1000);
	disk->active--;
	return syscall(SYS_pread64, fd, buf, nbytes, offset);
}
