#include "cluster/write_block.h"

#include "cluster/row.h"
#include "cluster/t/vec.h"

#define ROUNDS 200u

static struct str
key_of(struct arena *a, uint32_t table, uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, table);
	buf_be16(&b, CL_SLOT_ORDERED);
	buf_be32(&b, n);
	return buf_view(&b);
}

static struct str
row_of(struct arena *a, struct str text)
{
	struct buf b;

	buf_init(&b, a);
	cl_row_begin(&b, 0);
	cl_row_col(&b, 1, CL_TAG_TEXT, text);
	cl_row_sign(buf_view(&b));
	return buf_view(&b);
}

/* New rows, each with the precondition that it is absent. */
static struct cl_write_set
load_of(struct arena *a, uint32_t n)
{
	struct cl_write_set s = {NEW_N(a, struct cl_cond, n + 1), n + 1,
	    NEW_N(a, struct cl_write, n), n};

	s.conds[0] = (struct cl_cond){CL_COND_SCHEMA, STR("\0\0\100\0"), 3};
	for (uint32_t i = 0; i < n; i++) {
		s.writes[i] = (struct cl_write){CL_WRITE_PUT,
		    key_of(a, CL_ID_FIRST, i), row_of(a, STR("some text"))};
		s.conds[i + 1] =
		    (struct cl_cond){CL_COND_ABSENT, s.writes[i].key, 0};
	}
	return s;
}

static void
check_equal(const struct cl_write_set *x, const struct cl_write_set *y)
{
	MUST(x->n_conds == y->n_conds && x->n_writes == y->n_writes);
	for (uint32_t i = 0; i < x->n_conds; i++)
		CHECK(x->conds[i].kind == y->conds[i].kind &&
		      x->conds[i].arg == y->conds[i].arg &&
		      str_eq(x->conds[i].key, y->conds[i].key));
	for (uint32_t i = 0; i < x->n_writes; i++) {
		const struct cl_write *v = &x->writes[i], *w = &y->writes[i];

		CHECK(v->kind == w->kind && str_eq(v->key, w->key));
		MUST(v->value.len == w->value.len);
		CHECK(!v->value.len ||
		      (v->value.p[1] == w->value.p[1] &&
			  str_eq(str_skip(v->value, CL_ROW_HEADER),
			      str_skip(w->value, CL_ROW_HEADER))));
	}
}

/* Compressors differ, so this is read and not written. Its list is a deletion
 * of "k1" and a row under "k2", and its LZ4 block has only literals. */
#define VECTOR                                                                 \
	"01 02 14 a9805f23e40e75a3"                                            \
	"f005 02 026b31 00 01 026b32 0a 01000000000000000000"

static void
a_block_has_its_vector(void)
{
	struct arena *a = vec_arena();
	struct cl_write w = {CL_WRITE_BLOCK, STR_NONE, vec_unhex(VECTOR)};
	struct cl_cond c = {CL_COND_BLOCK, vec_unhex("06 00 02"), 7};
	struct cl_write_set s = {&c, 1, &w, 1};
	struct str block;

	CHECK(cl_block_size(w.value) == 20);
	MUST(!cl_block_expand(a, &s, &block));
	CHECK(str_eq(block, w.value));
	MUST(s.n_writes == 2 && s.n_conds == 2);
	CHECK(s.writes[0].kind == CL_WRITE_DELETE &&
	      str_eq(s.writes[0].key, STR("k1")) && !s.writes[0].value.len);
	CHECK(s.writes[1].kind == CL_WRITE_PUT &&
	      s.writes[1].value.len == CL_ROW_HEADER);
	CHECK(s.conds[1].kind == CL_COND_VACANT && s.conds[1].arg == 7 &&
	      str_eq(s.conds[1].key, STR("k2")));
}

static void
a_load_has_one_write_and_no_precondition_for_each_row(void)
{
	struct arena *a = vec_arena();
	const struct cl_write_set plain = load_of(a, 1000);
	struct cl_write_set s = plain;
	struct str block;

	MUST(cl_block_make(a, &s));
	CHECK(s.n_writes == 1 && s.n_conds == 2);
	CHECK(s.writes->value.len < cl_block_size(s.writes->value) / 4);
	MUST(!cl_block_expand(a, &s, &block));
	check_equal(&plain, &s);
}

/* Preconditions change their kind and argument, are missing, or have other
 * keys. A quarter of the sets are in no order. */
static struct cl_write_set
random_set(struct arena *a)
{
	uint32_t n = CL_BLOCK_WRITES_MIN + (uint32_t)vec_below(200);
	struct cl_write_set s = {NEW_N(a, struct cl_cond, 2 * n), 0,
	    NEW_N(a, struct cl_write, n), n};
	struct cl_cond c = {CL_COND_ABSENT, STR_NONE, 0};
	bool sorted = vec_below(4);

	for (uint32_t i = 0; i < n; i++) {
		uint32_t at = sorted ? 2 * i : (uint32_t)vec_below(n);
		bool puts = vec_below(8);

		c.key = key_of(a, CL_ID_FIRST + (i > n / 2), at);
		s.writes[i] =
		    (struct cl_write){puts ? CL_WRITE_PUT : CL_WRITE_DELETE,
			c.key, puts ? row_of(a, vec_bytes(4)) : STR_NONE};
		if (!vec_below(16))
			c.kind = (uint8_t)(CL_COND_ABSENT + vec_below(3));
		if (!vec_below(16))
			c.arg = vec_below(3);
		if (vec_below(16))
			s.conds[s.n_conds++] = c;
		if (!vec_below(16))
			s.conds[s.n_conds++] = (struct cl_cond){
			    c.kind, key_of(a, CL_ID_FIRST, at + 1), c.arg};
	}
	return s;
}

