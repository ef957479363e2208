/* The check of WiredTiger's log before it is opened.
 *
 * WiredTiger silently truncates its log at a damaged record or a missing
 * file, acknowledged transactions included.  So the log files are read before
 * each open: all from the last checkpoint on must be there, and what looks like
 * the end of the log must be its end.
 *
 * A power loss leaves any subset of the pages that were not flushed, so a page
 * of zeros may be a torn tail.  It is damage if it lies before the flush
 * horizon (horizon.h), which either of two facts shows:
 *
 * 1. The mark that the file FLUSHED names is not in the intact part of the log.
 * 2. Two marks follow the page.  The second was written after the flush of the
 *    first had ended.
 *
 * Damage within the last flush before a power loss may show neither. */
#include "storage/engine/wt_private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"

/* A record starts at a multiple of 128: length (itself a multiple of 128),
 * checksum over the record with the checksum field zero, flags, content. */
#define ALIGN           128u
#define HEADER          16u
#define MARK_AT         (HEADER + 1) /* behind the type of the record */
#define RECORD_SYSTEM   4u
#define OP_PREVIOUS_END 8u
#define RECORD_MAX      (1u << 30)
#define PAGE            4096u /* the least that the system writes */

#if ST_WT_11
uint32_t
st_wal_crc32c(uint32_t crc, const void *p, size_t n)
{
	return wiredtiger_crc32c_with_seed_func()(crc, p, n);
}
#else
/* The check reads all of the log since the last checkpoint at each start. */
__attribute__((target("sse4.2"))) static uint32_t
crc_of_words(uint32_t crc, const uint8_t *b, size_t n_words)
{
	for (size_t i = 0; i < n_words; i++) {
		uint64_t word;

		memcpy(&word, b + 8 * i, 8);
		crc = (uint32_t)__builtin_ia32_crc32di(crc, word);
	}
	return crc;
}

uint32_t
st_wal_crc32c(uint32_t crc, const void *p, size_t n)
{
	static const uint32_t nibble[16] = {0x00000000, 0x105ec76f, 0x20bd8ede,
	    0x30e349b1, 0x417b1dbc, 0x5125dad3, 0x61c69362, 0x7198540d,
	    0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9, 0xc38d26c4,
	    0xd3d3e1ab, 0xe330a81a, 0xf36e6f75};
	const uint8_t *b = p;
	size_t i = 0;

	crc = ~crc;
	if (__builtin_cpu_supports("sse4.2")) {
		crc = crc_of_words(crc, b, n / 8);
		i = n / 8 * 8;
	}
	for (; i < n; i++) {
		crc ^= b[i];
		crc = nibble[crc & 15] ^ (crc >> 4);
		crc = nibble[crc & 15] ^ (crc >> 4);
	}
	return ~crc;
}
#endif

struct log_file {
	char *name;
	char *path;
};

struct check {
	struct arena *arena;
	/* The first place that does not hold a valid record. */
	const struct log_file *bad_file;
	uint64_t bad_at;
	bool torn; /* a power loss could have left that place so */
	uint32_t marks_behind;
	uint64_t intact_mark; /* the last one before that place */
	struct st_horizon horizon;
	/* Where the last intact record ends. */
	const struct log_file *end_file;
	uint64_t end_at;
	/* The same when the present file was begun. */
	const struct log_file *before;
	uint64_t before_end;
};

static bool
is_zero(const uint8_t *p, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (p[i])
			return false;
	return true;
}

/* Length of the valid record at p, 0 if there is none. */
static uint32_t
record_at(const uint8_t *p, size_t left)
{
	static const uint8_t no_crc[4];
	uint32_t len, crc, got;

	if (left < ALIGN)
		return 0;
	memcpy(&len, p, 4);
	memcpy(&crc, p + 4, 4);
	len = le32toh(len);
	if (len < ALIGN || len % ALIGN || len > left || len > RECORD_MAX)
		return 0;
	got = st_wal_crc32c(0, p, 4);
	got = st_wal_crc32c(got, no_crc, 4);
	got = st_wal_crc32c(got, p + 8, len - 8);
	return got == le32toh(crc) ? len : 0;
}

/* The number of the flush mark that a valid record is; 0 for other records. */
static uint64_t
mark_of(const uint8_t *p, uint32_t len)
{
	const size_t prefix = sizeof ST_HORIZON_MARK - 1;
	const char *digits = (const char *)p + MARK_AT + prefix;
	int64_t n;

	if (len != ALIGN || memcmp(p + MARK_AT, ST_HORIZON_MARK, prefix) != 0 ||
	    !str_i64(str_of(digits, strnlen(digits, 20)), &n) || n < 0)
		return 0;
	return (uint64_t)n;
}

static struct err *
damaged_at(struct arena *a, const struct log_file *f, uint64_t at)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "the log of the data directory is damaged in file "
	    "\"%s\" at byte %llu",
	    f->name, (unsigned long long)at);
}

