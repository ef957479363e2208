/* A pack is one engine record that holds consecutive records of KV_ROWS or
 * KV_INDEX (doc/internals/packs.md). Its key is that of its last record, and
 * its value is
 *
 *   'p' | format 1 | count 1 | { key's length | value's length } | { key |
 * value }
 *
 * The lengths are varints. They stand together because they compress well.
 * Keys and values are in their stored forms, and all keys are interleaved ones
 * of one id. Any other value of such a key begins with a slot, whose highest
 * bit is set. */
#ifndef STORAGE_ENGINE_PACK_H
#define STORAGE_ENGINE_PACK_H

#include "base/buf.h"
#include "cluster/key.h"

#define ST_PACK_MARK   'p'
#define ST_PACK_FORMAT 1
/* A small write rewrites its pack, so larger ones would slow updates down. */
#define ST_PACK_RECORDS 20u
#define ST_PACK_BYTES   2048u /* of its keys and values */

struct st_pack_record {
	struct str key, value;
};

/* A decoded pack, which is a view into the engine's record. */
struct st_pack {
	const char *bytes;
	uint32_t n;
	uint16_t starts[2 * ST_PACK_RECORDS + 1];
};

/* Whether the engine's record claims to be a pack. */
static inline bool
st_is_pack(struct str key, struct str value)
{
	return value.len >= 2 && value.p[0] == ST_PACK_MARK &&
	       value.p[1] == ST_PACK_FORMAT && cl_key_is_interleaved(key);
}

static inline struct str
st_pack_key(const struct st_pack *p, uint32_t i)
{
	const uint16_t *at = &p->starts[(size_t)2 * i];

	return str_of(p->bytes + at[0], (size_t)(at[1] - at[0]));
}

static inline struct str
st_pack_value(const struct st_pack *p, uint32_t i)
{
	const uint16_t *at = &p->starts[(size_t)2 * i];

	return str_of(p->bytes + at[1], (size_t)(at[2] - at[1]));
}

/* Replaces the buffer's contents. The keys ascend, and the records fit. */
void st_pack_encode(struct buf *b, const struct st_pack_record *r, uint32_t n);
/* Returns false if the record is no pack, or a damaged one. */
bool st_pack_decode(struct str key, struct str value, struct st_pack *p);
/* The same for a value in this format whose keys may be of any form. */
bool st_pack_read(struct str key, struct str value, struct st_pack *p);
/* Returns the position of the first key from `key` on; p->n if there is none.
 */
uint32_t st_pack_find(const struct st_pack *p, struct str key);

#endif
