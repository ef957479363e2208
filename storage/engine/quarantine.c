#include "storage/engine/quarantine.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "expr/text/lookup3.h"
#include "storage/engine/datadir.h"
#include "storage/engine/files.h"
#include "storage/engine/horizon.h"
#include "storage/engine/salvage.h"

#define DAMAGED  "DAMAGED"
#define EMPTIED  "EMPTIED"
#define REPLACES "REPLACES"
/* Marks the subdirectory: a node that runs on it is never rebuilt. */
#define SET_ASIDE "SET_ASIDE"

#define OPEN_DIRS_MAX 4

static const char *
path_of(struct arena *a, const char *dir, const char *name)
{
	return arena_printf(a, "%s/%s", dir, name);
}

static struct err *
change_state(struct arena *a, const char *dir, const char *from, const char *to)
{
	const char *path = path_of(a, dir, from);

	if (rename(path, path_of(a, dir, to)) != 0)
		return st_file_error(a, "rename", path);
	return st_file_sync_dir(a, path);
}

static bool
load(
    struct arena *a, const char *dir, const char *name, struct st_membership *m)
{
	char *bytes = arena_alloc(a, ST_MEMBERSHIP_MAX + 1);
	ssize_t n;

	*m = (struct st_membership){.member = 0};
	return !st_file_read(a, path_of(a, dir, name), bytes,
		   ST_MEMBERSHIP_MAX + 1, &n) &&
	       n > 0 && st_membership_get(str_of(bytes, (size_t)n), m);
}

struct err *
st_quarantine_record(struct arena *a, const char *dir, struct str membership)
{
	return st_file_create(a, path_of(a, dir, ST_MEMBER_FILE), membership);
}

const char *
st_quarantine_obstacle(struct arena *a, const char *dir, uint64_t now_s)
{
	struct st_membership m;

	if (st_file_exists(a, dir, SET_ASIDE))
		return "these files have already been set aside";
	(void)load(a, dir, ST_MEMBER_FILE, &m);
	return st_membership_obstacle(
	    &m, st_file_exists(a, dir, ST_QUARANTINE_DIR), now_s);
}

struct err *
st_quarantine_begin(struct arena *a, const char *dir)
{
	return change_state(a, dir, ST_MEMBER_FILE, DAMAGED);
}

bool
st_quarantine_pending(struct arena *a, const char *dir)
{
	return st_file_exists(a, dir, DAMAGED) ||
	       st_file_exists(a, dir, EMPTIED);
}

/* ---- moving ---- */

static bool
is_engine_file(const char *name)
{
	return fnmatch("WiredTiger*", name, 0) == 0 ||
	       fnmatch("*.wt", name, 0) == 0 ||
	       fnmatch("salvage-*", name, 0) == 0 ||
	       strcmp(name, ST_HORIZON_FILE) == 0;
}

/* Moves the engine's files to the directory `to`; NULL removes them. */
static struct err *
clear(struct arena *a, const char *dir, const char *to)
{
	DIR *d = opendir(dir);
	const struct dirent *ent;
	struct err *e = NULL;

	if (!d)
		return st_file_error(a, "read directory", dir);
	while (!e && (ent = readdir(d))) {
		const char *path = path_of(a, dir, ent->d_name);

		if (is_engine_file(ent->d_name) &&
		    (to ? rename(path, path_of(a, to, ent->d_name))
			: unlink(path)) != 0)
			e = st_file_error(a, to ? "move" : "remove", path);
	}
	closedir(d);
	return e ? e : st_file_sync_dir(a, path_of(a, to ? to : dir, ""));
}

static struct err *
set_aside(struct arena *a, const char *dir)
{
	const char *to = path_of(a, dir, ST_QUARANTINE_DIR);

	if (mkdir(to, 0700) != 0 && errno != EEXIST)
		return st_file_error(a, "create directory", to);
	TRY(st_file_sync_dir(a, to));
	TRY(st_datadir_copy_format(a, dir, to));
	TRY(st_file_create(a, path_of(a, to, SET_ASIDE), STR("")));
	TRY(clear(a, dir, to));
	TRY(st_file_sync_dir(a, to));
	return change_state(a, dir, DAMAGED, EMPTIED);
}

struct err *
st_quarantine_move(struct arena *a, const char *dir)
{
	if (st_file_exists(a, dir, DAMAGED))
		return set_aside(a, dir);
	/* A crash may have left new files half created. They have no data. */
	return st_file_exists(a, dir, EMPTIED) ? clear(a, dir, NULL) : NULL;
}

struct err *
st_quarantine_finish(struct arena *a, const char *dir, struct engine_damage *d)
{
	struct stat file;

	if (stat(path_of(a, dir, "WiredTiger.wt"), &file) == 0)
		d->inode = file.st_ino;
	d->is_set_aside = st_file_exists(a, dir, SET_ASIDE);
	if (st_file_exists(a, dir, EMPTIED))
		TRY(change_state(a, dir, EMPTIED, REPLACES));
	(void)load(a, dir, ST_MEMBER_FILE, &d->own);
	d->aside_bytes = st_dir_bytes(path_of(a, dir, ST_QUARANTINE_DIR), "*");
	if (load(a, dir, REPLACES, &d->predecessor) || d->own.member ||
	    !st_file_exists(a, dir, REPLACES))
		return NULL;
	/* Otherwise the empty node might form a new cluster. */
	return ERR(
	    a, ERRCODE_DATA_CORRUPTED, "file \"" REPLACES "\" is damaged");
}

/* ---- discarding ---- */

static int
remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st;
	(void)type;
	(void)at;
	return remove(path);
}

static struct err *
remove_locked(struct arena *a, const char *aside)
{
	const char *version = path_of(a, aside, "VERSION");

	/* Without VERSION, no node starts on what a crash leaves here. */
	if (unlink(version) != 0 && errno != ENOENT)
		return st_file_error(a, "remove", version);
	TRY(st_file_sync_dir(a, version));
	if (nftw(aside, remove_entry, OPEN_DIRS_MAX,
		FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0)
		return st_file_error(a, "remove", aside);
	return st_file_sync_dir(a, aside);
}

struct err *
st_quarantine_discard(struct arena *a, const char *dir)
{
	const char *aside = path_of(a, dir, ST_QUARANTINE_DIR);
	const char *record = path_of(a, dir, REPLACES);

	if (st_file_exists(a, dir, ST_QUARANTINE_DIR)) {
		struct err *e;
		int lock_fd;

		TRY(st_datadir_lock(a, aside, &lock_fd));
		e = remove_locked(a, aside);
		st_datadir_close(lock_fd);
		TRY(e);
	}
	if (unlink(record) != 0 && errno != ENOENT)
		return st_file_error(a, "remove", record);
	return st_file_sync_dir(a, record);
}

/* ---- single rows ---- */

/* The name is a hash of the content, so a retry after a crash finds its file.
 */
struct err *
st_quarantine_row(
    struct arena *a, const char *dir, struct str key, struct str value)
{
	const char *to = path_of(a, dir, "misplaced");
	struct buf content;

	buf_init(&content, a);
	buf_be32(&content, (uint32_t)key.len);
	buf_str(&content, key);
	buf_str(&content, value);
	if (mkdir(to, 0700) != 0 && errno != EEXIST)
		return st_file_error(a, "create directory", to);
	TRY(st_file_sync_dir(a, to));
	return st_file_create(a,
	    arena_printf(
		a, "%s/%016" PRIx64, to, ex_lookup3(buf_view(&content), 0)),
	    buf_view(&content));
}
