/* Keeps WiredTiger's writes from failing on a full disk, upon which it would
 * panic. The space guard prevents that for the node's own data, but another
 * program can take the last bytes at any time. A write then waits for space,
 * as it would on a stalled disk.
 *
 * A failed fsync cannot be repeated safely, and still ends the node. WiredTiger
 * survives a failed fallocate. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "storage/engine/engine_wt_int.h"

#define RETRY_US 20000u

/* Whether to repeat a call that has failed. It preserves errno. */
static bool
await_space(void)
{
	int error = errno;
	bool waits = (error == ENOSPC || error == EDQUOT) && st_space_ran_out();

	if (waits)
		usleep(RETRY_US);
	errno = error;
	return waits;
}

ssize_t
st_wt_patient_pwrite(int fd, const void *from, size_t bytes, off_t offset)
{
	ssize_t n;

	while ((n = pwrite(fd, from, bytes, offset)) < 0 && await_space())
		continue;
	return n;
}

int
st_wt_patient_open(const char *path, int flags, ...)
{
	mode_t mode = 0;
	va_list more;
	int fd;

	va_start(more, flags);
	if (flags & O_CREAT)
		mode = va_arg(more, mode_t);
	va_end(more);
	while ((fd = open(path, flags, mode)) < 0 && await_space())
		continue;
	return fd;
}

int
st_wt_patient_rename(const char *from, const char *to)
{
	int result;

	while ((result = rename(from, to)) < 0 && await_space())
		continue;
	return result;
}
