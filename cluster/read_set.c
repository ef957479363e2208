#include "cluster/read_set.h"

#define HEADER STR("\0\0\0\0\0\0\1")

void
cl_read_set_add(struct buf *set, const struct cl_read_item *r)
{
	if (!set->len)
		buf_str(set, HEADER);
	buf_u8(set, (uint8_t)r->kind);
	buf_varint(set, r->table);
	buf_varint(set, r->version);
	buf_be16(set, r->slots.first);
	buf_be16(set, r->slots.last);
	buf_lenstr(set, r->start);
	if (r->kind == CL_READ_VALUES) {
		buf_varint(set, r->columns);
		buf_le64(set, r->digest);
	} else if (r->kind == CL_READ_RANGE) {
		buf_varint(set, r->index);
		buf_lenstr(set, r->end);
	}
}

static uint32_t
read_u32(struct cur *c)
{
	uint64_t n = cur_varint(c);

	c->bad |= n > UINT32_MAX;
	return (uint32_t)n;
}

static bool
read_one(struct cur *c, struct cl_read_item *r)
{
	uint8_t kind = cur_u8(c);

	if (kind < CL_READ_ROW || kind > CL_READ_RANGE)
		return false;
	r->kind = (enum cl_read_kind)kind;
	r->table = read_u32(c);
	r->version = read_u32(c);
	r->slots.first = cur_be16(c);
	r->slots.last = cur_be16(c);
	r->start = cur_lenstr(c);
	if (r->kind == CL_READ_VALUES) {
		r->columns = cur_varint(c);
		r->digest = cur_le64(c);
	} else if (r->kind == CL_READ_RANGE) {
		r->index = read_u32(c);
		r->end = cur_lenstr(c);
	}
	return cur_ok(c) && r->slots.first <= r->slots.last;
}

bool
cl_read_set_decode(
    struct arena *a, struct str bytes, struct cl_read_item **reads, uint32_t *n)
{
	uint32_t cap = 0;
	struct cur c;

	*reads = NULL;
	*n = 0;
	if (!str_has_prefix(bytes, HEADER))
		return false;
	c = cur_of(str_skip(bytes, HEADER.len));
	while (c.left && *n < CL_READS_MAX) {
		*reads = arena_more(a, *reads, *n, &cap, sizeof **reads);
		if (!read_one(&c, &(*reads)[(*n)++]))
			return false;
	}
	return *n && cur_done(&c);
}
