/* A file store in memory. A folder exists as long as it has a file. */
#include <errno.h>

#include "base/buf.h"
#include "base/filestore_int.h"

struct stored {
	struct arena *arena;
	const char *name;
	struct buf bytes;
	int handle; /* of its writer; 0: closed */
};

struct memory {
	struct filestore store;
	struct arena *arena;
	struct stored *files;
	uint32_t n, cap;
	int handles;
	uint64_t changes_left;
};

static struct memory *
memory_of(struct filestore *s)
{
	return CONTAINER(s, struct memory, store);
}

static struct stored *
find(struct filestore *s, const char *name)
{
	struct memory *m = memory_of(s);

	for (uint32_t i = m->n; i > 0; i--)
		if (strcmp(m->files[i - 1].name, name) == 0)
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
	file->name = arena_strdup(file->arena, f->name);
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

	for (uint32_t i = 0; i < m->n; i++) {
		const char *name = m->files[i].name;
		struct str first = {name, strcspn(name, "/")};

		if (!*folder && !is_listed(names, first))
			filestore_names_add(names, first);
		else if (name[first.len] && str_eq(first, str_c(folder)))
			filestore_names_add(names, str_c(name + first.len + 1));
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
	file->name = arena_strdup(file->arena, to);
	if (old)
		discard(s, old);
	return 0;
}

/* The flag in struct filestore is the whole lock. */
static int
memory_lock(struct filestore *s, bool take)
{
	(void)s;
	(void)take;
	return 0;
}

struct filestore *
filestore_memory(struct arena *a, const char *path)
{
	static const struct filestore_ops ops = {memory_create, memory_append,
	    memory_close, memory_size, memory_read, memory_list, memory_remove,
	    memory_rename, memory_lock};
	struct memory *m = NEW(a, struct memory);

	m->store.ops = &ops;
	m->store.path = arena_strdup(a, path);
	m->arena = a;
	m->changes_left = UINT64_MAX;
	return &m->store;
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
