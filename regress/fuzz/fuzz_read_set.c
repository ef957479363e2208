/* Read sets: a valid one survives encoding and decoding. */
#include "cluster/read_set.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct str
encode(struct arena *a, const struct cl_read_item *reads, uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++)
		cl_read_set_add(&b, &reads[i]);
	return buf_view(&b);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cl_read_item *reads;
	uint32_t n;

	if (cl_read_set_decode(a, str_of(data, size), &reads, &n)) {
		struct str bytes = encode(a, reads, n);

		ASSERT(n && n <= CL_READS_MAX && bytes.len <= size);
		ASSERT(cl_read_set_decode(a, bytes, &reads, &n));
		ASSERT(str_eq(bytes, encode(a, reads, n)));
	}
	arena_free(a);
	return 0;
}
