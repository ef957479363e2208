/* The decoder of compressed pages, against the library that writes them. */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdlib.h>

#include "regress/lib/cu.h"
#include "storage/engine/unsnappy.h"

#define BYTES_MAX 150000u
#define GUARD     0x5a

typedef int coder(const char *from, size_t len, char *to, size_t *size);

static char plain[BYTES_MAX], block[2 * BYTES_MAX];
static char ours[BYTES_MAX + 1], theirs[BYTES_MAX];

static coder *
from_library(const char *name)
{
	void *library = dlopen("libsnappy.so.1", RTLD_NOW);

	MUST(library != NULL);
	return (coder *)dlsym(library, name);
}

/* Small numbers are as likely as large ones. */
static size_t
any_size(unsigned *seed, unsigned bits)
{
	size_t limit = (size_t)2 << (unsigned)rand_r(seed) % bits;

	return 1 + (size_t)rand_r(seed) % limit;
}

/* Mixes noise with repetitions of all lengths and distances. */
static void
invent(unsigned *seed, size_t len)
{
	for (size_t at = 0; at < len;) {
		size_t distance = rand_r(seed) % 3 ? any_size(seed, 16) : len;

		for (size_t n = any_size(seed, 9); n && at < len; n--, at++)
			plain[at] = (char)(distance <= at ? plain[at - distance]
							  : rand_r(seed));
	}
}

static bool
decodes(size_t block_size, size_t len)
{
	size_t size = len;
	bool ok;

	ours[len] = GUARD;
	ok = st_unsnappy(block, block_size, ours, &size) == ST_UNSNAPPY_OK;
	MUST(ours[len] == GUARD && size == len);
	return ok;
}

static void
it_agrees_with_the_library(void)
{
	coder *compress = from_library("snappy_compress");
	coder *uncompress = from_library("snappy_uncompress");
	unsigned seed = (unsigned)cu_seed();

	for (unsigned round = 0; round < 2000; round++) {
		size_t len = any_size(&seed, 17) - 1, n = sizeof block;

		invent(&seed, len);
		MUST(compress(plain, len, block, &n) == 0);
		MUST(decodes(n, len) && memcmp(ours, plain, len) == 0);
		MUST(!decodes(n - 1, len) && (!len || !decodes(n, len - 1)));
		/* The damage spares the size, in the first three bytes. */
		for (unsigned i = 0; i < 3 && n > 3; i++) {
			size_t size = len;

			block[3 + (size_t)rand_r(&seed) % (n - 3)] =
			    (char)rand_r(&seed);
			MUST(!decodes(n, len) ||
			     (uncompress(block, n, theirs, &size) == 0 &&
				 memcmp(ours, theirs, len) == 0));
		}
	}
}

/* The library writes neither a length nor a distance of four bytes. */
static void
the_longest_forms_are_read(void)
{
	static const uint8_t bytes[] = {
	    7, 0xfc, 1, 0, 0, 0, 'a', 'b', 0x13, 2, 0, 0, 0};

	memcpy(block, bytes, sizeof bytes);
	CHECK(decodes(sizeof bytes, 7) && memcmp(ours, "abababa", 7) == 0);
}

CU_MAIN("unsnappy", {"it_agrees_with_the_library", it_agrees_with_the_library},
    {"the_longest_forms_are_read", the_longest_forms_are_read})