static struct err *
damaged(const struct check *c, const struct log_file *f, uint64_t at)
{
	return err_detail(damaged_at(c->arena, c->bad_file, c->bad_at),
	    "A valid record follows in file \"%s\" at byte %llu. Opening the "
	    "directory would drop that record and all later ones.",
	    f->name, (unsigned long long)at);
}

static bool
has_record_after(const uint8_t *p, size_t at, size_t size)
{
	while ((at += ALIGN) < size)
		if (record_at(p + at, size - at))
			return true;
	return false;
}

/* Until a flush, pages reach the disk in any order: one may be missing that has
 * whole records behind it. Since the log is only appended to, a missing page is
 * zeros, from where the record at p + at begins, or goes on. */
static bool
is_torn(const uint8_t *p, size_t at, size_t size)
{
	size_t page = (at + PAGE - 1) / PAGE * PAGE;
	uint32_t len;

	if (is_zero(p + at, ALIGN))
		return true;
	memcpy(&len, p + at, 4);
	len = le32toh(len);
	/* Its length is damaged, too: nothing tells how far it went. */
	if (len % ALIGN || len > RECORD_MAX)
		return false;
	/* The last record of a file extends it. A crash or a full disk can
	 * leave the old size. */
	if (len > size - at)
		return !has_record_after(p, at, size);
	for (; page < at + len; page += PAGE)
		if (is_zero(p + page, size - page < PAGE ? size - page : PAGE))
			return true;
	return false;
}

/* An unsigned integer as WiredTiger packs it. */
static uint64_t
unpack(struct cur *c)
{
	unsigned first = cur_u8(c);
	uint64_t v = 0;

	if ((first & 0xc0) == 0x80)
		return first & 0x3f;
	if ((first & 0xe0) == 0xc0)
		return ((first & 0x1f) << 8 | cur_u8(c)) + 64u;
	for (unsigned i = 0; i < (first & 0x0f); i++)
		v = v << 8 | cur_u8(c);
	return v + 8256u;
}

static uint32_t
number_of(const char *name)
{
	return (uint32_t)strtoul(name + strlen(ST_LOG_PREFIX), NULL, 10);
}

/* Zeros at the end of a file look like its unused rest. The second record of
 * the next file, at p, says where the records of that file really ended. */
static void
find_lost_tail(struct check *c, const uint8_t *p)
{
	struct cur at = cur_of(str_of(p + HEADER, ALIGN - HEADER));
	uint64_t file, end;

	if (!c->before || unpack(&at) != RECORD_SYSTEM ||
	    unpack(&at) != OP_PREVIOUS_END)
		return;
	(void)unpack(&at); /* the operation's size */
	file = unpack(&at);
	end = unpack(&at);
	if (!cur_ok(&at) || file != number_of(c->before->name) ||
	    end <= c->before_end)
		return;
	c->bad_file = c->before;
	c->bad_at = c->before_end;
	c->torn = true;
}

/* Returns false if this valid record shows that the log before it is damaged.
 */
static bool
take_record(struct check *c, uint64_t mark)
{
	if (!c->bad_file) {
		c->intact_mark = mark ? mark : c->intact_mark;
		return true;
	}
	if (!c->torn)
		return false;
	return !mark || (mark > c->horizon.mark && ++c->marks_behind < 2);
}

/* The engine begins a file while it flushes the one before, but answers no
 * flush until that is done. So the last two files may be `unflushed` in part.
 */
static struct err *
check_bytes(struct check *c, const struct log_file *f, bool unflushed,
    const uint8_t *p, size_t size)
{
	size_t at = 0;

	c->before = c->end_file;
	c->before_end = c->end_at;
	while (at + ALIGN <= size) {
		uint32_t len = record_at(p + at, size - at);
		uint64_t mark = len ? mark_of(p + at, len) : 0;

		if (len && at == ALIGN && !c->bad_file)
			find_lost_tail(c, p + at);
		if (len && !take_record(c, mark))
			return damaged(c, f, at);
		if (len && !c->bad_file) {
			c->end_file = f;
			c->end_at = at + len;
		}
		if (!len && !c->bad_file) {
			/* Files are made longer than what they will have. */
			if (is_zero(p + at, size - at))
				return NULL;
			c->torn = unflushed && is_torn(p, at, size);
			c->bad_file = f;
			c->bad_at = at;
		}
		at += len ? len : ALIGN;
	}
	return NULL;
}

static struct err *
io_error(struct arena *a, const char *what, const char *path)
{
	return ERR(a, ERRCODE_IO_ERROR, "could not %s \"%s\": %s", what, path,
	    strerror(errno));
}

