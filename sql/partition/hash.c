/* The hash of a partition key: Bob Jenkins's lookup3, seeded and combined so
 * that keys of the common types land in the same partitions as in PostgreSQL.
 * Stored rows depend on it, so it must never change. */
#include "expr/extension/citext/citext.h"
#include "expr/text/lookup3.h"
#include "sql/partition/tree.h"

#define SEED    UINT64_C(0x7a5b22367996dcfd)
#define COMBINE UINT64_C(0x49a0f4dd15e5a8e3)

/* Integers of all widths have the same hash. */
static uint64_t
hash_integer(int64_t v)
{
	uint32_t high = (uint32_t)((uint64_t)v >> 32);
	uint32_t x = (uint32_t)v ^ (v < 0 ? ~high : high);
	const uint8_t bytes[4] = {(uint8_t)x, (uint8_t)(x >> 8),
	    (uint8_t)(x >> 16), (uint8_t)(x >> 24)};

	return ex_lookup3(str_of(bytes, sizeof bytes), SEED);
}

static uint64_t
hash_value(struct arena *a, struct val v)
{
	struct buf key;

	switch (v.type) {
	case EX_BOOL:
		return hash_integer(v.u.b);
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
	case EX_OID:
	case EX_DATE:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		return hash_integer(v.u.i);
	case EX_BPCHAR:
		while (v.u.s.len && v.u.s.p[v.u.s.len - 1] == ' ')
			v.u.s.len--;
		return ex_lookup3(v.u.s, SEED);
	case EX_CITEXT:
	case EX_CITEXT_UTF8:
	case EX_CITEXT_TURKIC:
		return ex_lookup3(ex_citext_fold(a, v), SEED);
	case EX_TEXT:
	case EX_VARCHAR:
	case EX_NAME:
	case EX_BYTEA:
	case EX_UUID:
		return ex_lookup3(v.u.s, SEED);
	default:
		buf_init(&key, a);
		ex_key_put(&key, CL_TAG_NONE, (struct cl_key_order){0}, v);
		return ex_lookup3(str_of(key.p, key.len), SEED);
	}
}

uint64_t
sql_part_hash(struct arena *a, const struct val *key, uint32_t n)
{
	uint64_t h = 0;

	for (uint32_t i = 0; i < n; i++)
		if (!key[i].null)
			h ^= hash_value(a, key[i]) + COMBINE + (h << 54) +
			     (h >> 7);
	return h;
}
