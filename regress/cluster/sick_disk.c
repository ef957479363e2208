/* Preloaded into a node by sick_cluster.py: a disk that is slow, stalled or
 * full for as long as the test says so in a shared file. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

struct faults {
	int64_t flush_ms, write_ms;
	int64_t free_bytes; /* 0: as it really is */
	int64_t read_ms;
};

static const volatile struct faults *faults;

__attribute__((constructor)) static void
map_faults(void)
{
	const char *path = getenv("SKAIDB_DISK_FAULTS");
	int fd = path ? open(path, O_RDONLY) : -1;
	void *p = mmap(NULL, sizeof *faults, PROT_READ, MAP_SHARED, fd, 0);

	if (p == MAP_FAILED)
		abort();
	faults = p;
	close(fd);
}

static void
delay(const volatile int64_t *ms)
{
	for (int64_t waited = 0; waited < *ms; waited += 10)
		usleep(10000);
}

int
fsync(int fd)
{
	delay(&faults->flush_ms);
	return (int)syscall(SYS_fsync, fd);
}

int
fdatasync(int fildes)
{
	delay(&faults->flush_ms);
	return (int)syscall(SYS_fdatasync, fildes);
}

ssize_t
pwrite(int fd, const void *buf, size_t n, off_t offset)
{
	delay(&faults->write_ms);
	return syscall(SYS_pwrite64, fd, buf, n, offset);
}

ssize_t
pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	delay(&faults->read_ms);
	return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

int
statvfs(const char *restrict file, struct statvfs *restrict buf)
{
	int (*real)(const char *, struct statvfs *) =
	    dlsym(RTLD_NEXT, "statvfs");
	int64_t free_bytes = faults->free_bytes;
	int result = real(file, buf);

	if (result == 0 && free_bytes)
		buf->f_bavail = buf->f_bfree =
		    (uint64_t)free_bytes / buf->f_frsize;
	return result;
}
