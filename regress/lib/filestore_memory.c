/* A file store in memory. A folder exists as long as it has a file. */
#include <errno.h>

#include "base/buf.h"
#include "base/filestore_backend.h"
#include "regress/lib/filestore_memory.h"

struct stored {
	struct arena *arena;
	const char *name;
	struct buf bytes;
	int handle; /* of its writer; 0: closed */
};

struct memory {
	struct arena *arena;
	struct stored *files;
	uint32_t n, cap;
	int handles;
	uint64_t changes_left;
};

/* A store and its sub-stores are views of the same files. */
struct view {
	struct filestore store;
	struct memory *memory;
	const char *prefix; /* empty, or ends in a slash */
};

static struct memory *
memory_of(struct filestore *s)
{
	return CONTAINER(s, struct view, store)->memory;
}

static const char *
full_name(struct filestore *s, struct arena *a, const char *name)
{
	return arena_printf(
	    a, "%s%s", CONTAINER(s, struct view, store)->prefix, name);
}

static struct stored *
find(struct filestore *s, const char *name)
{
	struct str prefix = str_c(CONTAINER(s, struct view, store)->prefix);
	struct memory *m = memory_of(s);

	for (uint32_t i = m->n; i > 0; i--)
		if (strncmp(m->files[i - 1].name, prefix.p, prefix.len) == 0 &&
		    strcmp(m->files[i - 1].name + prefix.len, name) == 0)
			return &m->files[i - 1];
	return NULL;
}

static struct stored *
find_open(const struct filestore_file *f)
{
	struct stored *file = find(f->store, f->name);

	return file && file->handle == f->handle ? file : NULL;
}

static bool
may_change(struct filestore *s)
{
	struct memory *m = memory_of(s);

	if (!m->changes_left)
		return false;
	if (m->changes_left != UINT64_MAX)
		m->changes_left--;
	return true;
}

static int
memory_create(struct filestore_file *f)
{
	struct memory *m = memory_of(f->store);
	struct stored *file;

	if (find(f->store, f->name))
		return EEXIST;
	if (!may_change(f->store))
		return ENOSPC;
	m->files =
	    arena_more(m->arena, m->files, m->n, &m->cap, sizeof *m->files);
	file = &m->files[m->n++];
	file->arena = arena_new(m->arena, "file");
	file->name = full_name(f->store, file->arena, f->name);
	buf_init(&file->bytes, file->arena);
	file->handle = f->handle = ++m->handles;
	return 0;
}

static int
memory_append(struct filestore_file *f, struct str bytes)
{
	struct stored *file = find_open(f);

	if (!file)
		return EIO;
	if (!may_change(f->store))
		return ENOSPC;
	buf_str(&file->bytes, bytes);
	return 0;
}

static int
memory_close(struct filestore_file *f, bool durable)
{
	struct stored *file = find_open(f);

	if (!file)
		return EIO;
	file->handle = 0;
	return durable && !may_change(f->store) ? ENOSPC : 0;
}

static int
memory_size(struct filestore *s, const char *name, uint64_t *size)
{
	const struct stored *file = find(s, name);

	if (!file)
		return ENOENT;
	*size = file->bytes.len;
	return 0;
}

static int
memory_read(struct filestore *s, const char *name, uint64_t offset, void *to,
    size_t len, size_t *got)
{
	const struct stored *file = find(s, name);

	if (!file)
		return ENOENT;
	if (offset >= file->bytes.len || !len)
		return 0;
	*got = file->bytes.len - offset < len ? file->bytes.len - offset : len;
	memcpy(to, file->bytes.p + offset, *got);
	return 0;
}

static bool
is_listed(const struct filestore_names *names, struct str name)
{
	for (uint32_t i = 0; i < names->n; i++)
		if (str_eq(str_c(names->list[i]), name))
			return true;
	return false;
}

static int
memory_list(
    struct filestore *s, const char *folder, struct filestore_names *names)
{
	const struct memory *m = memory_of(s);
	struct str prefix = str_c(full_name(s, names->arena,
	    *folder ? arena_printf(names->arena, "%s/", folder) : ""));

	for (uint32_t i = 0; i < m->n; i++) {
		struct str name = str_c(m->files[i].name);

		if (!str_has_prefix(name, prefix))
			continue;
		name.p += prefix.len;
		name.len = strcspn(name.p, "/");
		if (!name.p[name.len] || !is_listed(names, name))
			filestore_names_add(names, name);
	}
	return *folder && !names->n ? ENOENT : 0;
}

static void
discard(struct filestore *s, struct stored *file)
{
	struct memory *m = memory_of(s);

	arena_free(file->arena);
	*file = m->files[--m->n];
}

static int
memory_remove(struct filestore *s, const char *name)
{
	struct stored *file = find(s, name);

	if (!file)
		return ENOENT;
	if (!may_change(s))
		return ENOSPC;
	discard(s, file);
	return 0;
}

static int
memory_rename(struct filestore *s, const char *from, const char *to)
{
	struct stored *file = find(s, from), *old = find(s, to);

	if (!file)
		return ENOENT;
	if (!may_change(s))
		return ENOSPC;
	file->name = full_name(s, file->arena, to);
	if (old)
		discard(s, old);
	return 0;
}

/* Goes through a draft, so that faults hit the same steps as in a directory. */
static int
memory_replace(struct filestore *s, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	const char *draft = arena_printf(a, "%s" FILESTORE_DRAFT, name);
	int code = expected ? filestore_compare(s, a, name, *expected) : 0;

	if (!code && find(s, draft))
		code = memory_remove(s, draft);
	if (!code)
		code = filestore_write_whole(s, a, draft, bytes);
	return code ? code : memory_rename(s, draft, name);
}

static struct err *
memory_sub(struct filestore *s, struct arena *a, const char *folder,
    bool create, struct filestore **out)
{
	struct view *v = NEW(a, struct view);

	(void)create;
	v->store.ops = s->ops;
	v->store.path = filestore_join(a, s->path, folder);
	v->memory = memory_of(s);
	folder = arena_printf(a, "%s/", folder);
	v->prefix = str_has_prefix(str_c(folder), STR("../"))
			? filestore_join(a, full_name(s, a, ""), folder)
			: full_name(s, a, folder);
	*out = &v->store;
	return NULL;
}

/* The flag in struct filestore is the whole lock. */
static int
memory_lock(struct filestore *s, enum filestore_locking how)
{
	(void)s;
	(void)how;
	return 0;
}

struct filestore *
filestore_memory(struct arena *a, const char *path)
{
	static const struct filestore_ops ops = {memory_create, memory_append,
	    memory_close, memory_size, memory_read, memory_list, memory_remove,
	    memory_replace, memory_lock, memory_sub, filestore_remove_each,
	    NULL};
	struct memory *m = NEW(a, struct memory);
	struct view *v = NEW(a, struct view);

	*v = (struct view){{.ops = &ops, .path = arena_strdup(a, path)}, m, ""};
	m->arena = a;
	m->changes_left = UINT64_MAX;
	return &v->store;
}

void
filestore_memory_fail_after(struct filestore *s, uint64_t n)
{
	ASSERT(s->ops->create == memory_create);
	memory_of(s)->changes_left = n;
}

void
filestore_memory_crash(struct filestore *s)
{
	struct memory *m = memory_of(s);

	ASSERT(s->ops->create == memory_create);
	for (uint32_t i = 0; i < m->n; i++)
		if (m->files[i].handle) {
			m->files[i].handle = 0;
			m->files[i].bytes.len /= 2;
		}
	s->locked = false;
}
