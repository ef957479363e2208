/* The part of a file store that all implementations share. */
#include <errno.h>
#include <stdlib.h>

#include "base/filestore_int.h"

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

	return ERR(a, sqlstate_of(code), "could not %s \"%s\": %s", action,
	    path, strerror_r(code, text, sizeof text));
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

struct err *
filestore_create(struct filestore *s, struct arena *a, const char *name,
    struct filestore_file **out)
{
	struct filestore_file *f = NEW(a, struct filestore_file);

	*out = NULL;
	f->store = s;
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
	return result(
	    f->store, a, f->store->ops->close(f, true), "fsync file", f->name);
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

struct err *
filestore_read(struct filestore *s, struct arena *a, const char *name,
    uint64_t offset, void *to, size_t len, size_t *got)
{
	*got = 0;
	return result(s, a, s->ops->read(s, name, offset, to, len, got),
	    "read file", name);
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

struct err *
filestore_replace(
    struct filestore *s, struct arena *a, const char *name, struct str bytes)
{
	const char *draft = arena_printf(a, "%s" FILESTORE_DRAFT, name);
	struct filestore_file *f;
	struct err *e;

	TRY(filestore_remove(s, a, draft));
	TRY(filestore_create(s, a, draft, &f));
	e = filestore_append(f, a, bytes);
	if (e)
		filestore_abandon(f);
	else
		e = filestore_finish(f, a);
	if (!e)
		e = result(
		    s, a, s->ops->rename(s, draft, name), "replace file", name);
	if (e)
		(void)s->ops->remove(s, draft);
	return e;
}

struct err *
filestore_lock(struct filestore *s, struct arena *a)
{
	int code = s->locked ? EWOULDBLOCK : s->ops->lock(s, true);

	if (code == EWOULDBLOCK)
		return ERR(a, ERRCODE_OBJECT_IN_USE,
		    "directory \"%s\" is in use by another writer", s->path);
	TRY(result(s, a, code, "lock directory", ""));
	s->locked = true;
	return NULL;
}

void
filestore_unlock(struct filestore *s)
{
	if (s->locked)
		(void)s->ops->lock(s, false);
	s->locked = false;
}
