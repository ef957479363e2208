/* The hash of a partition key: Bob Jenkins's lookup3, seeded and combined so
 * that keys of the common types land in the same partitions as in PostgreSQL.
 * Stored rows depend on it, so it must never change. */
#include "expr/extension/citext/citext.h"
#include "sql/partition/tree.h"

#define SEED    UINT64_C(0x7a5b22367996dcfd)
#define COMBINE UINT64_C(0x49a0f4dd15e5a8e3)

static uint32_t
rotate(uint32_t x, unsigned bits)
{
	return x << bits | x >> (32 - bits);
}

static void
mix(uint32_t s[3])
{
	static const unsigned bits[] = {4, 6, 8, 16, 19, 4};

	for (unsigned i = 0; i < 6; i++) {
		uint32_t *x = &s[i % 3], *z = &s[(i + 2) % 3];

		*x = (*x - *z) ^ rotate(*z, bits[i]);
		*z += s[(i + 1) % 3];
	}
}

static uint64_t
finish(uint32_t s[3])
{
	static const unsigned bits[] = {14, 11, 25, 16, 4, 14, 24};

	for (unsigned i = 0; i < 7; i++) {
		uint32_t *x = &s[(i + 2) % 3], y = s[(i + 1) % 3];

		*x = (*x ^ y) - rotate(y, bits[i]);
	}
	return (uint64_t)s[1] << 32 | s[2];
}

static uint64_t
hash_bytes(const void *bytes, size_t n)
{
	const uint8_t *p = bytes;
	uint32_t start = 0x9e3779b9u + (uint32_t)n + 3923095u;
	uint32_t s[3] = {
	    start + (uint32_t)(SEED >> 32), start + (uint32_t)SEED, start};

	mix(s);
	for (; n >= 12; p += 12, n -= 12) {
		for (unsigned i = 0; i < 12; i++)
			s[i / 4] += (uint32_t)p[i] << i % 4 * 8;
		mix(s);
	}
	/* The rest skips the lowest byte of the third word. */
	for (unsigned i = 0; i < n; i++)
		s[i / 4] += (uint32_t)p[i] << (i % 4 + i / 8) * 8;
	return finish(s);
}

/* Integers of all widths have the same hash. */
static uint64_t
hash_integer(int64_t v)
{
	uint32_t high = (uint32_t)((uint64_t)v >> 32);
	uint32_t x = (uint32_t)v ^ (v < 0 ? ~high : high);
	const uint8_t bytes[4] = {(uint8_t)x, (uint8_t)(x >> 8),
	    (uint8_t)(x >> 16), (uint8_t)(x >> 24)};

	return hash_bytes(bytes, sizeof bytes);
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
		return hash_bytes(v.u.s.p, v.u.s.len);
	case EX_CITEXT:
		return hash_bytes(ex_citext_fold(a, v.u.s).p, v.u.s.len);
	case EX_TEXT:
	case EX_VARCHAR:
	case EX_NAME:
	case EX_BYTEA:
	case EX_UUID:
		return hash_bytes(v.u.s.p, v.u.s.len);
	default:
		buf_init(&key, a);
		ex_key_put(&key, CL_TAG_NONE, (struct cl_key_order){0}, v);
		return hash_bytes(key.p, key.len);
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
