#include "base/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/metrics.h"

uint64_t
spill_available(const char *dir)
{
	struct statvfs fs;

	return statvfs(dir, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : 0;
}

int
spill_open(const char *dir)
{
	char path[4096];
	int fd;

	if ((size_t)snprintf(path, sizeof path, "%s/skaidb-XXXXXX", dir) >=
	    sizeof path) {
		errno = ENAMETOOLONG;
		return -1;
	}
	fd = mkostemp(path, O_CLOEXEC);
	if (fd >= 0)
		unlink(path);
	return fd;
}

/* Accounts for one read or write of `done` bytes; false if it failed. */
static bool
transferred(ssize_t done, size_t *total)
{
	if (done == 0)
		errno = EIO;
	if (done > 0)
		*total += (size_t)done;
	return done > 0 || errno == EINTR;
}

bool
spill_write(int fd, uint64_t at, const void *p, size_t n)
{
	for (size_t i = 0; i < n;)
		if (!transferred(
			pwrite(fd, (const char *)p + i, n - i, (off_t)(at + i)),
			&i))
			return false;
	return true;
}

bool
spill_read(int fd, uint64_t at, void *p, size_t n)
{
	for (size_t i = 0; i < n;)
		if (!transferred(
			pread(fd, (char *)p + i, n - i, (off_t)(at + i)), &i))
			return false;
	return true;
}

bool
spill_punch(int fd, uint64_t at, uint64_t n)
{
	return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		   (off_t)at, (off_t)n) == 0;
}

void
spill_close(int fd)
{
	close(fd);
}

/* -1 when it cannot be had. */
static int
nameless_file(const char *dir, size_t n)
{
	int fd = spill_open(dir);

	if (fd < 0)
		return -1;
	/* Space that is missing later would kill the process. */
	if (posix_fallocate(fd, 0, (off_t)n) == 0)
		return fd;
	close(fd);
	return -1;
}

void *
spill_map(const char *dir, size_t n)
{
	int fd = nameless_file(dir, n);
	void *p;

	if (fd < 0)
		return NULL;
	p = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd); /* the mapping holds the file */
	if (p == MAP_FAILED)
		return NULL;
	metric_move(M_SPILLED, (int64_t)n);
	return p;
}

void
spill_unmap(void *p, size_t n)
{
	munmap(p, n);
	metric_move(M_SPILLED, -(int64_t)n);
}
