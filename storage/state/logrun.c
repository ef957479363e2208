#include "storage/state/logrun.h"

#include "base/err.h"

void
st_run_begin(struct buf *b, uint64_t count)
{
	ASSERT(count > 0);
	buf_u8(b, ST_RUN_FORMAT);
	buf_varint(b, count);
}

void
st_run_add(struct buf *b, struct str entry)
{
	buf_lenstr(b, entry);
}

bool
st_run_open(struct st_run *r, uint64_t last, struct str record)
{
	struct cur c = cur_of(record);
	uint64_t count;

	*r = (struct st_run){.rest = c};
	if (cur_u8(&c) != ST_RUN_FORMAT) {
		r->single = true;
		r->index = last;
		r->left = last > 0;
		return last > 0;
	}
	count = cur_varint(&c);
	r->rest = c;
	for (uint64_t i = 0; i < count && cur_ok(&c); i++)
		cur_lenstr(&c);
	if (!cur_done(&c) || !count || count > last)
		return false;
	r->index = last - count + 1;
	r->left = count;
	return true;
}

bool
st_run_next(struct st_run *r, struct str *entry)
{
	if (!r->left)
		return false;
	*entry = r->single ? cur_bytes(&r->rest, r->rest.left)
			   : cur_lenstr(&r->rest);
	r->index++;
	r->left--;
	return true;
}
