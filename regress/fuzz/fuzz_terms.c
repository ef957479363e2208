/* Requests to inverted indexes. One that decodes is within the limits, and
 * encodes to the same bytes. */
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A seek must fit a prefix key. The request's own bytes
 * stand in for a stored term. */
static void
search_region(struct arena *a, const struct ex_term_query *leaf)
{
	struct ex_region r = ex_region_of(leaf);
	struct buf to;

	buf_init(&to, a);
	(void)ex_region_has(&r, leaf->term);
	if (ex_region_next(&r, leaf->term, &to))
		ASSERT(to.len <= EX_TERM_KEPT);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct ex_term_request r;
	struct buf b;

	buf_init(&b, a);
	if (!ex_term_request_decode(a, str_of(data, size), &r)) {
		ex_term_request_encode(&b, &r);
		ASSERT(str_eq(buf_view(&b), str_of(data, size)));
		if (ex_is_region(r.query.op))
			search_region(a, &r.query);
		r.kind = EX_TERM_CANDIDATES;
		r.query = ex_term_limit(a, &r.query);
		b.len = 0;
		ex_term_request_encode(&b, &r);
		ASSERT(!ex_term_request_decode(a, buf_view(&b), &r));
	}
	arena_free(a);
	return 0;
}
