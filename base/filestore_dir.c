/* A file store on a real directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/filestore_backend.h"

#define DIRECTORY     (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define SWAP_ATTEMPTS 8

struct directory {
	struct filestore store;
	int fd;
};

static int
fd_of(const struct filestore *s)
{
	return ((const struct directory *)(const void *)s)->fd;
}

static int
code_of(int returned)
{
	return returned < 0 ? errno : 0;
}

/* Copies the folder part of a name; "." if it has none. */
static void
folder_of(const char *name, char out[NAME_MAX + 1])
{
	const char *slash = strchr(name, '/');

	snprintf(out, NAME_MAX + 1, "%.*s", slash ? (int)(slash - name) : 1,
	    slash ? name : ".");
}

static int
sync_directory(int at, const char *name)
{
	int fd = openat(at, name, DIRECTORY), code;

	if (fd < 0)
		return errno;
	code = code_of(fsync(fd));
	close(fd);
	return code;
}

static int
sync_name(const struct filestore *s, const char *name)
{
	char folder[NAME_MAX + 1];

	folder_of(name, folder);
	return sync_directory(fd_of(s), folder);
}

static int
dir_create(struct filestore_file *f)
{
	int at = fd_of(f->store);
	char folder[NAME_MAX + 1];

	/* A directory of another owner keeps its mode. */
	(void)fchmod(at, 0700);
	folder_of(f->name, folder);
	if (mkdirat(at, folder, 0700) == 0 ? fsync(at) != 0 : errno != EEXIST)
		return errno;
	f->handle =
	    openat(at, f->name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return code_of(f->handle);
}

static int
dir_append(struct filestore_file *f, struct str bytes)
{
	for (struct str left = bytes; left.len;) {
		ssize_t n = write(f->handle, left.p, left.len);

		if (n < 0 && errno != EINTR)
			return errno;
		if (n > 0)
			left = str_skip(left, (size_t)n);
	}
	/* Starts the writeback, so that the final fsync does not hold up the
	 * other writers of the disk. */
	(void)sync_file_range(
	    f->handle, (off_t)f->size, (off_t)bytes.len, SYNC_FILE_RANGE_WRITE);
	return 0;
}

static int
dir_close(struct filestore_file *f, bool durable)
{
	int code = durable ? code_of(fsync(f->handle)) : 0;

	if (close(f->handle) != 0 && !code)
		code = errno;
	return code || !durable ? code : sync_name(f->store, f->name);
}

static int
dir_size(struct filestore *s, const char *name, uint64_t *size)
{
	struct stat st;

	if (fstatat(fd_of(s), name, &st, 0) != 0)
		return errno;
	*size = (uint64_t)st.st_size;
	return S_ISREG(st.st_mode) ? 0 : S_ISDIR(st.st_mode) ? EISDIR : EINVAL;
}

static int
dir_read(struct filestore *s, const char *name, uint64_t offset, void *to,
    size_t len, size_t *got)
{
	/* Opening a FIFO must not wait for a writer. */
	int fd = openat(fd_of(s), name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	int code = code_of(fd);

	if (code)
		return code;
	while (!code && *got < len) {
		ssize_t n = pread(
		    fd, (char *)to + *got, len - *got, (off_t)(offset + *got));

		if (n == 0)
			break;
		if (n > 0)
			*got += (size_t)n;
		else if (errno != EINTR)
			code = errno;
	}
	close(fd);
	return code;
}

static int
dir_list(struct filestore *s, const char *folder, struct filestore_names *names)
{
	int fd = openat(fd_of(s), *folder ? folder : ".", DIRECTORY), code;
	const struct dirent *e;
	DIR *d;

	if (fd < 0)
		return errno;
	d = fdopendir(fd);
	if (!d) {
		code = errno;
		close(fd);
		return code;
	}
	for (errno = 0; (e = readdir(d)); errno = 0)
		if (strcmp(e->d_name, ".") != 0 &&
		    strcmp(e->d_name, "..") != 0 &&
		    strcmp(e->d_name, "lost+found") != 0)
			filestore_names_add(names, str_c(e->d_name));
	code = errno;
	closedir(d);
	return code;
}

static int
dir_remove(struct filestore *s, const char *name)
{
	int code = code_of(unlinkat(fd_of(s), name, 0));

	return code == EISDIR ? code_of(unlinkat(fd_of(s), name, AT_REMOVEDIR))
			      : code;
}

static int
remove_other_drafts(
    struct filestore *s, struct arena *a, const char *name, const char *own)
{
	struct str start = str_c(arena_printf(a, "%s.", name));
	struct filestore_names names = {.arena = a};
	char folder[NAME_MAX + 1];
	int code;

	folder_of(name, folder);
	code = dir_list(s, folder, &names);
	for (uint32_t i = 0; !code && i < names.n; i++) {
		const char *other =
		    strchr(name, '/')
			? arena_printf(a, "%s/%s", folder, names.list[i])
			: names.list[i];

		if (str_has_prefix(str_c(other), start) &&
		    strcmp(strrchr(other, '.'), FILESTORE_DRAFT) == 0 &&
		    strcmp(other, own) != 0)
			code = code_of(unlinkat(fd_of(s), other, 0));
		/* A directory is no draft, but may be a backup. */
		if (code == ENOENT || code == EISDIR)
			code = 0;
	}
	return code;
}

/* A swap takes no lock, which a paused process would keep. Each writer creates
 * its draft, removes the drafts of others, compares, and renames. Of two
 * concurrent writers, the later one either removes the other's draft, whose
 * rename then fails, or sees the result of that rename. */
static int
replace_once(struct filestore *s, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	const char *draft = expected
				? filestore_unique_draft(a, name)
				: arena_printf(a, "%s" FILESTORE_DRAFT, name);
	int code;

	(void)dir_remove(s, draft);
	code = filestore_write_whole(s, a, draft, bytes);
	if (!code && expected)
		code = remove_other_drafts(s, a, name, draft);
	if (!code && expected)
		code = filestore_compare(s, a, name, *expected);
	if (!code && renameat(fd_of(s), draft, fd_of(s), name) != 0)
		code = errno == ENOENT ? EAGAIN : errno;
	if (code)
		(void)dir_remove(s, draft);
	return code ? code : sync_name(s, name);
}

static int
dir_replace(struct filestore *s, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	int code = EAGAIN;

	for (int i = 0; code == EAGAIN && i < SWAP_ATTEMPTS; i++)
		code = replace_once(s, a, name, expected, bytes);
	return code;
}

static struct err *
dir_sub(struct filestore *s, struct arena *a, const char *folder, bool create,
    struct filestore **out)
{
	return filestore_dir_open(
	    a, filestore_join(a, s->path, folder), create, out);
}

/* The path may name another directory by now, as after a new mount. */
static int
reopen(struct filestore *s)
{
	int fd = open(s->path, DIRECTORY), code;

	if (fd < 0)
		return errno;
	code = code_of(dup3(fd, fd_of(s), O_CLOEXEC));
	close(fd);
	return code;
}

static int
dir_lock(struct filestore *s, enum filestore_locking how)
{
	bool take = how != FILESTORE_UNLOCK;
	int code = take ? reopen(s) : 0;

	return code ? code
		    : code_of(
			  flock(fd_of(s), take ? LOCK_EX | LOCK_NB : LOCK_UN));
}

static void
close_ev(void *arg)
{
	close(fd_of(arg));
}

/* Whether the directory is on a mount of systemd's PrivateTmp=. The root of
 * such a mount is a directory that systemd removes when the service stops. */
static bool
is_private_temporary(int fd)
{
	FILE *mounts = fopen("/proc/self/mountinfo", "re");
	bool found = false;
	char line[4096];
	struct statx st;

	if (!mounts)
		return false;
	if (statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &st) == 0 &&
	    st.stx_mask & STATX_MNT_ID)
		while (!found && fgets(line, sizeof line, mounts))
			found = strtoull(line, NULL, 10) == st.stx_mnt_id &&
				strstr(line, "/systemd-private-");
	(void)fclose(mounts);
	return found;
}

static struct err *
refuse_temporary(struct arena *a, const char *path, bool created)
{
	if (created)
		(void)rmdir(path);
	return err_hint(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"\"%s\" is in the service's private temporary directory, which "
		"systemd deletes when the service stops",
		path),
	    "Use a directory under /var/lib/skaidb, or add another with "
	    "ReadWritePaths=.");
}

struct err *
filestore_dir_open(
    struct arena *a, const char *path, bool create, struct filestore **out)
{
	static const struct filestore_ops ops = {dir_create, dir_append,
	    dir_close, dir_size, dir_read, dir_list, dir_remove, dir_replace,
	    dir_lock, dir_sub, filestore_remove_each, NULL};
	struct directory *d = NEW(a, struct directory);
	bool created = create && mkdir(path, 0700) == 0;
	int code;

	*out = NULL;
	if (create && !created && errno != EEXIST)
		return filestore_error(a, errno, "create directory", path);
	d->fd = open(path, DIRECTORY);
	if (d->fd < 0)
		return filestore_error(a, errno, "open directory", path);
	d->store.ops = &ops;
	d->store.path = arena_strdup(a, path);
	arena_cleanup(a, close_ev, d);
	if (create && is_private_temporary(d->fd))
		return refuse_temporary(a, path, created);
	code = created ? sync_directory(d->fd, "..") : 0;
	/* A parent that cannot be read cannot be flushed either. */
	if (code && code != EACCES)
		return filestore_error(a, code, "fsync the parent of", path);
	*out = &d->store;
	return NULL;
}
