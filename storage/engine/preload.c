/* Lets WiredTiger 11 open a file in which a child of the root page is damaged.
 *
 * To open a file, one thread reads its header, its list of free blocks, its
 * root and then each child of the root. It discards the children, but panics if
 * one is damaged, and no table of the node could then be rescued.
 *
 * So that one read returns a placeholder, which has the checksum that the root
 * expects. A job that needs the page reads it again, and meets the damage. The
 * placeholder has no valid page type, so the engine can never take it for data.
 */
#include <dlfcn.h>
#include <endian.h>
#include <errno.h>
#include <inttypes.h>

#include "base/log.h"
#include "storage/engine/wt_private.h"

/* The layout of a page header. */
#define IMAGE_BYTES_AT 16u
#define CELLS_AT       20u
#define TYPE_AT        24u
#define FLAGS_AT       25u
#define FREE_LIST_TYPE 1u
#define OVERFLOW_TYPE  5u
#define INTERNAL_TYPE  6u
#define COMPRESSED     1u

#define FILE_MAGIC        120897u
#define ROOT_MAX          (64u << 20)
#define CRC32C_POLYNOMIAL 0x82f63b78u

/* The file that this thread is opening. */
static _Thread_local struct opening {
	bool active;
	int fd;
	struct arena *arena; /* NULL until the root has been read */
	struct str root;     /* its cells after the last child's address */
	uint32_t children;   /* that are still to be read */
} opening;

static uint32_t
get32(const uint8_t *block, size_t at)
{
	uint32_t v;

	memcpy(&v, block + at, sizeof v);
	return le32toh(v);
}

static void
put32(uint8_t *block, size_t at, uint32_t v)
{
	v = htole32(v);
	memcpy(block + at, &v, sizeof v);
}

/* Only WiredTiger's extension links Snappy. Returns nothing after a failure. */
static struct str
decompress(struct arena *a, const uint8_t *block, size_t bytes)
{
	int (*uncompress)(const char *, size_t, char *, size_t *);
	size_t size = get32(block, IMAGE_BYTES_AT);
	struct cur c = cur_of(str_skip(str_of(block, bytes), ST_BLOCK_PREFIX));
	struct str packed = cur_bytes(&c, cur_le64(&c));
	void *library, *symbol;
	char *image;
	bool ok;

	if (!cur_ok(&c) || size > ROOT_MAX ||
	    !(library = dlopen("libsnappy.so.1", RTLD_LAZY | RTLD_NOLOAD)))
		return STR_NONE;
	symbol = dlsym(library, "snappy_uncompress");
	memcpy(&uncompress, &symbol, sizeof symbol);
	image = arena_alloc_raw(a, ST_BLOCK_PREFIX + size);
	memcpy(image, block, ST_BLOCK_PREFIX);
	ok = symbol && uncompress(packed.p, packed.len, image + ST_BLOCK_PREFIX,
			   &size) == 0;
	(void)dlclose(library);
	return ok ? str_of(image, ST_BLOCK_PREFIX + size) : STR_NONE;
}

/* Returns whether reads of this opening follow. A child has two cells. */
static bool
await_root(const uint8_t *block, size_t bytes)
{
	if (block[TYPE_AT] != INTERNAL_TYPE)
		return block[TYPE_AT] == FREE_LIST_TYPE;
	opening.arena = arena_new(NULL, "root page");
	opening.root = block[FLAGS_AT] & COMPRESSED
			   ? decompress(opening.arena, block, bytes)
			   : arena_str(opening.arena, str_of(block, bytes));
	opening.children = get32(block, CELLS_AT) / 2;
	return opening.children > 0;
}

/* An address is its own length, and the offset, size and checksum of a block.
 * Bytes of a key may look the same, so an intact block needs an `exact` match
 * of its checksum first. For a damaged one, a false match only leaves the
 * panic. */
static bool
find_address(uint64_t offset, size_t bytes, bool exact, uint32_t *checksum)
{
	for (struct str at = opening.root; at.len; at = str_skip(at, 1)) {
		struct cur rest = cur_of(at);
		struct cur c = cur_of(cur_bytes(&rest, st_wt_unpack(&rest)));
		uint64_t found;

		if (st_wt_unpack(&c) != offset / ST_BLOCK_UNIT - 1 ||
		    st_wt_unpack(&c) != bytes / ST_BLOCK_UNIT)
			continue;
		found = st_wt_unpack(&c);
		if (!cur_done(&c) || (exact && found != *checksum))
			continue;
		*checksum = (uint32_t)found;
		opening.root = cur_bytes(&rest, rest.left);
		return true;
	}
	return false;
}

/* Without flags, the checksum covers only the prefix. Running the CRC backwards
 * gives the last four bytes that lead to it. */
static void
make_placeholder(uint8_t *block, size_t bytes, uint32_t checksum)
{
	const size_t last = ST_BLOCK_PREFIX - sizeof checksum;
	uint32_t state = ~checksum;

	memset(block, 0, bytes);
	put32(block, IMAGE_BYTES_AT, ST_BLOCK_PREFIX);
	for (int bit = 0; bit < 32; bit++)
		state = state >> 31 ? (state ^ CRC32C_POLYNOMIAL) << 1 | 1
				    : state << 1;
	put32(block, last, state ^ ~wiredtiger_crc32c_func()(block, last));
	put32(block, ST_BLOCK_CHECKSUM_AT, checksum);
}

/* Returns whether it has replaced the block. Version 3.2 may have given the
 * root overflow keys, which are read before the children. */
static bool
replace_child(uint8_t *block, size_t bytes, uint64_t offset, bool intact)
{
	uint32_t checksum = intact ? get32(block, ST_BLOCK_CHECKSUM_AT) : 0;

	if (intact && block[TYPE_AT] == OVERFLOW_TYPE)
		return false;
	opening.children--;
	if ((intact && find_address(offset, bytes, true, &checksum)) ||
	    !find_address(offset, bytes, false, &checksum))
		return false;
	make_placeholder(block, bytes, checksum);
	LOG(NULL, LOG_WARN, "engine", "preload_skipped", "offset=%" PRIu64,
	    offset);
	return true;
}

static void
end_opening(void)
{
	arena_free(opening.arena);
	opening = (struct opening){.active = false};
}

ssize_t
st_wt_preload_filter(int fd, void *to, size_t bytes, off_t offset, ssize_t got)
{
	bool is_block = bytes && bytes % ST_BLOCK_UNIT == 0, intact, more;
	int error = errno;

	/* The engine repeats a read after a passing error. */
	if ((!opening.active && offset) || (got < 0 && error != EIO))
		return got;
	if (!offset || fd != opening.fd || !is_block) {
		end_opening();
		opening.active = !offset && bytes == ST_BLOCK_UNIT &&
				 got == ST_BLOCK_UNIT &&
				 get32(to, 0) == FILE_MAGIC;
		opening.fd = fd;
		errno = error;
		return got;
	}
	intact = got == (ssize_t)bytes && st_wt_block_is_intact(to, bytes);
	if (!opening.arena) {
		more = intact && await_root(to, bytes);
	} else {
		if (replace_child(to, bytes, (uint64_t)offset, intact))
			got = (ssize_t)bytes;
		more = opening.children > 0;
	}
	if (!more)
		end_opening();
	errno = error;
	return got;
}
