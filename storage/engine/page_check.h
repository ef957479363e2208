/* Verifies the checksums of a WiredTiger file while the engine uses it.
 *
 * WiredTiger's own verify needs exclusive access, and a cursor reads cached
 * pages and panics at a damaged one. So this reads the file directly. A
 * checkpoint has a list of the ranges that its blocks fill, and each block
 * starts with its size and checksum. */
#ifndef STORAGE_ENGINE_PAGE_CHECK_H
#define STORAGE_ENGINE_PAGE_CHECK_H

#include "base/buf.h"
#include "base/err.h"

#define ST_BLOCK_UNIT       4096u
#define ST_PAGE_CHECK_BYTES (16u << 20)

struct st_page_check {
	const char *dir, *name;
	const char *metadata; /* the file's record, which has the checkpoint */
	/* Where to continue: 0, or a result of an earlier call. It is 0 again
	 * at the end of the file, and unchanged after an error. */
	uint64_t offset;
};

/* Checks the next few megabytes. XX001 proves damage only if the checkpoint is
 * still the newest one afterwards, because a later one reuses blocks. */
struct err *st_page_check(struct arena *a, struct st_page_check *c);

#endif
