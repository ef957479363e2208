#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "cluster/feature.h"
#include "cluster/level.h"
#include "expr/extension/vector/code.h"
#include "expr/extension/vector/simd.h"
#include "expr/inverted/request.h"
#include "expr/t/type_case.h"
#include "regress/lib/cu.h"

static struct val
parse(struct arena *a, uint32_t type, const char *text)
{
	struct val v;
	struct err *e = ex_in(a, &ex_env_default, type, -1, str_c(text), &v);

	ASSERT(!e);
	return v;
}

static const char *
hex(struct arena *a, struct str s)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < s.len; i++)
		buf_printf(&b, "%02x", (uint8_t)s.p[i]);
	return buf_cstr(&b);
}

/* Returns `center`, if given, plus noise of this size. */
static struct val
random_vector(struct arena *a, uint32_t type, uint32_t dims,
    const struct val *center, float size)
{
	float *x = NEW_N(a, float, dims);
	struct val v = {.type = type};
	struct err *e;

	for (uint32_t i = 0; i < dims; i++)
		x[i] = (center ? ex_vec_get(*center, i) : 0) +
		       size * ((float)(case_random() % 20001) / 10000 - 1);
	e = ex_vec_make(a, x, dims, &v);
	ASSERT(!e);
	return v;
}

static struct val
sawtooth(struct arena *a, uint32_t dims, uint32_t period)
{
	float *x = NEW_N(a, float, dims);
	struct val v = {.type = EX_VECTOR};
	struct err *e;

	for (uint32_t i = 0; i < dims; i++)
		x[i] = (float)(i % period) / 3 - 1;
	e = ex_vec_make(a, x, dims, &v);
	ASSERT(!e);
	return v;
}

static void
stored_forms_do_not_change(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val v = parse(a, 2900200, "[1,-2]");
	struct val sparse = parse(a, 2900220, "{3:-2,1:1}/3");
	struct val x = sawtooth(a, 150, 7), y = sawtooth(a, 150, 11);
	struct ex_term_request r = {EX_TERM_CANDIDATES,
	    .query = {EX_TERM_NEAREST, .term = ex_code_term(a, v, 2)}};
	struct buf b;

	CHECK_STR(hex(a, v.u.s), "0000803f000000c0");
	CHECK_STR(hex(a, parse(a, 2900210, "[1,-2]").u.s), "003c00c0");
	buf_init(&b, a);
	ex_key_put(&b, CL_TAG_NONE, CL_KEY_ASC, v);
	CHECK_STR(hex(a, buf_view(&b)), "40bf8000ff00ff4000ff00ff00ff0001");
	CHECK_STR(
	    hex(a, sparse.u.s), "03000000000000000000803f02000000000000c0");
	b.len = 0;
	ex_key_put(&b, CL_TAG_NONE, CL_KEY_ASC, sparse);
	CHECK_STR(hex(a, buf_view(&b)),
	    "40ffffffff3f8000ff00ff00ff00ff00ff053fffffff"
	    "00ff00ff00ff0600ff00ff00ff00ff0001");
	CHECK_STR(hex(a, ex_code_of(a, parse(a, EX_VECTOR, "[0]"))),
	    "01010000000000");
	CHECK_STR(hex(a, ex_code_of(a, parse(a, EX_VECTOR, "[1e9]"))),
	    "0101000000807f");
	CHECK_STR(hex(a, ex_code_of(a, x)),
	    "01960065db0241c040b53d19ae913a632c273a8c7285b265ae6f8d62b173"
	    "94a64b688aa7a2618780a27e788992874e4d7066a59f6d5da1ab7a9b799f"
	    "bd9375b171629fd89c5f874e7979b0708bb18a7ebe78793b7eb770737da2"
	    "4c6e4a796a9fb671ae9c5fa861904d8cada232629773c14296738f9f776c"
	    "96be86944e86905f7cab986f954c72d68262755549764f7f717f7e947c96"
	    "808a88a59f966088739b75ab97a54d5e5f717e623b4e9079734c87b9a0a3"
	    "6562a28692a17b7e5a79699c859d6f8a7768a9a43197a7968e6d80655a6f"
	    "82");
	CHECK_STR(arena_printf(a, "%a %a", ex_vec_distance(EX_VEC_L2, x, y),
		      ex_vec_distance(EX_VEC_COSINE, x, y)),
	    "0x1.1589d29f5f40dp+4 0x1.08ccc59c6cd78p+0");
	b.len = 0;
	ex_term_request_encode(&b, &r);
	CHECK_STR(hex(a, buf_view(&b)), "0101000a000c000000400000803f000000c0");
	CHECK(
	    cl_function_level(EX_VEC_FN(EX_HALFVEC, 41)) == CL_FEATURE_VECTORS);
	arena_free(a);
}

