/* Preloaded into a server by preload.py: opening a path below a directory
 * "shared" waits for as long as the test says so in a mapped file. */
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static const volatile int64_t *hangs;

__attribute__((constructor)) static void
map_switch(void)
{
	const char *path = getenv("SKAIDB_DIRECTORY_HANGS");
	int fd = path ? openat(AT_FDCWD, path, O_RDONLY) : -1;
	void *p = mmap(NULL, sizeof *hangs, PROT_READ, MAP_SHARED, fd, 0);

	if (p == MAP_FAILED)
		abort();
	hangs = p;
	close(fd);
}

int
open(const char *file, int oflag, ...)
{
	unsigned mode = 0;
	va_list ap;

	va_start(ap, oflag);
	if (oflag & O_CREAT || (oflag & O_TMPFILE) == O_TMPFILE)
		mode = va_arg(ap, unsigned);
	va_end(ap);
	while (hangs && *hangs && strstr(file, "/shared/"))
		usleep(10000);
	return (int)syscall(SYS_openat, AT_FDCWD, file, oflag, mode);
}
