#include "storage/engine/pack.h"

#include "base/err.h"

#define HEAD_BYTES 3u
/* No length takes more as a varint. */
#define LENGTH_BYTES 2u

static uint8_t *
put_length(uint8_t *to, size_t len)
{
	if (len >= 0x80) {
		*to++ = (uint8_t)(len | 0x80);
		len >>= 7;
	}
	*to++ = (uint8_t)len;
	return to;
}

static uint8_t *
put_bytes(uint8_t *to, struct str s)
{
	if (s.len)
		memcpy(to, s.p, s.len);
	return to + s.len;
}

void
st_pack_encode(struct buf *b, const struct st_pack_record *r, uint32_t n)
{
	size_t bytes = 0;
	uint8_t *to;

	ASSERT(n > 0 && n <= ST_PACK_RECORDS);
	b->len = 0;
	to = buf_reserve(
	    b, HEAD_BYTES + (size_t)2 * LENGTH_BYTES * n + ST_PACK_BYTES);
	*to++ = ST_PACK_MARK;
	*to++ = ST_PACK_FORMAT;
	*to++ = (uint8_t)n;
	for (uint32_t i = 0; i < n; i++) {
		bytes += r[i].key.len + r[i].value.len;
		to = put_length(put_length(to, r[i].key.len), r[i].value.len);
	}
	ASSERT(bytes <= ST_PACK_BYTES);
	for (uint32_t i = 0; i < n; i++)
		to = put_bytes(put_bytes(to, r[i].key), r[i].value);
	b->len = (size_t)(to - b->p);
}

/* Every lookup decodes a pack, so this reads the lengths without struct cur. */
static bool
decode_lengths(struct str value, struct st_pack *p)
{
	const uint8_t *at = (const uint8_t *)value.p + HEAD_BYTES;
	const uint8_t *end = (const uint8_t *)value.p + value.len;
	uint32_t sum = 0;

	p->starts[0] = 0;
	for (uint32_t i = 1; i <= 2 * p->n; i++) {
		/* The last length is followed by at least a key. */
		if (end - at < LENGTH_BYTES)
			return false;
		sum += *at & 0x7fu;
		if (*at++ & 0x80)
			sum += (uint32_t)*at++ << 7;
		p->starts[i] = (uint16_t)sum;
	}
	p->bytes = (const char *)at;
	return sum <= ST_PACK_BYTES && sum == (size_t)(end - at);
}

bool
st_pack_read(struct str key, struct str value, struct st_pack *p)
{
	struct str previous;

	if (value.len < HEAD_BYTES || value.p[0] != ST_PACK_MARK ||
	    value.p[1] != ST_PACK_FORMAT)
		return false;
	p->n = (uint8_t)value.p[2];
	if (!p->n || p->n > ST_PACK_RECORDS || !decode_lengths(value, p))
		return false;
	previous = st_pack_key(p, 0);
	for (uint32_t i = 1; i < p->n; i++) {
		struct str next = st_pack_key(p, i);

		if (str_cmp(previous, next) >= 0)
			return false;
		previous = next;
	}
	return str_eq(previous, key);
}

bool
st_pack_decode(struct str key, struct str value, struct st_pack *p)
{
	return st_is_pack(key, value) && st_pack_read(key, value, p) &&
	       str_has_prefix(st_pack_key(p, 0), str_of(key.p, CL_KEY_PREFIX));
}

uint32_t
st_pack_find(const struct st_pack *p, struct str key)
{
	uint32_t low = 0, high = p->n;

	while (low < high) {
		uint32_t middle = (low + high) / 2;

		if (str_cmp(st_pack_key(p, middle), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