static struct err *
check_file(struct check *c, const struct log_file *f, bool unflushed)
{
	struct arena *scratch = arena_new(NULL, "log check");
	FILE *in = fopen(f->path, "rb");
	struct err *e = NULL;
	struct buf b;
	size_t n;

	buf_init(&b, scratch);
	if (!in) {
		arena_free(scratch);
		return io_error(c->arena, "open", f->path);
	}
	do {
		n = fread(buf_reserve(&b, 1u << 20), 1, 1u << 20, in);
		b.len += n;
	} while (n > 0);
	if (ferror(in))
		e = io_error(c->arena, "read", f->path);
	fclose(in);
	if (!e)
		e = check_bytes(c, f, unflushed, b.p, b.len);
	arena_free(scratch);
	return e;
}

static int
by_name(const void *x, const void *y)
{
	const struct log_file *a = x, *b = y;

	return strcmp(a->name, b->name);
}

static struct err *
list_files(struct arena *a, const char *dir, struct log_file **files, size_t *n)
{
	DIR *d = opendir(dir);
	const struct dirent *ent;
	size_t cap = 0;

	*files = NULL;
	*n = 0;
	if (!d)
		return io_error(a, "read directory", dir);
	while ((ent = readdir(d))) {
		if (strncmp(
			ent->d_name, ST_LOG_PREFIX, strlen(ST_LOG_PREFIX)) != 0)
			continue;
		if (*n == cap) {
			size_t more = cap ? cap * 2 : 16;

			*files = arena_grow(a, *files, cap * sizeof **files,
			    more * sizeof **files);
			cap = more;
		}
		(*files)[(*n)++] =
		    (struct log_file){arena_strdup(a, ent->d_name),
			arena_printf(a, "%s/%s", dir, ent->d_name)};
	}
	closedir(d);
	if (*n)
		qsort(*files, *n, sizeof **files, by_name);
	return NULL;
}

static struct err *
missing(struct arena *a, uint32_t number)
{
	return err_detail(
	    ERR(a, ERRCODE_DATA_CORRUPTED,
		"the log of the data directory is incomplete: file "
		"\"" ST_LOG_PREFIX "%010u\" is missing",
		number),
	    "Opening it would drop what was written since the last "
	    "checkpoint.");
}

/* The engine takes no logs for an empty one, and cuts it at a gap. */
static struct err *
check_all_there(
    struct arena *a, const char *dir, const struct log_file *files, size_t n)
{
	uint32_t first, next;

	TRY(st_wt_checkpoint_log(a, dir, &first));
	if (!first)
		return NULL;
	next = first;
	for (size_t i = 0; i < n; i++) {
		const char *digits = files[i].name + strlen(ST_LOG_PREFIX);
		unsigned long number = strtoul(digits, NULL, 10);

		if (number > next)
			return missing(a, next);
		next += number == next;
	}
	return next > first ? NULL : missing(a, first);
}

/* A checkpoint may have removed the file that had the horizon's mark. */
static struct err *
check_horizon(const struct check *c, const char *dir,
    const struct log_file *files, size_t n)
{
	const struct st_horizon *h = &c->horizon;
	uint32_t first;

	if (c->intact_mark >= h->mark)
		return NULL;
	TRY(st_wt_checkpoint_log(c->arena, dir, &first));
	if (h->log_file < first)
		return NULL;
	if (!n || h->log_file > number_of(files[n - 1].name))
		return missing(c->arena, h->log_file);
	return err_detail(
	    c->bad_file ? damaged_at(c->arena, c->bad_file, c->bad_at)
			: damaged_at(c->arena,
			      c->end_file ? c->end_file : files, c->end_at),
	    "The log was flushed beyond that point. Opening the directory "
	    "would drop acknowledged writes.");
}

struct err *
st_wal_check(struct arena *a, const char *dir, struct st_horizon *last)
{
	struct check c = {.arena = a, .horizon = st_horizon_read(a, dir)};
	struct log_file *files;
	size_t n;

	TRY(list_files(a, dir, &files, &n));
	TRY(check_all_there(a, dir, files, n));
	for (size_t i = 0; i < n; i++)
		TRY(check_file(&c, &files[i], i + 2 >= n));
	TRY(check_horizon(&c, dir, files, n));
	if (!last)
		return NULL;
	last->torn = c.horizon.torn || (c.bad_file && !c.horizon.exact);
	last->mark =
	    c.intact_mark > c.horizon.mark ? c.intact_mark : c.horizon.mark;
	return NULL;
}

uint32_t
st_wal_newest(int dir_fd)
{
	int fd = openat(dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *ent;
	uint32_t newest = 0;

	if (!d) {
		if (fd >= 0)
			close(fd);
		return 0;
	}
	while ((ent = readdir(d)))
		if (str_has_prefix(str_c(ent->d_name), STR(ST_LOG_PREFIX)) &&
		    number_of(ent->d_name) > newest)
			newest = number_of(ent->d_name);
	closedir(d);
	return newest;
}
