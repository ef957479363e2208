#include "storage/engine/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct err *
st_file_error(struct arena *a, const char *what, const char *path)
{
	const char *code = errno == ENOSPC || errno == EDQUOT
			       ? ERRCODE_DISK_FULL
			       : ERRCODE_IO_ERROR;

	return ERR(
	    a, code, "could not %s \"%s\": %s", what, path, strerror(errno));
}

struct err *
st_file_read(struct arena *a, const char *path, char *p, size_t n, ssize_t *got)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	*got = -1;
	if (fd < 0)
		return errno == ENOENT ? NULL : st_file_error(a, "open", path);
	*got = read(fd, p, n - 1);
	if (*got < 0) {
		close(fd);
		return st_file_error(a, "read", path);
	}
	p[*got] = 0;
	close(fd);
	return NULL;
}

struct err *
st_file_sync_dir(struct arena *a, const char *path)
{
	char *dir = arena_strdup(a, path);
	char *slash = strrchr(dir, '/');
	int fd, r;

	if (slash == dir)
		slash++;
	if (slash)
		*slash = 0;
	fd = open(slash ? dir : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return st_file_error(a, "open directory", slash ? dir : ".");
	r = fsync(fd);
	close(fd);
	return r == 0 ? NULL : st_file_error(a, "sync directory", dir);
}

static struct err *
write_and_sync(struct arena *a, int fd, const char *path, struct str content)
{
	ssize_t n = write(fd, content.p, content.len);

	if (n >= 0 && (size_t)n < content.len)
		errno = ENOSPC;
	if (n < 0 || (size_t)n < content.len)
		return st_file_error(a, "write", path);
	if (fsync(fd) != 0)
		return st_file_error(a, "sync", path);
	return NULL;
}

struct err *
st_file_create(struct arena *a, const char *path, struct str content)
{
	const char *tmp = arena_printf(a, "%s.tmp", path);
	int fd = open(tmp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	struct err *e;

	if (fd < 0)
		return st_file_error(a, "create", tmp);
	e = write_and_sync(a, fd, tmp, content);
	close(fd);
	if (!e && rename(tmp, path) != 0)
		e = st_file_error(a, "rename", tmp);
	if (e) {
		unlink(tmp);
		return e;
	}
	return st_file_sync_dir(a, path);
}

bool
st_file_exists(struct arena *a, const char *dir, const char *name)
{
	return access(arena_printf(a, "%s/%s", dir, name), F_OK) == 0;
}
