#include "storage/engine/datadir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "cluster/handshake.h"
#include "storage/engine/files.h"
#include "storage/engine/horizon.h"
#include "storage/engine/space.h"
#include "storage/engine/wt_private.h"

#define KEY_HEX_MAX  4096
#define RESTORE_FILE "RESTORING"

/* ---- the lock ---- */

static struct err *
in_use(struct arena *a, const char *dir, int fd)
{
	char pid[32];
	ssize_t n = pread(fd, pid, sizeof pid - 1, 0);

	pid[n > 0 ? n : 0] = 0;
	pid[strcspn(pid, "\n")] = 0;
	return err_hint(ERR(a, ERRCODE_OBJECT_IN_USE,
			    "data directory \"%s\" is in use by another "
			    "process%s%s",
			    dir, pid[0] ? ", pid " : "", pid),
	    "Stop that process, or give this node a directory of its own.");
}

struct err *
st_datadir_lock(struct arena *a, const char *dir, int *lock_fd)
{
	const char *path = arena_printf(a, "%s/LOCK", dir);
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	char pid[32];
	int n;

	if (fd < 0)
		return st_file_error(a, "open", path);
	if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		struct err *e = in_use(a, dir, fd);

		close(fd);
		return e;
	}
	/* The text only helps people; a full disk does not matter here. */
	n = snprintf(pid, sizeof pid, "%ld\n", (long)getpid());
	if (ftruncate(fd, 0) == 0 && pwrite(fd, pid, (size_t)n, 0) != n)
		(void)!ftruncate(fd, 0);
	*lock_fd = fd;
	return NULL;
}

/* ---- VERSION ---- */

struct format {
	bool engine_11;  /* WiredTiger 11 has opened the files */
	bool compressed; /* pages and log records may be */
};

static const char *const versions[2][2] = {
    {"skaidb data format 3\n", "skaidb data format 4\n"},
    {"skaidb data format 5, uncompressed\n", "skaidb data format 5\n"}};

/* What may be there before VERSION is: a file system's own directory, and what
 * a start that came to nothing left. */
static bool
comes_first(const char *name)
{
	static const char *const names[] = {".", "..", "lost+found", "LOCK",
	    "cluster.key", "cluster.key.tmp", "VERSION.tmp", RESTORE_FILE};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

/* A directory with things of somebody else is not written to. */
static struct err *
check_ours(struct arena *a, const char *dir)
{
	DIR *d = opendir(dir);
	const struct dirent *ent;
	struct err *e = NULL;

	if (!d)
		return st_file_error(a, "read directory", dir);
	if (faccessat(dirfd(d), "VERSION", F_OK, 0) == 0) {
		closedir(d);
		return NULL;
	}
	while (!e && (ent = readdir(d)))
		if (!comes_first(ent->d_name))
			e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "directory \"%s\" is neither empty nor a skaidb "
			    "data directory: it has \"%s\", but no \"VERSION\"",
			    dir, ent->d_name);
	closedir(d);
	return e;
}

/* Leaves *f alone if the directory has no VERSION yet. */
static struct err *
read_format(struct arena *a, const char *dir, struct format *f)
{
	char text[128];
	struct err *e;
	ssize_t n;

	TRY(st_file_read(
	    a, arena_printf(a, "%s/VERSION", dir), text, sizeof text, &n));
	if (n < 0)
		return NULL;
	for (int engine = 0; engine <= ST_WT_11; engine++)
		for (int compressed = 0; compressed <= 1; compressed++)
			if (strcmp(text, versions[engine][compressed]) == 0) {
				*f = (struct format){engine, compressed};
				return NULL;
			}
	e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "data directory \"%s\" has a format that this build does not read",
	    dir);
	if (!strcmp(text, versions[1][0]) || !strcmp(text, versions[1][1]))
		err_hint(e, "It needs a build with WiredTiger 11.");
	text[strcspn(text, "\r\n")] = 0;
	return err_detail(e,
	    "Its VERSION says \"%.60s\"; this build reads formats %s.", text,
	    ST_WT_11 ? "3 to 5" : "3 and 4");
}

