/* Packets and the fields that several kinds of them have. */
#include <openssl/evp.h>

#include "base/guard.h"
#include "expr/extension/pgcrypto/pgp.h"
#include "expr/scalar/crypto.h"

/* In a packet's first byte. */
#define IS_PACKET  0x80u
#define NEW_FORMAT 0x40u
/* The first byte of a new length says from these values on that it has two
 * bytes, is that of a part, or has five bytes. */
#define TWO_BYTES  192u
#define PARTIAL    224u
#define FIVE_BYTES 255u
/* Long data goes in parts, since PostgreSQL refuses a length above 16 MB. */
#define PART_BITS  16u
#define PART_BYTES (1u << PART_BITS)

struct err *
ex_pgp_error(struct arena *a, const char *message)
{
	return ERR(
	    a, ERRCODE_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "%s", message);
}

static size_t
old_length(struct cur *in, unsigned kind)
{
	return kind == 0   ? cur_u8(in)
	       : kind == 1 ? cur_be16(in)
	       : kind == 2 ? cur_be32(in)
			   : in->left;
}

static struct str
next_part(struct cur *in, bool *more)
{
	size_t len = cur_u8(in);

	*more = len >= PARTIAL && len != FIVE_BYTES;
	if (len == FIVE_BYTES)
		len = cur_be32(in);
	else if (*more)
		len = (size_t)1 << (len - PARTIAL);
	else if (len >= TWO_BYTES)
		len = ((len - TWO_BYTES) << 8) + cur_u8(in) + TWO_BYTES;
	return cur_bytes(in, len);
}

static struct str
new_body(struct arena *a, struct cur *in)
{
	bool more;
	struct str part = next_part(in, &more);
	struct buf all;

	if (!more)
		return part;
	buf_init(&all, a);
	buf_str(&all, part);
	while (more && cur_ok(in)) {
		guard_poll();
		buf_str(&all, next_part(in, &more));
	}
	return buf_view(&all);
}

struct err *
ex_pgp_packet_get(struct arena *a, struct cur *in, struct pgp_packet *out)
{
	unsigned head = cur_u8(in);

	guard_poll();
	if (head & NEW_FORMAT)
		*out = (struct pgp_packet){
		    (enum pgp_tag)(head & 0x3f), cur_of(new_body(a, in))};
	else
		*out = (struct pgp_packet){(enum pgp_tag)(head >> 2 & 0xf),
		    cur_of(cur_bytes(in, old_length(in, head & 3)))};
	return head & IS_PACKET && cur_ok(in) ? NULL
					      : ex_pgp_error(a, PGP_CORRUPT);
}

void
ex_pgp_packet_put(struct buf *b, enum pgp_tag tag, struct str body)
{
	buf_u8(b, (uint8_t)(IS_PACKET | NEW_FORMAT | tag));
	for (; body.len > PART_BYTES; body = str_skip(body, PART_BYTES)) {
		buf_u8(b, PARTIAL + PART_BITS);
		buf_put(b, body.p, PART_BYTES);
	}
	if (body.len < TWO_BYTES) {
		buf_u8(b, (uint8_t)body.len);
	} else if (body.len - TWO_BYTES < (PARTIAL - TWO_BYTES) << 8) {
		buf_be16(
		    b, (uint16_t)(body.len - TWO_BYTES + (TWO_BYTES << 8)));
	} else {
		buf_u8(b, FIVE_BYTES);
		buf_be32(b, (uint32_t)body.len);
	}
	buf_str(b, body);
}

struct str
ex_pgp_number_get(struct cur *c)
{
	return cur_bytes(c, (cur_be16(c) + 7u) / 8);
}

void
ex_pgp_number_put(struct buf *b, struct str number)
{
	size_t bits = 0;

	while (number.len && !number.p[0])
		number = str_skip(number, 1);
	if (number.len)
		bits = number.len * 8 + 24 -
		       (size_t)__builtin_clz((uint8_t)number.p[0]);
	ASSERT(bits <= UINT16_MAX);
	buf_be16(b, (uint16_t)bits);
	buf_str(b, number);
}

uint16_t
ex_pgp_checksum(struct str bytes)
{
	unsigned sum = 0;

	for (size_t i = 0; i < bytes.len; i++)
		sum += (uint8_t)bytes.p[i];
	return (uint16_t)sum;
}

struct err *
ex_pgp_sha1(
    struct arena *a, struct str prefix, struct str data, struct str *out)
{
	return ex_digest(a, EVP_sha1(), prefix, data, out);
}