static void
keys_sort_as_values(void)
{
	static const struct case_rank ranks[] = {{0, "[-65504]"}, {1, "[-1,5]"},
	    {2, "[-6e-8]"}, {3, "[0]"}, {3, "[-0]"}, {4, "[0,-1]"},
	    {5, "[0,0]"}, {6, "[6e-8]"}, {7, "[1,-9]"}, {8, "[65504]"}};

	CHECK(case_order(EX_VECTOR, ranks, sizeof ranks / sizeof *ranks) == 0);
	CHECK(case_order(EX_HALFVEC, ranks, sizeof ranks / sizeof *ranks) == 0);
}

static void
sparse_keys_sort_as_dense_values(void)
{
	static const struct case_rank ranks[] = {{0, "{1:-2}/1"},
	    {1, "{1:-1}/1"}, {2, "{1:-1,2:5}/2"}, {3, "{}/1"}, {3, "{1:-0}/1"},
	    {4, "{2:-1}/9"}, {5, "{}/2"}, {6, "{1000000000:-1}/1000000000"},
	    {7, "{}/1000000000"}, {8, "{1000000000:1}/1000000000"},
	    {9, "{2:1e-45}/2"}, {10, "{1:1,2:-9}/2"}, {11, "{1:1}/2"},
	    {12, "{1:3e38}/1"}};

	CHECK(
	    case_order(EX_SPARSEVEC, ranks, sizeof ranks / sizeof *ranks) == 0);
}

static void
only_finite_halves_are_read_and_each_is_exact(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val ones = parse(a, EX_HALFVEC, "[1,1,1,1,1,1,1,1,1]");

	for (uint32_t bits = 0; bits <= UINT16_MAX; bits++) {
		uint16_t row[9] = {0};
		struct val v = {.type = EX_HALFVEC};
		bool finite = (bits & 0x7c00) != 0x7c00;
		float x;

		row[bits % 9] = (uint16_t)bits;
		MUST(ex_type_def_halfvec.row_dec(
			 a, str_of(row, sizeof row), &v) == finite);
		if (!finite)
			continue;
		x = ex_vec_get(v, bits % 9);
		MUST(ex_vec_round(EX_HALFVEC, x) == x);
		MUST(ex_vec_distance(EX_VEC_INNER, v, ones) == (double)-x);
	}
	arena_free(a);
}

/* The fast path for float4 must give the nearest of the shortest numbers. */
static void
elements_are_printed_with_the_fewest_digits(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct buf b;

	buf_init(&b, a);
	for (int i = 0; i < 20000; i++) {
		float x = ldexpf((float)(case_random() % (1u << 23) * 2 + 1),
		    (int)(case_random() % 46) - 65);
		char text[32];
		int n = 0;

		do
			snprintf(text, sizeof text, "%.*e", n++, (double)x);
		while (strtof(text, NULL) != x);
		b.len = 0;
		ex_out(&b, &ex_env_default, val_double(EX_FLOAT4, (double)x));
		MUST(strtod(buf_cstr(&b), NULL) == strtod(text, NULL));
	}
	arena_free(a);
}

static void
distances_do_not_depend_on_the_instruction_set(void)
{
	struct arena *a = arena_new(NULL, "test");
	const bool had = ex_has_avx2;

	for (uint32_t i = 0; i < 400; i++) {
		uint32_t type = i % 2 ? EX_VECTOR : EX_HALFVEC;
		enum ex_vec_metric metric = (enum ex_vec_metric)(i / 2 % 4);
		struct val x = random_vector(a, type, 1 + i / 3, NULL, 1);
		struct val y = random_vector(a, type, 1 + i / 3, NULL, 3);
		double fast = ex_vec_distance(metric, x, y), sum = 0;

		ex_has_avx2 = false;
		CHECK(ex_vec_distance(metric, x, y) == fast);
		ex_has_avx2 = had;
		for (uint32_t k = 0; k < ex_vec_dims(x); k++)
			sum +=
			    fabs((double)(ex_vec_get(x, k) - ex_vec_get(y, k)));
		CHECK(
		    fabs(ex_vec_distance(EX_VEC_L1, x, y) - sum) <= 1e-5 * sum);
	}
	arena_free(a);
}

