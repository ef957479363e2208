/* Requests to inverted indexes. One that decodes is within the limits, and
 * encodes to the same bytes. */
#include "expr/extension/vector/code.h"
#include "expr/inverted/proximity.h"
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

/* The request's bytes also replace parts of a stored code. */
static void
search_codes(struct arena *a, struct str term)
{
	const struct ex_code_query *q =
	    ex_code_query_new(a, (enum ex_vec_metric)(term.len / 4 % 3), term);
	struct ex_code_interval d;
	struct buf code;
	void *block;

	if (!q)
		return;
	buf_init(&code, a);
	buf_str(&code, ex_code_of(a, val_str(EX_VECTOR, str_skip(term, 4))));
	block = arena_alloc(a, ex_code_block_size(q));
	for (size_t i = code.len; i-- > 0 && i + 1000 > code.len;) {
		d = ex_code_interval(q, buf_view(&code));
		ASSERT(d.low <= d.high);
		ex_code_block_put(q, block, 0, buf_view(&code));
		(void)ex_code_block_test(q, block, d.high);
		code.p[i] = (uint8_t)term.p[i % term.len];
	}
}

/* A gap is a number, also for the rectangle that the request's bytes make. */
static void
search_rectangles(struct arena *a, struct str term)
{
	const struct ex_proximity *p = ex_proximity_decode(a, term);
	struct ex_window w;
	struct ex_rect r;

	if (!p)
		return;
	ASSERT(str_eq(ex_proximity_query(a, p).term, term));
	(void)ex_window_get_term(str_skip(term, term.len / 2), &w);
	r = ex_window_bounds(&w);
	for (uint32_t i = 0; i < p->n_origins; i++)
		ASSERT(ex_gap(p->metric, &p->origins[i], &r, HUGE_VAL) >= 0);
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
		if (r.query.op == EX_TERM_NEAREST) {
			search_codes(a, r.query.term);
			search_rectangles(a, r.query.term);
		}
		r.kind = EX_TERM_CANDIDATES;
		r.query = ex_term_limit(a, &r.query);
		b.len = 0;
		ex_term_request_encode(&b, &r);
		ASSERT(!ex_term_request_decode(a, buf_view(&b), &r));
	}
	arena_free(a);
	return 0;
}
