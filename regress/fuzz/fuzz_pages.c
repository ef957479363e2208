/* The page verifier's view of a WiredTiger file. The input has the block to
 * resume at (1), a mask for a valid checkpoint and one for the header of a page
 * (each with a varint length), and the list of used ranges. It is also read as
 * the text of the file's metadata, and as the root page of an opening. */
#include <endian.h>
#include <sys/mman.h>
#include <unistd.h>

#include <wiredtiger.h>

#include "storage/engine/wt_private.h"

#define BLOCKS      4u /* after the file's header; the first has the ranges */
#define CELLS_AT    20u
#define SIZE_AT     28u
#define CHECKSUM_AT 32u
#define LONG_BIAS   8256u /* of a packed integer with a length */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
apply_mask(struct buf *b, size_t at, struct str mask)
{
	for (size_t i = 0; i < mask.len && at + i < b->len; i++)
		b->p[at + i] ^= (uint8_t)mask.p[i];
}

/* Returns the block's checksum. */
static uint32_t
write_block(
    struct arena *a, int fd, uint32_t number, struct str mask, struct str body)
{
	static const uint8_t zeros[ST_BLOCK_UNIT];
	uint32_t checksum;
	struct buf b;

	buf_init(&b, a);
	buf_put(&b, zeros, SIZE_AT);
	buf_le64(&b, ST_BLOCK_UNIT);
	buf_le32(&b, 1); /* the checksum covers the whole block */
	buf_str(&b, body);
	buf_put(&b, zeros, sizeof zeros);
	apply_mask(&b, SIZE_AT, mask);
	checksum = wiredtiger_crc32c_func()(b.p, ST_BLOCK_UNIT);
	for (size_t i = 0; i < sizeof checksum; i++)
		b.p[CHECKSUM_AT + i] = (uint8_t)(checksum >> 8 * i);
	ASSERT(pwrite(fd, b.p, ST_BLOCK_UNIT, (off_t)number * ST_BLOCK_UNIT) ==
	       ST_BLOCK_UNIT);
	return checksum;
}

static const char *
metadata_of(struct arena *a, uint32_t checksum, struct str mask)
{
	struct buf b, text;

	buf_init(&b, a);
	buf_init(&text, a);
	/* No root, the used ranges in block 1, and no free ranges. */
	buf_str(&b, STR("\1\x80\x80\x80\x80\x81\xe4"));
	buf_be32(&b, checksum - LONG_BIAS);
	buf_str(&b, STR("\x80\x80\x80"));
	apply_mask(&b, 0, mask);
	buf_printf(&text, "(addr=\"");
	for (size_t i = 0; i < b.len; i++)
		buf_printf(&text, "%02x", b.p[i]);
	return buf_cstr(&text);
}

static void
verify(struct arena *a, int fd, const char *metadata, uint64_t from)
{
	struct st_page_check c = {
	    "/proc/self/fd", arena_printf(a, "%d", fd), metadata, from};

	if (st_page_check(a, &c))
		ASSERT(c.offset == from);
	else
		ASSERT(!c.offset || c.offset > from);
}

/* The root's only child is unreadable. */
static void
open_damaged(struct arena *a, struct str root)
{
	uint8_t *block = arena_alloc(a, ST_BLOCK_UNIT);
	const uint8_t magic[] = {0x41, 0xd8, 1},
		      cells_and_type[] = {2, 0, 0, 0, 6};
	uint32_t checksum;

	memcpy(block, magic, sizeof magic);
	(void)st_wt_preload_filter(0, block, ST_BLOCK_UNIT, 0, ST_BLOCK_UNIT);
	for (size_t i = 0; i < root.len && i < ST_BLOCK_UNIT; i++)
		block[i] = (uint8_t)root.p[i];
	memcpy(block + CELLS_AT, cells_and_type, sizeof cells_and_type);
	memset(block + CHECKSUM_AT, 0, 2 * sizeof checksum);
	checksum = htole32(wiredtiger_crc32c_func()(block, ST_BLOCK_PREFIX));
	memcpy(block + CHECKSUM_AT, &checksum, sizeof checksum);
	(void)st_wt_preload_filter(
	    0, block, ST_BLOCK_UNIT, (off_t)2 * ST_BLOCK_UNIT, ST_BLOCK_UNIT);
	if (st_wt_preload_filter(0, block, ST_BLOCK_UNIT, ST_BLOCK_UNIT, 0))
		ASSERT(st_wt_block_is_intact(block, ST_BLOCK_UNIT));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cur c = cur_of(str_of(data, size));
	uint64_t from = (uint64_t)cur_u8(&c) * ST_BLOCK_UNIT;
	struct str checkpoint_mask = cur_lenstr(&c), page_mask = cur_lenstr(&c);
	int fd = memfd_create("pages", 0);
	uint32_t checksum =
	    write_block(a, fd, 1, STR_NONE, cur_bytes(&c, c.left));

	for (uint32_t i = 2; i <= BLOCKS; i++)
		(void)write_block(
		    a, fd, i, i == BLOCKS - 1 ? page_mask : STR_NONE, STR_NONE);
	verify(a, fd, metadata_of(a, checksum, checkpoint_mask), from);
	verify(a, fd, arena_cstr(a, str_of(data, size)), 0);
	open_damaged(a, str_of(data, size));
	close(fd);
	arena_free(a);
	return 0;
}
