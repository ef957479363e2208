/* Preloaded into both servers by the program `disk`: each read of a data file
 * takes READ_US more microseconds, and any number of reads can overlap. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* A write-ahead log is read just after it is written, from memory. */
static bool
is_data_file(int fd)
{
	char entry[32], path[512] = "";

	(void)snprintf(entry, sizeof entry, "/proc/self/fd/%d", fd);
	return readlink(entry, path, sizeof path - 1) > 0 &&
	       (strstr(path, ".wt") || strstr(path, "/base/"));
}

ssize_t
pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	const char *us = getenv("READ_US");

	if (us && is_data_file(fd))
		usleep((useconds_t)strtoul(us, NULL, 10));
	return syscall(SYS_pread64, fd, buf, nbytes, offset);
}
