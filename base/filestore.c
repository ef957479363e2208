/* The part of a file store that all implementations share. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/filestore_backend.h"
#include "base/filestore_crypt.h"

#define DESCRIBED (-1)

static _Thread_local struct {
	const char *sqlstate, *hint;
	char text[256];
} failure;

int
filestore_fail(const char *sqlstate, const char *hint, const char *fmt, ...)
{
	va_list ap;

	failure.sqlstate = sqlstate;
	failure.hint = hint;
	va_start(ap, fmt);
	(void)vsnprintf(failure.text, sizeof failure.text, fmt, ap);
	va_end(ap);
	return DESCRIBED;
}

static const char *
sqlstate_of(int code)
{
	switch (code) {
	case ENOENT:
	case ENOTDIR:
		return FILESTORE_MISSING;
	case EEXIST:
		return FILESTORE_EXISTS;
	case ENOSPC:
	case EDQUOT:
		return ERRCODE_DISK_FULL;
	case EACCES:
	case EPERM:
	case EROFS:
		return ERRCODE_INSUFFICIENT_PRIVILEGE;
	default:
		return ERRCODE_IO_ERROR;
	}
}

struct err *
filestore_error(struct arena *a, int code, const char *action, const char *path)
{
	char text[128];
	struct err *e;

	if (code == FILESTORE_MISMATCH)
		(void)filestore_fail(
		    FILESTORE_CHANGED, NULL, "another writer has changed it");
	else if (code != DESCRIBED)
		(void)filestore_fail(sqlstate_of(code), NULL, "%s",
		    strerror_r(code, text, sizeof text));
	e = ERR(a, failure.sqlstate, "could not %s \"%s\": %s", action, path,
	    failure.text);
	return failure.hint ? err_hint(e, "%s", failure.hint) : e;
}

static struct err *
result(const struct filestore *s, struct arena *a, int code, const char *action,
    const char *name)
{
	if (!code)
		return NULL;
	return filestore_error(a, code, action,
	    *name ? arena_printf(a, "%s/%s", s->path, name) : s->path);
}

const char *
filestore_path(const struct filestore *s)
{
	return s->path;
}

bool
filestore_is_remote(const char *path)
{
	return str_has_prefix(str_c(path), STR("s3://"));
}

const char *
filestore_join(struct arena *a, const char *path, const char *folder)
{
	struct str last = str_c(path);
	size_t start;

	while (last.len && path[last.len - 1] == '/')
		last.len--;
	for (start = last.len; start && path[start - 1] != '/';)
		start--;
	last = str_skip(last, start);
	if (!str_has_prefix(str_c(folder), STR("../")) ||
	    str_has_prefix(STR(".."), last))
		return arena_printf(a, "%s/%s", path, folder);
	return arena_printf(
	    a, "%.*s%s", (int)start, path, folder + strlen("../"));
}

struct err *
filestore_sub(struct filestore *s, struct arena *a, const char *folder,
    bool create, struct filestore **out)
{
	*out = NULL;
	return s->ops->sub(s, a, folder, create, out);
}

struct err *
filestore_create(struct filestore *s, struct arena *a, const char *name,
    struct filestore_file **out)
{
	struct filestore_file *f = NEW(a, struct filestore_file);

	*out = NULL;
	f->store = s;
	f->arena = a;
	f->name = arena_strdup(a, name);
	TRY(result(s, a, s->ops->create(f), "create file", name));
	*out = f;
	return NULL;
}

struct err *
filestore_append(struct filestore_file *f, struct arena *a, struct str bytes)
{
	TRY(result(f->store, a, f->store->ops->append(f, bytes),
	    "write to file", f->name));
	f->size += bytes.len;
	return NULL;
}

struct err *
filestore_finish(struct filestore_file *f, struct arena *a)
{
	return result(f->store, a, f->store->ops->close(f, true),
	    filestore_is_remote(f->store->path) ? "upload file" : "fsync file",
	    f->name);
}

void
filestore_abandon(struct filestore_file *f)
{
	(void)f->store->ops->close(f, false);
}

struct err *
filestore_size(
    struct filestore *s, struct arena *a, const char *name, uint64_t *size)
{
	return result(s, a, s->ops->size(s, name, size), "open file", name);
}

/* Without this check, a missing key would look like a damaged file. */
static int
check_start(const struct filestore *s, struct str start)
{
	if (s->decrypts || !str_has_prefix(start, STR(FILESTORE_CRYPT_MAGIC)))
		return 0;
	return filestore_fail(ERRCODE_CONFIG_FILE_ERROR, NULL,
	    "the file is encrypted, but backup.key_file is not set");
}

struct err *
filestore_read(struct filestore *s, struct arena *a, const char *name,
    uint64_t offset, void *to, size_t len, size_t *got)
{
	int code;

	*got = 0;
	code = s->ops->read(s, name, offset, to, len, got);
	if (!code && !offset)
		code = check_start(s, str_of(to, *got));
	return result(s, a, code, "read file", name);
}

int
filestore_read_whole(struct filestore *s, struct arena *a, const char *name,
    size_t max, struct str *bytes)
{
	uint64_t size = 0;
	int code = s->ops->size(s, name, &size);

	/* A longer file may replace this one before the read. */
	while (!code && size <= max) {
		char *to = arena_alloc_raw(a, size + 1);

		*bytes = str_of(to, 0);
		code = s->ops->read(s, name, 0, to, size + 1, &bytes->len);
		if (code || bytes->len <= size)
			return code;
		if (size == max)
			break;
		size = size < max / 2 ? 2 * size + 1 : max;
	}
	return code ? code : EFBIG;
}

