#include "storage/engine/checksums.h"

#include <endian.h>
#include <pthread.h>
#include <stdatomic.h>
#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/msg.h"

#define FORM_BITS   0x8080u
#define SLOT_FACTOR 0x9e3779b1u
#define REPORTS_MAX 8u

/* The two hashes are independent, so the processor overlaps them. */
static uint32_t
hash_of(struct str key, struct str row)
{
	return (uint32_t)(XXH3_64bits(key.p, key.len) >> 32 ^
			  XXH3_64bits(row.p, row.len));
}

static uint32_t
with_slot(uint32_t hash, uint32_t slot)
{
	return (hash + slot * SLOT_FACTOR) | FORM_BITS;
}

uint32_t
st_checksum(struct str key, uint16_t slot, struct str row)
{
	return with_slot(hash_of(key, row), slot);
}

bool
st_checksum_verify(struct str key, uint16_t *slot, struct str *stored)
{
	uint32_t sum, hash;

	if (stored->len < ST_CHECKSUM_BYTES)
		return false;
	memcpy(&sum, stored->p, sizeof sum);
	sum = le32toh(sum);
	stored->p += ST_CHECKSUM_BYTES;
	stored->len -= ST_CHECKSUM_BYTES;
	hash = hash_of(key, *stored);
	if (with_slot(hash, *slot) == sum || mutate("checksum_ignored"))
		return true;
	/* With a wrong slot, the row's own group would pass it unnoticed. */
	for (uint32_t s = CL_SLOT_INTERLEAVED; s <= UINT16_MAX; s++)
		if (with_slot(hash, s) == sum)
			*slot = (uint16_t)s;
	return false;
}

struct err *
st_checksum_error(struct arena *a)
{
	return err_hint(ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a stored row does not match its checksum"),
	    "Run REPAIR CLUSTER. If no replica has the row intact, restore "
	    "the table from a backup.");
}

struct engine_checksums {
	_Atomic bool enabled;
	_Atomic uint32_t n; /* changes only under the lock */
	pthread_mutex_t lock;
	size_t lengths[REPORTS_MAX];
	char keys[REPORTS_MAX][CL_KEY_MAX];
};

struct engine_checksums *
st_checksums_new(struct arena *a)
{
	struct engine_checksums *c = arena_alloc_raw(a, sizeof *c);

	atomic_init(&c->enabled, false);
	atomic_init(&c->n, 0);
	pthread_mutex_init(&c->lock, NULL);
	return c;
}

void
st_checksums_enable(struct engine_checksums *c)
{
	c->enabled = true;
}

bool
st_checksums_enabled(const struct engine_checksums *c)
{
	return c && c->enabled;
}

void
st_checksums_report(struct engine_checksums *c, struct str key)
{
	uint32_t i = 0;

	if (!c || key.len > CL_KEY_MAX)
		return;
	pthread_mutex_lock(&c->lock);
	while (i < c->n && !str_eq(key, str_of(c->keys[i], c->lengths[i])))
		i++;
	if (i == c->n && i < REPORTS_MAX) {
		memcpy(c->keys[i], key.p, key.len);
		c->lengths[i] = key.len;
		c->n++;
	}
	pthread_mutex_unlock(&c->lock);
}

bool
st_checksums_pending(const struct engine_checksums *c)
{
	return c->n > 0;
}

struct str
st_checksums_take(struct engine_checksums *c, struct arena *a)
{
	struct str key = STR_NONE;

	pthread_mutex_lock(&c->lock);
	if (c->n) {
		uint32_t i = --c->n;

		key = arena_str(a, str_of(c->keys[i], c->lengths[i]));
	}
	pthread_mutex_unlock(&c->lock);
	return key;
}
