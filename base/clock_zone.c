#include "base/clock_zone.h"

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