struct err *
filestore_load(struct filestore *s, struct arena *a, const char *name,
    size_t max, struct str *bytes)
{
	int code = filestore_read_whole(s, a, name, max, bytes);

	if (!code)
		code = check_start(s, *bytes);
	if (code)
		*bytes = STR_NONE;
	return result(s, a, code, "read file", name);
}

void
filestore_names_add(struct filestore_names *names, struct str name)
{
	names->list = arena_more(names->arena, names->list, names->n,
	    &names->cap, sizeof *names->list);
	names->list[names->n++] = arena_cstr(names->arena, name);
}

static int
compare_names(const void *x, const void *y)
{
	return strcmp(*(const char *const *)x, *(const char *const *)y);
}

struct err *
filestore_list(struct filestore *s, struct arena *a, const char *folder,
    const char ***names, size_t *n)
{
	struct filestore_names found = {.arena = a};

	*names = NULL;
	*n = 0;
	TRY(result(
	    s, a, s->ops->list(s, folder, &found), "read directory", folder));
	if (found.n)
		qsort(found.list, found.n, sizeof *found.list, compare_names);
	*names = found.list;
	*n = found.n;
	return NULL;
}

struct err *
filestore_remove(struct filestore *s, struct arena *a, const char *name)
{
	int code = s->ops->remove(s, name);

	return result(s, a, code == ENOENT ? 0 : code, "remove", name);
}

int
filestore_remove_each(struct filestore *s, struct arena *a, const char *folder)
{
	struct filestore_names names = {.arena = a};
	int code = s->ops->list(s, folder, &names);

	for (uint32_t i = 0; i < names.n && (!code || code == ENOENT); i++)
		code = s->ops->remove(
		    s, arena_printf(a, "%s/%s", folder, names.list[i]));
	return code && code != ENOENT ? code : s->ops->remove(s, folder);
}

struct err *
filestore_remove_folder(
    struct filestore *s, struct arena *a, const char *folder)
{
	struct arena *scratch = arena_new(a, "file names");
	int code;

	ASSERT(*folder);
	code = s->ops->remove_folder(s, scratch, folder);
	arena_free(scratch);
	return result(
	    s, a, code == ENOENT ? 0 : code, "remove directory", folder);
}

struct err *
filestore_abort_uploads(
    struct filestore *s, struct arena *a, const char *folder)
{
	return result(s, a,
	    s->ops->abort_uploads ? s->ops->abort_uploads(s, a, folder) : 0,
	    "abort the uploads to", folder);
}

int
filestore_write_whole(
    struct filestore *s, struct arena *a, const char *name, struct str bytes)
{
	struct filestore_file f = {.store = s, .name = name, .arena = a};
	int code = s->ops->create(&f), closed;

	if (code)
		return code;
	code = s->ops->append(&f, bytes);
	closed = s->ops->close(&f, !code);
	return code ? code : closed;
}

int
filestore_compare(
    struct filestore *s, struct arena *a, const char *name, struct str expected)
{
	struct str found = STR_NONE;
	int code = filestore_read_whole(s, a, name, expected.len, &found);

	if (code == ENOENT)
		return expected.p ? FILESTORE_MISMATCH : 0;
	if (code && code != EFBIG)
		return code;
	return !code && expected.p && str_eq(found, expected)
		   ? 0
		   : FILESTORE_MISMATCH;
}

const char *
filestore_unique_draft(struct arena *a, const char *name)
{
	uint64_t id;

	clock_random(&id, sizeof id);
	return arena_printf(a, "%s.%016" PRIx64 FILESTORE_DRAFT, name, id);
}

static struct err *
replace(struct filestore *s, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	struct arena *scratch = arena_new(a, "new file");
	int code = s->ops->replace(s, scratch, name, expected, bytes);

	arena_free(scratch);
	return result(s, a, code, "write to file", name);
}

struct err *
filestore_replace(
    struct filestore *s, struct arena *a, const char *name, struct str bytes)
{
	return replace(s, a, name, NULL, bytes);
}

struct err *
filestore_swap(struct filestore *s, struct arena *a, const char *name,
    struct str expected, struct str bytes)
{
	return replace(s, a, name, &expected, bytes);
}

static struct err *
lock(struct filestore *s, struct arena *a, enum filestore_locking how)
{
	int code = s->locked ? EWOULDBLOCK : s->ops->lock(s, how);

	if (code == EWOULDBLOCK)
		return ERR(a, ERRCODE_OBJECT_IN_USE,
		    "directory \"%s\" is in use by another writer", s->path);
	TRY(result(s, a, code,
	    filestore_is_remote(s->path) ? "write to" : "lock directory", ""));
	s->locked = true;
	return NULL;
}

struct err *
filestore_lock(struct filestore *s, struct arena *a)
{
	return lock(s, a, FILESTORE_LOCK);
}

struct err *
filestore_reserve(struct filestore *s, struct arena *a)
{
	return lock(s, a, FILESTORE_RESERVE);
}

void
filestore_unlock(struct filestore *s)
{
	if (s->locked)
		(void)s->ops->lock(s, FILESTORE_UNLOCK);
	s->locked = false;
}