struct tally {
	uint32_t rows;
	uint32_t outside; /* distances that are not in their intervals */
	uint32_t lost; /* rows that a block rules out at their own distance */
	uint32_t kept; /* far rows that pass a block at a near distance */
};

/* Even rows are near the query, and odd ones are not. */
static void
try_block(
    struct arena *a, uint32_t dims, enum ex_vec_metric metric, struct tally *t)
{
	struct val center = random_vector(a, EX_VECTOR, dims, NULL, 5);
	struct val from = random_vector(a, EX_VECTOR, dims, &center, 1);
	const struct ex_code_query *q =
	    ex_code_query_new(a, metric, ex_code_term(a, from, 2));
	void *block = arena_alloc(a, ex_code_block_size(q));
	const bool had = ex_has_avx2;

	for (uint32_t i = 0; i < EX_CODE_BLOCK_ROWS; i++) {
		struct val v = random_vector(
		    a, EX_VECTOR, dims, i % 2 ? NULL : &center, i % 2 ? 5 : 1);
		struct str code = ex_code_of(a, v);
		struct ex_code_interval d = ex_code_interval(q, code);
		double exact = ex_vec_distance(metric, from, v);
		uint32_t passed;

		ex_code_block_put(q, block, i, code);
		passed = ex_code_block_test(q, block, exact);
		t->rows++;
		t->outside += exact < d.low || exact > d.high;
		t->lost += !(passed >> i & 1);
		t->kept += i && i % 2 == 0 && passed >> (i - 1) & 1;
		ex_has_avx2 = false;
		CHECK(ex_code_interval(q, code).low == d.low);
		CHECK(ex_code_block_test(q, block, exact) == passed);
		ex_has_avx2 = had;
	}
}

/* A normal error exceeds two standard deviations in 2.3 % of cases each way. */
static void
intervals_have_the_promised_confidence(void)
{
	static const uint32_t sizes[] = {20, 64, 130, 384, 960, 4000};
	struct arena *a = arena_new(NULL, "test");
	struct tally t = {0};

	for (uint32_t i = 0; i < 36; i++) {
		arena_reset(a);
		try_block(a, sizes[i < 33 ? i % 5 : 5],
		    (enum ex_vec_metric)(i % 3), &t);
	}
	CHECK(t.outside < t.rows / 12);
	CHECK(t.lost < t.rows / 20);
	CHECK(t.kept < t.rows / 100);
	arena_free(a);
}

static void
a_malformed_code_never_hides_its_row(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val v = sawtooth(a, 5, 3);
	const struct ex_code_query *q =
	    ex_code_query_new(a, EX_VEC_L2, ex_code_term(a, v, 2));
	struct str whole = ex_code_of(a, v);
	void *block = arena_alloc(a, ex_code_block_size(q));

	for (size_t n = 1; n <= whole.len; n++) {
		struct str code = n < whole.len
				      ? str_of(whole.p, n)
				      : ex_code_of(a, sawtooth(a, 6, 3));

		CHECK(ex_code_interval(q, code).low == -HUGE_VAL);
		ex_code_block_put(q, block, 0, code);
		CHECK(ex_code_block_test(q, block, 0) & 1);
	}
	CHECK(!ex_code_query_new(a, EX_VEC_L2, STR("\0\0\0\0\0\0\x80\x7f")));
	arena_free(a);
}

CU_MAIN("vector", {"stored_forms_do_not_change", stored_forms_do_not_change},
    {"keys_sort_as_values", keys_sort_as_values},
    {"sparse_keys_sort_as_dense_values", sparse_keys_sort_as_dense_values},
    {"only_finite_halves_are_read_and_each_is_exact",
	only_finite_halves_are_read_and_each_is_exact},
    {"elements_are_printed_with_the_fewest_digits",
	elements_are_printed_with_the_fewest_digits},
    {"distances_do_not_depend_on_the_instruction_set",
	distances_do_not_depend_on_the_instruction_set},
    {"intervals_have_the_promised_confidence",
	intervals_have_the_promised_confidence},
    {"a_malformed_code_never_hides_its_row",
	a_malformed_code_never_hides_its_row})
