#include "cluster/resume.h"

#define RESUME_FORMAT      2
#define RESUME_FORMAT_LIST 3

void
cl_resume_put(struct buf *b, const struct cl_resume *at)
{
	buf_u8(b, at->list ? RESUME_FORMAT_LIST : RESUME_FORMAT);
	buf_u8(b, at->begun);
	buf_u8(b, at->by_rows);
	buf_varint(b, at->returned);
	buf_varint(b, at->slot);
	if (at->list)
		buf_le64(b, at->list);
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
	at->list = format == RESUME_FORMAT_LIST ? cur_le64(&c) : 0;
	at->key = cur_bytes(&c, c.left);
	return cur_ok(&c) && (format == RESUME_FORMAT || at->list) &&
	       slot < n_slots;
}
