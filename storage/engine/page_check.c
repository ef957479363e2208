/* Verifies the checksums of a WiredTiger file while the engine uses it.
 *
 * WiredTiger's own verify needs exclusive access, and a cursor reads cached
 * pages and panics at a damaged one. So this reads the file directly. A
 * checkpoint has a list of the ranges that its blocks fill, and each block
 * starts with its size and checksum. */
#include "storage/engine/wt_private.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include <wiredtiger.h>

#include "storage/engine/files.h"

#define RESUME_BYTES (256u << 10)
#define WINDOW_BYTES (1u << 20)
#define BLOCK_MAX    (256u << 20)

/* The layout of a block. */
#define SIZE_AT        28u
#define FLAGS_AT       36u
#define HEADER_BYTES   40u
#define WHOLE_CHECKSUM 1u /* a flag; without it, only of the prefix */

#define CHECKPOINT_FORMAT 1u
#define RANGE_LIST_MAGIC  71002u

/* The blocks that a checkpoint names, in their order. */
enum { ROOT, USED_RANGES, FREE_RANGES, NAMED_BLOCKS };

struct reader {
	struct arena *arena;
	const char *name;
	int fd;
	uint8_t *window; /* aligned for O_DIRECT */
	size_t capacity, filled;
	uint64_t start;
};

static struct err *
damaged(const struct reader *r, uint64_t offset, const char *how)
{
	return ERR(r->arena, ERRCODE_DATA_CORRUPTED,
	    "data file \"%s\" is damaged: the page at byte %" PRIu64 " %s",
	    r->name, offset, how);
}

uint64_t
st_wt_unpack(struct cur *c)
{
	const uint64_t one_byte = 1u << 6, two_bytes = 1u << 13;
	uint8_t first = cur_u8(c);
	uint64_t v = 0;

	if (first < 0x80 || first > 0xe8) {
		c->bad = true;
		return 0;
	}
	if (first < 0xc0)
		return first & 0x3fu;
	if (first < 0xe0)
		return one_byte + ((first & 0x1fu) << 8 | cur_u8(c));
	for (unsigned n = first & 0x0fu; n; n--)
		v = v << 8 | cur_u8(c);
	return one_byte + two_bytes + v;
}

static struct err *
fill(struct reader *r, uint64_t offset, size_t size)
{
	size_t wanted = size > WINDOW_BYTES ? size : WINDOW_BYTES;
	ssize_t n;

	if (offset >= r->start && offset - r->start <= r->filled &&
	    size <= r->filled - (offset - r->start))
		return NULL;
	if (wanted > r->capacity) {
		uint8_t *p = arena_alloc(r->arena, wanted + ST_BLOCK_UNIT);

		r->window = p + -(uintptr_t)p % ST_BLOCK_UNIT;
		r->capacity = wanted;
	}
	n = pread(r->fd, r->window, wanted, (off_t)offset);
	/* An unreadable sector may belong to no page. */
	if (n < 0 && errno == EIO)
		n = pread(r->fd, r->window, size, (off_t)offset);
	if (n < 0)
		return errno == EIO ? damaged(r, offset, "cannot be read")
				    : st_file_error(r->arena, "read", r->name);
	r->start = offset;
	r->filled = (size_t)n;
	return r->filled < size ? damaged(r, offset, "is cut off") : NULL;
}

bool
st_wt_block_is_intact(uint8_t *block, size_t size)
{
	uint8_t saved[sizeof(uint32_t)] = {0};
	struct cur stored = cur_of(str_of(saved, sizeof saved));
	uint32_t computed;

	memcpy(saved, block + ST_BLOCK_CHECKSUM_AT, sizeof saved);
	memset(block + ST_BLOCK_CHECKSUM_AT, 0, sizeof saved);
	computed = wiredtiger_crc32c_func()(
	    block, block[FLAGS_AT] & WHOLE_CHECKSUM ? size : ST_BLOCK_PREFIX);
	memcpy(block + ST_BLOCK_CHECKSUM_AT, saved, sizeof saved);
	return computed == cur_le32(&stored);
}

/* *block is valid until the next call. */
static struct err *
read_block(struct reader *r, uint64_t offset, struct str *block)
{
	uint32_t size;
	struct cur c;
	uint8_t *p;

	TRY(fill(r, offset, ST_BLOCK_UNIT));
	c = cur_of(
	    str_of(r->window + (offset - r->start) + SIZE_AT, sizeof size));
	size = cur_le32(&c);
	if (!size || size % ST_BLOCK_UNIT || size > BLOCK_MAX)
		return damaged(r, offset, "has an invalid header");
	TRY(fill(r, offset, size));
	p = r->window + (offset - r->start);
	*block = str_of(p, size);
	return st_wt_block_is_intact(p, size)
		   ? NULL
		   : damaged(r, offset, "has a wrong checksum");
}

