#include "regress/sim/stored_chunks.h"

#include "base/map.h"
#include "expr/large.h"

bool
stored_chunks_take(void *chunks, struct str key, struct str val)
{
	struct stored_chunks *x = chunks;
	struct str bytes = val, *kept;
	bool chunk = cl_key_is_chunk(key);

	if (chunk ? !cl_chunk_bytes(val, &bytes) : !cl_row_is_large(val))
		return true;
	if (!x->chunks) {
		x->chunks = map_new(x->arena);
		x->rows = map_new(x->arena);
	}
	kept = NEW(x->arena, struct str);
	*kept = arena_str(x->arena, bytes);
	map_put(chunk ? x->chunks : x->rows, key, kept);
	return true;
}

struct reading {
	const struct stored_chunks *x;
	struct str prefix;
	size_t found;
};

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	struct reading *r = arg;
	struct buf key;

	buf_init(&key, r->x->arena);
	for (uint32_t i = 0; *whole && i < ex_large_chunks(v); i++) {
		const struct str *bytes;

		key.len = 0;
		buf_str(&key, r->prefix);
		cl_chunk_key(&key, pk, v->id, i);
		bytes = map_get(r->x->chunks, buf_view(&key));
		*whole = bytes != NULL;
		if (bytes)
			buf_str(out, *bytes);
		r->found += *whole;
	}
	return NULL;
}

static struct str
fill(struct reading *r, struct str key, struct str row)
{
	uint32_t ids[CL_COLUMNS_MAX], n = 0;
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;

	while (n < CL_COLUMNS_MAX && cl_row_next(&it, &col))
		ids[n++] = col.id;
	r->prefix = str_of(key.p, CL_KEY_PREFIX);
	return ex_large_fill(r->x->arena,
		   &(struct ex_chunk_reader){read_chunks, r},
		   str_skip(key, CL_KEY_PREFIX), row, ids, n, &row)
		   ? STR_NONE
		   : row;
}

struct str
stored_chunks_fill(
    const struct stored_chunks *x, struct str key, struct str row)
{
	if (cl_key_is_chunk(key))
		return STR_NONE;
	return cl_row_is_large(row) ? fill(&(struct reading){.x = x}, key, row)
				    : row;
}

const char *
stored_chunks_wrong(const struct stored_chunks *x)
{
	struct reading r = {.x = x};
	struct str key;
	size_t at = 0;
	void *row;

	if (!x->chunks)
		return NULL;
	while (map_next(x->rows, &at, &key, &row))
		if (!fill(&r, key, *(struct str *)row).len)
			return "a row lacks a chunk of a large value";
	return r.found == map_count(x->chunks)
		   ? NULL
		   : "a chunk of a large value has no row";
}
