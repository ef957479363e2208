#include "cluster/chunk.h"

#include "base/err.h"
#include "cluster/msg.h"

#define CHUNK_COLUMN 1u

size_t
cl_chunk_deletions(const struct cl_write *w, uint32_t n)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < n; i++)
		if (w[i].kind == CL_WRITE_DELETE && cl_key_is_chunk(w[i].key))
			bytes += CL_CHUNK_DELETION_BYTES;
	return bytes;
}

void
cl_chunk_key(struct buf *b, struct str owner, uint64_t id, uint32_t n)
{
	buf_str(b, CL_CHUNKS_FROM);
	buf_str(b, owner);
	buf_be64(b, id);
	buf_be32(b, n);
}

struct str
cl_chunk_owner(struct str pk)
{
	ASSERT(cl_is_chunk(pk));
	return str_of(pk.p + 1, pk.len - CL_CHUNK_KEY_EXTRA);
}

uint64_t
cl_chunk_value_id(struct str pk)
{
	struct cur c = cur_of(str_skip(pk, 1 + cl_chunk_owner(pk).len));

	return cur_be64(&c);
}

void
cl_chunk_row(struct buf *b, struct str bytes)
{
	cl_row_begin(b, 0);
	cl_row_col(b, CHUNK_COLUMN, CL_TAG_BYTEA, bytes);
}

bool
cl_chunk_bytes(struct str row, struct str *bytes)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	*bytes = STR_NONE;
	if (!cl_row_open(row, &it) || !cl_row_next(&it, &col) ||
	    col.id != CHUNK_COLUMN || col.tag != CL_TAG_BYTEA)
		return false;
	*bytes = col.v;
	return true;
}
