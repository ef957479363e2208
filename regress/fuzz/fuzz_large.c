/* Large values. The input is a column with the tag CL_TAG_LARGE, after its
 * length; the rest stands for the chunks of a pointer. */
#include "expr/large.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	const struct str *rest = arg;

	(void)pk;
	*whole = rest->len >= v->stored;
	buf_str(out, *rest);
	return NULL;
}

static void
fill(struct arena *a, const struct cl_row_col *col, struct str rest)
{
	struct buf row;
	struct str out;

	buf_init(&row, a);
	cl_row_begin(&row, CL_ROW_LARGE);
	cl_row_col(&row, col->id, col->tag, col->v);
	if (!ex_large_fill(a, &(struct ex_chunk_reader){read_chunks, &rest},
		STR("key"), buf_view(&row), &col->id, 1, &out))
		ASSERT(!cl_row_is_large(out));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cur c = cur_of(str_of(data, size));
	struct cl_row_col col = {1, CL_TAG_LARGE, cur_lenstr(&c)};
	struct ex_large v;
	struct buf again;

	buf_init(&again, a);
	if (ex_large_get(col.v, &v)) {
		ex_large_put(&again, &v);
		ASSERT(str_eq(buf_view(&again), col.v));
	}
	fill(a, &col, cur_bytes(&c, c.left));
	if (!ex_large_expand(a, &col))
		ASSERT(col.v.len == v.size && col.tag == v.tag);
	arena_free(a);
	return 0;
}
