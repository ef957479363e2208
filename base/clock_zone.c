#include "base/clock_zone.h"

#include "base/order.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"

static const char *
database_dir(void)
{
	const char *dir = getenv("TZDIR");

	return dir && *dir ? dir : "/usr/share/zoneinfo";
}

/* "localtime" links to a file outside the database, which differs from host to
 * host. */
static bool
is_listed(const char *entry)
{
	return entry[0] != '.' && strcmp(entry, "localtime") != 0;
}

/* Appends to `path` the entry of that directory that matches `part`. */
static bool
append_entry(struct buf *path, struct str part)
{
	DIR *dir = opendir(buf_cstr(path));
	const struct dirent *e;
	bool found = false;

	if (!dir)
		return false;
	while (!found && (e = readdir(dir)) != NULL) {
		found = is_listed(e->d_name) && str_ieq(part, str_c(e->d_name));
		if (found)
			buf_printf(path, "/%s", e->d_name);
	}
	closedir(dir);
	return found;
}

static bool
read_all(struct arena *a, int fd, struct str *out)
{
	struct stat st;
	size_t size, got = 0;
	char *p;

	if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size <= 0 ||
	    st.st_size > CLOCK_ZONE_FILE_MAX)
		return false;
	size = (size_t)st.st_size;
	p = arena_alloc_raw(a, size);
	while (got < size) {
		ssize_t n = read(fd, p + got, size - got);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return false;
		got += (size_t)n;
	}
	*out = str_of(p, size);
	return true;
}

bool
clock_zone_read(struct arena *a, struct str name, struct clock_zone *out)
{
	struct buf path;
	size_t root;
	bool ok;
	int fd;

	*out = (struct clock_zone){STR_NONE, STR_NONE};
	if (!name.len || name.len > CLOCK_ZONE_NAME_MAX)
		return false;
	buf_init(&path, a);
	buf_str(&path, str_c(database_dir()));
	root = path.len;
	for (;;) {
		const char *slash = memchr(name.p, '/', name.len);
		size_t len = slash ? (size_t)(slash - name.p) : name.len;

		if (!append_entry(&path, str_of(name.p, len)))
			return false;
		if (!slash)
			break;
		name = str_skip(name, len + 1);
	}
	fd = open(buf_cstr(&path), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return false;
	ok = read_all(a, fd, &out->bytes);
	close(fd);
	out->name = str_skip(buf_view(&path), root + 1);
	return ok;
}

/* ---- listing ---- */

#define LIST_DEPTH 3 /* America/Argentina/Cordoba */
#define LIST_MAX   4096u

struct listing {
	struct arena *arena;
	size_t root; /* length of the database's path */
	struct str *names;
	uint32_t n, cap;
};

static bool
is_zone_file(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	char magic[4];
	bool is;

	if (fd < 0)
		return false;
	is = read(fd, magic, sizeof magic) == (ssize_t)sizeof magic &&
	     memcmp(magic, "TZif", sizeof magic) == 0;
	close(fd);
	return is;
}

/* The folders "posix" and "right" repeat all zones. */
static void
list_dir(struct listing *l, const char *path, unsigned depth)
{
	DIR *dir = depth ? opendir(path) : NULL;
	const struct dirent *e;

	if (!dir)
		return;
	while (l->n < LIST_MAX && (e = readdir(dir)) != NULL) {
		const char *child;

		if (!is_listed(e->d_name) || strcmp(e->d_name, "posix") == 0 ||
		    strcmp(e->d_name, "right") == 0)
			continue;
		child = arena_printf(l->arena, "%s/%s", path, e->d_name);
		if (!is_zone_file(child)) {
			list_dir(l, child, depth - 1);
			continue;
		}
		l->names = arena_more(
		    l->arena, l->names, l->n, &l->cap, sizeof *l->names);
		l->names[l->n++] = str_c(child + l->root + 1);
	}
	closedir(dir);
}

uint32_t
clock_zone_list(struct arena *a, struct str **names)
{
	struct listing l = {.arena = a, .root = strlen(database_dir())};

	list_dir(&l, database_dir(), LIST_DEPTH);
	if (l.n)
		qsort(l.names, l.n, sizeof *l.names, order_str);
	*names = l.names;
	return l.n;
}
