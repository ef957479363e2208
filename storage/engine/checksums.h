/* Checksums of stored rows (doc/internals/damage.md, "Checksums").
 *
 * From CL_FEATURE_ROW_CHECKSUMS on, four bytes precede each row that is put
 * into KV_ROWS: a little-endian hash of its key, its slot and its bytes. The
 * high bits of the first two are set. A row without a checksum has neither of
 * those bits, so no change of one byte turns one form into the other.
 *
 * kv.c adds, verifies and strips the checksum. A corrupt row reads as an empty
 * value, and its key is reported to the node. */
#ifndef STORAGE_ENGINE_CHECKSUMS_H
#define STORAGE_ENGINE_CHECKSUMS_H

#include "base/buf.h"
#include "base/err.h"

#define ST_CHECKSUM_BYTES 4u

static inline bool
st_has_checksum(struct str stored)
{
	return stored.len >= 2 && (stored.p[0] | stored.p[1]) & 0x80;
}

/* `key` is in its stored form. `slot` is 0 unless the key is interleaved. */
uint32_t st_checksum(struct str key, uint16_t slot, struct str row);
/* Strips the checksum from *stored, and returns whether it is right. If only
 * the slot is wrong, it also corrects *slot. */
bool st_checksum_verify(struct str key, uint16_t *slot, struct str *stored);
/* XX001, for a request that no other replica can serve. */
struct err *st_checksum_error(struct arena *a);

/* What a node shares with its jobs. Any thread may use it. */
struct engine_checksums *st_checksums_new(struct arena *a);
void st_checksums_enable(struct engine_checksums *c);
/* These two accept NULL. */
bool st_checksums_enabled(const struct engine_checksums *c);
/* Only a few keys can wait. A later read reports the others again. */
void st_checksums_report(struct engine_checksums *c, struct str key);
bool st_checksums_pending(const struct engine_checksums *c);
/* Removes a reported key, and returns it in `a`; or an empty string. */
struct str st_checksums_take(struct engine_checksums *c, struct arena *a);

#endif
