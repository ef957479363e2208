#include <endian.h>
#include <xxhash.h>

#include "cluster/msg.h"

static inline uint8_t *
put_le(uint8_t *to, uint64_t v, size_t n)
{
	uint64_t little = htole64(v);

	memcpy(to, &little, n);
	return to + n;
}

void
cl_frame_write_header(uint8_t *frame, const struct cl_frame *f)
{
	uint8_t *to = put_le(frame, 0, 4); /* the length, when it is known */

	to = put_le(to, f->kind, 2);
	to = put_le(to, CL_FORMAT, 1);
	to = put_le(to, f->flags, 1);
	to = put_le(to, f->request, 8);
	to = put_le(to, f->catalog, 8);
	to = put_le(to, f->slots, 8);
	to = put_le(to, f->stamp, 8);
	ASSERT(to == frame + CL_FRAME_HEADER && !(f->flags & ~CL_FLAGS));
}

void
cl_frame_seal(uint8_t *frame, size_t len)
{
	size_t covered = len - CL_FRAME_TRAILER;

	ASSERT(
	    len >= CL_FRAME_HEADER + CL_FRAME_TRAILER && len <= NET_FRAME_MAX);
	put_le(frame, len, 4);
	put_le(frame + covered, XXH3_64bits(frame, covered), CL_FRAME_TRAILER);
}

void
cl_frame_begin(struct buf *b, const struct cl_frame *f)
{
	ASSERT(!b->len);
	cl_frame_write_header(buf_reserve(b, CL_FRAME_HEADER), f);
	b->len = CL_FRAME_HEADER;
}

void
cl_frame_end(struct buf *b)
{
	buf_reserve(b, CL_FRAME_TRAILER);
	b->len += CL_FRAME_TRAILER;
	cl_frame_seal(b->p, b->len);
}

struct err *
cl_frame_read(struct arena *a, struct str bytes, struct cl_frame *f)
{
	struct cur c = cur_of(bytes);
	uint32_t n = cur_le32(&c);
	unsigned format;
	size_t body;

	*f = (struct cl_frame){.kind = cur_le16(&c)};
	format = cur_u8(&c);
	/* The format first: another one may have another header. */
	if (cur_ok(&c) && format != CL_FORMAT)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "frame of format %u, this program speaks format %u", format,
		    (unsigned)CL_FORMAT);
	if (n != bytes.len || n < CL_FRAME_HEADER + CL_FRAME_TRAILER ||
	    n > NET_FRAME_MAX)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "frame of %zu bytes says its length is %u", bytes.len, n);
	f->flags = cur_u8(&c);
	f->request = cur_le64(&c);
	f->catalog = cur_le64(&c);
	f->slots = cur_le64(&c);
	f->stamp = cur_le64(&c);
	body = n - CL_FRAME_HEADER - CL_FRAME_TRAILER;
	f->body = cur_bytes(&c, body);
	if (cur_le64(&c) != XXH3_64bits(bytes.p, n - CL_FRAME_TRAILER))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "frame with a wrong checksum");
	if (f->flags & ~CL_FLAGS)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "frame with unknown flags 0x%02x", (unsigned)f->flags);
	ASSERT(cur_done(&c));
	return NULL;
}