static struct err *
write_format(struct arena *a, const char *dir, struct format f)
{
	return st_file_create(a, arena_printf(a, "%s/VERSION", dir),
	    str_c(versions[f.engine_11][f.compressed]));
}

struct err *
st_datadir_make(struct arena *a, const char *dir)
{
	struct format f;

	if (mkdir(dir, 0700) != 0 && errno != EEXIST)
		return st_file_error(a, "create directory", dir);
	TRY(check_ours(a, dir));
	return read_format(a, dir, &f);
}

/* A new directory gets the format *f. That of an existing one is read again,
 * since it could change until the lock was taken. */
static struct err *
open_dir(struct arena *a, const char *dir, struct format *f, int *lock_fd)
{
	struct err *e;

	*lock_fd = -1;
	TRY(st_datadir_make(a, dir));
	TRY(st_datadir_lock(a, dir, lock_fd));
	e = read_format(a, dir, f);
	if (!e && !st_file_exists(a, dir, "VERSION"))
		e = write_format(a, dir, *f);
	if (e) {
		st_datadir_close(*lock_fd);
		*lock_fd = -1;
	}
	return e;
}

struct err *
st_datadir_open(struct arena *a, const char *dir, int *lock_fd)
{
	struct format f = {ST_WT_11, true};

	return open_dir(a, dir, &f, lock_fd);
}

struct err *
st_datadir_choose_format(
    struct arena *a, const char *dir, const char *compression)
{
	bool on = strcmp(compression, "on") == 0;
	struct format f = {ST_WT_11, on};
	struct err *e = NULL;
	int lock_fd;

	if (strcmp(compression, "auto") == 0)
		return NULL;
	if (!on && strcmp(compression, "off") != 0)
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"invalid value \"%s\" for storage.compression",
			compression),
		    "Valid values are auto, on and off.");
	TRY(open_dir(a, dir, &f, &lock_fd));
	if (on && !f.compressed)
		e = write_format(a, dir, (struct format){f.engine_11, true});
	st_datadir_close(lock_fd);
	return e;
}

struct err *
st_datadir_is_compressed(struct arena *a, const char *dir, bool *out)
{
	struct format f = {.compressed = false};
	struct err *e = read_format(a, dir, &f);

	*out = f.compressed;
	return e;
}

struct err *
st_datadir_record_engine(struct arena *a, const char *dir)
{
	struct format f = {.compressed = false};

	TRY(read_format(a, dir, &f));
	if (f.engine_11 || !ST_WT_11)
		return NULL;
	f.engine_11 = true;
	return write_format(a, dir, f);
}

struct err *
st_datadir_copy_format(struct arena *a, const char *dir, const char *to)
{
	struct format f = {.engine_11 = ST_WT_11};

	TRY(read_format(a, dir, &f));
	return write_format(a, to, f);
}

void
st_datadir_close(int lock_fd)
{
	if (lock_fd >= 0)
		close(lock_fd);
}

/* ---- restores ---- */

struct err *
st_datadir_check_finished(struct arena *a, const char *dir)
{
	if (!st_file_exists(a, dir, RESTORE_FILE))
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"the restore into data directory \"%s\" has not finished", dir),
	    "Start again with --restore, or delete the directory. After "
	    "--recover, repeat that command.");
}

struct err *
st_datadir_check_empty(struct arena *a, const char *dir)
{
	if (!st_file_exists(a, dir, "VERSION") ||
	    st_file_exists(a, dir, RESTORE_FILE))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "cannot restore into data directory \"%s\": it "
			    "already has data",
			    dir),
	    "To use that data, start without --restore. To restore, give a "
	    "new directory.");
}

static bool
is_data_file(const char *name)
{
	static const char *const patterns[] = {"WiredTiger*", "*.wt", "VERSION",
	    ST_HORIZON_FILE "*", ST_SPARE_FILE "*", ST_RECOVERY_REPORT "*"};

	for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
		if (fnmatch(patterns[i], name, 0) == 0)
			return true;
	return false;
}