/* Empty if the file has no checkpoint yet. */
static struct str
checkpoint_of(struct arena *a, const char *metadata)
{
	static const char key[] = "(addr=\"";
	const char *hex = strstr(metadata, key);
	struct buf b;

	buf_init(&b, a);
	hex = hex ? hex + strlen(key) : "";
	for (size_t n = strspn(hex, "0123456789abcdef") / 2; n; n--, hex += 2) {
		const char digits[] = {hex[0], hex[1], 0};

		buf_u8(&b, (uint8_t)strtoul(digits, NULL, 16));
	}
	return buf_view(&b);
}

static struct err *
unknown_format(const struct reader *r)
{
	return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the checkpoint of data file \"%s\" has an unknown format",
	    r->name);
}

/* Checks the blocks that the checkpoint names, and returns the used ranges. */
static struct err *
read_checkpoint(struct reader *r, struct str checkpoint, struct str *ranges)
{
	struct cur c = cur_of(checkpoint);

	if (cur_u8(&c) != CHECKPOINT_FORMAT)
		return unknown_format(r);
	for (int i = 0; i < NAMED_BLOCKS; i++) {
		uint64_t offset = (st_wt_unpack(&c) + 1) * ST_BLOCK_UNIT;
		uint64_t units = st_wt_unpack(&c), checksum = st_wt_unpack(&c);
		struct str block = STR_NONE;
		struct cur header;

		if (!cur_ok(&c))
			return unknown_format(r);
		if (!units)
			continue;
		TRY(read_block(r, offset, &block));
		header = cur_of(str_skip(block, ST_BLOCK_CHECKSUM_AT));
		if (cur_le32(&header) != checksum)
			return damaged(r, offset, "has a wrong checksum");
		if (i == USED_RANGES)
			*ranges =
			    arena_str(r->arena, str_skip(block, HEADER_BYTES));
	}
	return NULL;
}

/* An earlier step has ended at `from`, which may lie inside a block of a newer
 * checkpoint. Returns the start of an intact block at or before it. */
static uint64_t
resume_at(struct reader *r, uint64_t start, uint64_t from)
{
	struct str block;

	for (uint64_t at = from; at > start && from - at < RESUME_BYTES;
	     at -= ST_BLOCK_UNIT)
		if (!read_block(r, at, &block))
			return at;
	return start;
}

static struct err *
check_ranges(struct reader *r, struct str ranges, uint64_t *position)
{
	uint64_t from = *position - *position % ST_BLOCK_UNIT;
	struct cur c = cur_of(ranges);
	uint64_t start;

	if (st_wt_unpack(&c) != RANGE_LIST_MAGIC || st_wt_unpack(&c) != 0)
		return unknown_format(r);
	while ((start = st_wt_unpack(&c)) != 0) {
		uint64_t end = start + st_wt_unpack(&c);
		struct str block = STR_NONE;

		if (end <= from)
			continue;
		for (uint64_t at = resume_at(r, start, from); at < end;
		     at += block.len) {
			if (at > from && at - from >= ST_PAGE_CHECK_BYTES) {
				*position = at;
				return NULL;
			}
			TRY(read_block(r, at, &block));
		}
	}
	if (!cur_ok(&c))
		return unknown_format(r);
	*position = 0;
	return NULL;
}

struct err *
st_page_check(struct arena *a, struct st_page_check *c)
{
	const char *path = arena_printf(a, "%s/%s", c->dir, c->name);
	struct str checkpoint = checkpoint_of(a, c->metadata);
	struct reader r = {.arena = a, .name = c->name};
	struct str ranges = STR_NONE;
	struct err *e = NULL;

	/* The system's cache would hide what is on the disk. */
	r.fd = open(path, O_RDONLY | O_CLOEXEC | O_DIRECT);
	if (r.fd < 0 && errno == EINVAL)
		r.fd = open(path, O_RDONLY | O_CLOEXEC);
	if (r.fd < 0)
		return errno == ENOENT
			   ? ERR(a, ERRCODE_DATA_CORRUPTED,
				 "data file \"%s\" is missing", c->name)
			   : st_file_error(a, "open", path);
	if (checkpoint.len)
		e = read_checkpoint(&r, checkpoint, &ranges);
	if (!e && ranges.len)
		e = check_ranges(&r, ranges, &c->offset);
	else if (!e)
		c->offset = 0;
	close(r.fd);
	return e;
}
