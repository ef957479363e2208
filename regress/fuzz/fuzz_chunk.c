/* Chunks of time-series tables. The input is the chunk column's value. Samples
 * that decode must survive being encoded again. */
#include "base/err.h"
#include "expr/series/chunk.h"

/* Keeps the rows of the test within what a chunk may hold. */
#define ROW_MAX (1u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool
decode(struct arena *a, struct str value, struct ex_chunk *out)
{
	struct buf row;

	buf_init(&row, a);
	cl_row_begin(&row, 0);
	cl_row_col(&row, EX_CHUNK_COLUMN, CL_TAG_BYTEA, value);
	return ex_chunk_decode(a, buf_view(&row), NULL, out);
}

static struct ex_sample
sample_of(struct arena *a, const struct ex_chunk *c, uint32_t i)
{
	struct buf row;

	buf_init(&row, a);
	ex_chunk_row(&row, c, i);
	return (struct ex_sample){
	    c->times[i], str_skip(buf_view(&row), CL_ROW_HEADER)};
}

static void
encode_again(struct arena *a, const struct ex_chunk *c)
{
	struct ex_sample *s = NEW_N(a, struct ex_sample, c->head.count);
	struct ex_chunk again;
	struct buf b;
	uint32_t n;

	for (uint32_t i = 0; i < c->head.count; i++) {
		s[i] = sample_of(a, c, i);
		if (s[i].columns.len > ROW_MAX)
			return;
	}
	buf_init(&b, a);
	n = ex_chunk_encode(&b, s, c->head.count, c->head.stamp);
	ASSERT(decode(a, buf_view(&b), &again) && again.head.count == n);
	for (uint32_t i = 0; i < n; i++) {
		struct ex_sample back = sample_of(a, &again, i);

		ASSERT(back.time == s[i].time &&
		       str_eq(back.columns, s[i].columns));
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct ex_chunk c;

	if (decode(a, str_of(data, size), &c))
		encode_again(a, &c);
	arena_free(a);
	return 0;
}