static void
any_set_comes_back_as_it_was(void)
{
	for (uint32_t i = 0; i < ROUNDS; i++) {
		struct arena *a = vec_arena();
		const struct cl_write_set plain = random_set(a);
		struct cl_write_set s = plain;
		struct str block;

		MUST(cl_block_make(a, &s));
		MUST(!cl_block_expand(a, &s, &block));
		check_equal(&plain, &s);
	}
}

static void
few_or_incompressible_rows_stay_plain(void)
{
	struct arena *a = vec_arena();
	struct cl_write_set s = load_of(a, CL_BLOCK_WRITES_MIN - 1);
	struct str block;

	CHECK(!cl_block_make(a, &s));
	s = load_of(a, CL_BLOCK_WRITES_MIN);
	for (uint32_t i = 0; i < s.n_writes; i++) {
		uint64_t noise[64];

		for (size_t k = 0; k < sizeof noise / sizeof *noise; k++)
			noise[k] = vec_u64();
		s.writes[i].value = row_of(a, str_of(noise, sizeof noise));
	}
	CHECK(!cl_block_make(a, &s));
	CHECK(!cl_block_expand(a, &s, &block) && !block.len &&
	      s.n_writes == CL_BLOCK_WRITES_MIN);
}

/* The block's hash would vouch for it. */
static void
a_corrupt_row_gets_into_no_block(void)
{
	struct arena *a = vec_arena();
	struct cl_write_set s = load_of(a, 100);
	struct str row = s.writes[40].value;

	((char *)(uintptr_t)row.p)[row.len - 1] ^= 1;
	CHECK(!cl_block_make(a, &s) && s.n_writes == 100);
}

static void
a_changed_bit_changes_no_row(void)
{
	struct arena *a = vec_arena();
	const struct cl_write_set plain = load_of(a, CL_BLOCK_WRITES_MIN);
	struct cl_write_set made = plain;
	char *bytes;

	MUST(cl_block_make(a, &made));
	bytes = (char *)(uintptr_t)made.writes->value.p;
	for (size_t bit = 0; bit < 8 * made.writes->value.len; bit++) {
		struct arena *scratch = arena_new(a, "attempt");
		struct cl_write_set s = made;
		struct str block;

		bytes[bit / 8] ^= (char)(1u << bit % 8);
		if (!cl_block_expand(scratch, &s, &block))
			check_equal(&plain, &s);
		bytes[bit / 8] ^= (char)(1u << bit % 8);
		arena_free(scratch);
	}
}

static bool
refuses(const char *series, uint32_t times)
{
	struct arena *a = vec_arena();
	struct cl_write w = {CL_WRITE_BLOCK, STR_NONE, vec_unhex(VECTOR)};
	struct cl_write_set s = {NEW_N(a, struct cl_cond, times), times, &w, 1};
	struct str block, key = vec_unhex(series);

	for (uint32_t i = 0; i < times; i++)
		s.conds[i] = (struct cl_cond){CL_COND_BLOCK, key, 0};
	return cl_block_expand(a, &s, &block) != NULL;
}

static void
preconditions_stay_within_their_bounds(void)
{
	CHECK(!refuses("01 01 01", 1));
	CHECK(refuses("01 01 02", 1));
	CHECK(refuses("01 03 00", 1));
	CHECK(refuses("01 00 00", 1));
	CHECK(refuses("01 01 ffffffffffffffffff01", 1));
	CHECK(refuses("0f 00 01", 1));
	CHECK(refuses("01 00", 1));
	CHECK(!refuses("01 00 02", CL_CONDS_MAX / 2));
	CHECK(refuses("01 00 02", CL_CONDS_MAX / 2 + 1));
}

static void
open_hostile(struct str bytes)
{
	struct arena *a = arena_new(NULL, "hostile");
	struct cl_block_contents in;

	if (cl_block_open(a, bytes, &in))
		CHECK(in.list.len == cl_block_size(bytes) && in.n_writes);
	arena_free(a);
}

static void
hostile_blocks_are_refused_without_harm(void)
{
	struct arena *a = vec_arena();
	struct cl_write_set s = load_of(a, CL_BLOCK_WRITES_MIN);

	MUST(cl_block_make(a, &s));
	vec_hostile(s.writes->value, open_hostile);
}

CU_MAIN("write_block", {"a_block_has_its_vector", a_block_has_its_vector},
    {"a_load_has_one_write_and_no_precondition_for_each_row",
	a_load_has_one_write_and_no_precondition_for_each_row},
    {"any_set_comes_back_as_it_was", any_set_comes_back_as_it_was},
    {"few_or_incompressible_rows_stay_plain",
	few_or_incompressible_rows_stay_plain},
    {"a_corrupt_row_gets_into_no_block", a_corrupt_row_gets_into_no_block},
    {"a_changed_bit_changes_no_row", a_changed_bit_changes_no_row},
    {"preconditions_stay_within_their_bounds",
	preconditions_stay_within_their_bounds},
    {"hostile_blocks_are_refused_without_harm",
	hostile_blocks_are_refused_without_harm})
