#include "cluster/row.h"

#include <endian.h>
#include <xxhash.h>

#include "base/err.h"
#include "base/guard_copy.h"
#include "cluster/chunk.h"

#define ROW_FLAGS        (CL_ROW_TOMBSTONE | CL_ROW_LARGE | CL_ROW_NEWCOMER)
#define ROW_STAMP_AT     2
#define SIGNED           0xc5u
#define SIGNED_BYTES_MAX 0xffffffu

void
cl_row_begin(struct buf *b, uint8_t flags)
{
	uint8_t *to = buf_reserve(b, CL_ROW_HEADER);

	ASSERT(!(flags & ~ROW_FLAGS));
	memset(to, 0, CL_ROW_HEADER);
	to[0] = CL_ROW_FORMAT;
	to[1] = flags;
	b->len += CL_ROW_HEADER;
}

void
cl_row_col(struct buf *b, uint32_t id, enum cl_tag tag, struct str v)
{
	ASSERT(id && tag <= CL_TAG_MAX);
	/* Most columns have an id and a length of one byte each, and fit. */
	if ((id | v.len) < 0x80 && v.len && v.len + 3 <= b->cap - b->len) {
		uint8_t *to = b->p + b->len;

		b->len += v.len + 3;
		to[0] = (uint8_t)id;
		to[1] = (uint8_t)tag;
		to[2] = (uint8_t)v.len;
		memcpy(to + 3, v.p, v.len);
		return;
	}
	buf_varint(b, id);
	buf_u8(b, (uint8_t)tag);
	buf_varint(b, v.len);
	guard_append(b, v);
}

void
cl_row_set_stamp(void *row, cl_stamp s)
{
	uint8_t *p = row;

	ASSERT(p[0] == CL_ROW_FORMAT);
	for (unsigned i = 0; i < 8; i++)
		p[ROW_STAMP_AT + i] = (uint8_t)(s >> 8 * i);
}

static uint64_t
signature_of(struct str row, uint64_t bytes)
{
	return (uint64_t)SIGNED << 56 | bytes << 32 |
	       (uint32_t)XXH3_64bits(row.p + CL_ROW_HEADER, bytes);
}

void
cl_row_sign(struct str row)
{
	if (row.len - CL_ROW_HEADER <= SIGNED_BYTES_MAX)
		cl_row_set_stamp((void *)(uintptr_t)row.p,
		    signature_of(row, row.len - CL_ROW_HEADER));
}

bool
cl_row_is_signed(struct str row)
{
	return row.len >= CL_ROW_HEADER &&
	       (uint8_t)row.p[CL_ROW_HEADER - 1] == SIGNED;
}

bool
cl_row_is_intact(struct str row)
{
	uint64_t field, bytes;

	if (!cl_row_is_signed(row))
		return true;
	memcpy(&field, row.p + ROW_STAMP_AT, sizeof field);
	field = le64toh(field);
	bytes = field >> 32 & SIGNED_BYTES_MAX;
	return bytes <= row.len - CL_ROW_HEADER &&
	       field == signature_of(row, bytes);
}

uint64_t
cl_row_digest(struct str key, uint8_t flags, cl_stamp stamp)
{
	uint8_t rest[9] = {flags};

	for (int i = 0; i < 8; i++)
		rest[1 + i] = (uint8_t)(stamp >> (8 * i));
	return XXH3_64bits_withSeed(
	    rest, sizeof rest, XXH3_64bits(key.p, key.len));
}

bool
cl_row_head(struct str row, struct cl_row_head *h)
{
	const uint8_t *p = (const uint8_t *)row.p;

	*h = (struct cl_row_head){0, 0};
	if (row.len < CL_ROW_HEADER)
		return false;
	h->flags = p[1];
	memcpy(&h->stamp, p + ROW_STAMP_AT, sizeof h->stamp);
	h->stamp = cl_row_is_signed(row) ? 0 : le64toh(h->stamp);
	return p[0] == CL_ROW_FORMAT && !(h->flags & ~ROW_FLAGS) &&
	       (!(h->flags & CL_ROW_TOMBSTONE) ||
		   (h->flags == CL_ROW_TOMBSTONE && row.len == CL_ROW_HEADER));
}

bool
cl_row_open(struct str row, struct cl_row_cur *it)
{
	struct cl_row_head h;

	*it = cl_row_head(row, &h) ? cl_row_columns(row)
				   : (struct cl_row_cur){.c.bad = true};
	return cur_ok(&it->c);
}

bool
cl_row_next(struct cl_row_cur *it, struct cl_row_col *col)
{
	uint64_t id;

	*col = (struct cl_row_col){0, CL_TAG_NONE, STR_NONE};
	if (!cur_ok(&it->c) || !it->c.left)
		return false;
	id = cur_varint(&it->c);
	col->tag = (enum cl_tag)cur_u8(&it->c);
	col->v = cur_lenstr(&it->c);
	if (id <= it->last_id || id > UINT32_MAX || col->tag > CL_TAG_MAX)
		it->c.bad = true;
	if (!cur_ok(&it->c))
		return false;
	col->id = it->last_id = (uint32_t)id;
	return true;
}

bool
cl_row_ok(const struct cl_row_cur *it)
{
	return cur_ok(&it->c);
}
