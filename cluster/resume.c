#include "cluster/resume.h"

#define RESUME_FORMAT 2

void
cl_resume_put(struct buf *b, const struct cl_resume *at)
{
	buf_u8(b, RESUME_FORMAT);
	buf_u8(b, at->begun);
	buf_u8(b, at->by_rows);
	buf_varint(b, at->returned);
	buf_varint(b, at->slot);
	buf_str(b, at->key);
}

bool
cl_resume_get(struct str bytes, uint32_t n_slots, struct cl_resume *at)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);
	uint64_t slot;

	at->begun = cur_u8(&c) != 0;
	at->by_rows = cur_u8(&c) != 0;
	at->returned = cur_varint(&c);
	slot = cur_varint(&c);
	at->slot = (uint32_t)slot;
	at->key = cur_bytes(&c, c.left);
	return cur_ok(&c) && format == RESUME_FORMAT && slot < n_slots;
}