static struct err *
remove_data(struct arena *a, const char *dir)
{
	DIR *d = opendir(dir);
	const struct dirent *ent;
	struct err *e = NULL;

	if (!d)
		return st_file_error(a, "read directory", dir);
	while (!e && (ent = readdir(d)))
		if (is_data_file(ent->d_name) &&
		    unlinkat(dirfd(d), ent->d_name, 0) != 0)
			e = st_file_error(a, "remove",
			    arena_printf(a, "%s/%s", dir, ent->d_name));
	closedir(d);
	return e;
}

/* The caller has the directory's lock. */
static struct err *
mark_restore(struct arena *a, const char *dir, int *marker)
{
	const char *path = arena_printf(a, "%s/" RESTORE_FILE, dir);

	TRY(st_datadir_check_empty(a, dir));
	*marker = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (*marker < 0)
		return st_file_error(a, "create", path);
	if (flock(*marker, LOCK_EX | LOCK_NB) != 0)
		return in_use(a, dir, *marker);
	return st_file_sync_dir(a, path);
}

/* The marker's content describes the data, so it goes first. */
struct err *
st_datadir_clear_restore(struct arena *a, const char *dir, int marker)
{
	if (ftruncate(marker, 0) != 0 || fsync(marker) != 0)
		return st_file_error(
		    a, "truncate", arena_printf(a, "%s/" RESTORE_FILE, dir));
	return remove_data(a, dir);
}

struct err *
st_datadir_mark_restore(struct arena *a, const char *dir, int *marker)
{
	struct err *e;
	int lock_fd = -1;

	*marker = -1;
	if (!st_file_exists(a, dir, RESTORE_FILE))
		TRY(st_datadir_make(a, dir));
	TRY(st_datadir_lock(a, dir, &lock_fd));
	e = mark_restore(a, dir, marker);
	st_datadir_close(lock_fd);
	if (e)
		st_datadir_close(*marker);
	return e;
}

struct err *
st_datadir_begin_restore(struct arena *a, const char *dir, int *marker)
{
	struct err *e;

	TRY(st_datadir_mark_restore(a, dir, marker));
	e = st_datadir_clear_restore(a, dir, *marker);
	if (e)
		st_datadir_close(*marker);
	return e;
}

struct err *
st_datadir_finish_restore(struct arena *a, const char *dir, int marker)
{
	const char *path = arena_printf(a, "%s/" RESTORE_FILE, dir);
	struct err *e = unlink(path) == 0 ? st_file_sync_dir(a, path)
					  : st_file_error(a, "remove", path);

	close(marker);
	return e;
}

void
st_datadir_abandon_restore(struct arena *a, const char *dir, int marker)
{
	/* The next restore tries again. */
	(void)st_datadir_clear_restore(a, dir, marker);
	close(marker);
}

struct err *
st_datadir_save_report(struct arena *a, const char *dir, struct str text)
{
	return st_file_create(
	    a, arena_printf(a, "%s/" ST_RECOVERY_REPORT, dir), text);
}

/* ---- the cluster key ---- */

struct err *
st_keyfile_store(struct arena *a, const char *path, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < key.len; i++)
		buf_printf(&b, "%02x", (uint8_t)key.p[i]);
	buf_u8(&b, '\n');
	return st_file_create(a, path, buf_view(&b));
}

struct err *
st_keyfile_load(struct arena *a, const char *path, bool create,
    const uint8_t *random, struct cl_key_file *keys)
{
	char text[KEY_HEX_MAX];
	ssize_t n;

	*keys = (struct cl_key_file){0};
	TRY(st_file_read(a, path, text, sizeof text, &n));
	if (n < 0 && create) {
		TRY(st_keyfile_store(a, path, str_of(random, CL_KEY_MIN)));
		TRY(st_file_read(a, path, text, sizeof text, &n));
	}
	if (n < 0)
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"cluster key file \"%s\" does not exist", path),
		    "Copy it from another node of the cluster, or create a new "
		    "cluster with --init.");
	return cl_cluster_key_parse(a, path, str_of(text, (size_t)n), keys);
}
