#include "cluster/level.h"
#include "expr/extension/cube/cube.h"
#include "expr/extension/hstore/hstore.h"
#include "expr/extension/intarray/intarray.h"
#include "expr/op.h"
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

static void
check_area(const struct ex_extension *x, const struct ex_funcs *area)
{
	for (const struct ex_func *f = area->p; f < area->p + area->n; f++) {
		if (str_has_prefix(str_c(f->name), STR("skaidb.")))
			continue;
		CHECK(ex_extension_of_name(f->name) == x);
		CHECK(x->level || cl_function_level(f->id) == CL_LEVEL_9);
		CHECK(cl_function_level(f->id) >= x->level);
	}
	for (size_t i = 0; i < area->n_ops; i++) {
		const struct ex_op *op = &area->ops[i];

		CHECK(ex_extension_of_op(op) == x);
		CHECK_STR(ex_op_of(ex_func(op->func))->name, op->name);
	}
	for (size_t i = 0; i < area->n_casts; i++)
		CHECK(ex_extension_of_cast(&area->casts[i]) == x);
	for (size_t i = 0; i < area->n_types; i++) {
		const struct ex_type *t = area->types[i];

		CHECK(ex_extension_type_named(x, str_c(t->name)) == t->oid);
		CHECK(t->array == t->oid + 1);
		/* A composite type has the I/O functions of records. */
		CHECK(!ex_func(t->oid + EX_IO_SEND) == (t->category == 'C'));
		CHECK(cl_type_level(t->array) ==
		      (x->level ? x->level : CL_LEVEL_9));
	}
}

static void
descriptors_follow_the_rules(void)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++)
		for (size_t k = 0; k < x->n_areas; k++)
			check_area(x, x->areas[k]);
}

static void
keys_sort_as_values(void)
{
	static const struct case_rank words[] = {{0, ""}, {1, "_"}, {2, "A"},
	    {2, "a"}, {3, "a "}, {4, "aB"}, {4, "Ab"}, {5, "Z"},
	    {6, "\xc3\x89"}, {7, "\xc3\xa9"}};
	static const struct case_rank maps[] = {{0, ""}, {1, "a=>\"\""},
	    {2, "a=>NULL"}, {3, "a=>bc"}, {4, "ab=>c"}, {5, "a=>b,c=>\"\""},
	    {5, "c=>\"\",a=>b"}, {6, "b=>a"}};

	CHECK(case_order(EX_CITEXT, words, sizeof words / sizeof *words) == 0);
	CHECK(case_order(EX_HSTORE, maps, sizeof maps / sizeof *maps) == 0);
}

static void
citext_keys_are_those_of_lower_case_text(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct buf key, expected;

	buf_init(&key, a);
	buf_init(&expected, a);
	for (int desc = 0; desc < 2; desc++) {
		struct cl_key_order order = {.desc = desc};

		ex_key_put(&key, CL_TAG_NONE, order,
		    parse(a, 2900000, "@AZ[\xc3\x89"));
		ex_key_put(&expected, CL_TAG_NONE, order,
		    parse(a, EX_TEXT, "@az[\xc3\x89"));
	}
	CHECK(str_eq(buf_view(&key), buf_view(&expected)));
	arena_free(a);
}

#define GOLDEN "\1kvmm\0\0\0\0\2\0\0\0\2\0\0\0\4\0\0\0\10\0\0\0\11"

static void
hstore_keeps_its_forms(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val v = parse(a, 2900010, "mm=>NULL, k=>v"), back;
	struct ex_term_set terms = ex_term_set_new(a);
	struct buf wire;

	CHECK(str_eq(v.u.s, STR(GOLDEN)));
	CHECK(str_eq(parse(a, EX_HSTORE, "").u.s, STR("\1\0\0\0\0\0")));
	ex_hstore_terms(&terms, v);
	MUST(terms.n == 4);
	CHECK(str_eq(terms.list[1].bytes, STR("kmm")));
	CHECK(str_eq(terms.list[2].bytes, STR("pk\0v")));
	CHECK(str_eq(terms.list[3].bytes, STR("pmm")));
	buf_init(&wire, a);
	ex_send(&wire, v);
	MUST(!ex_recv(a, EX_HSTORE, -1, buf_view(&wire), &back));
	CHECK(str_eq(back.u.s, v.u.s));
	while (wire.len--)
		CHECK(err_is(ex_recv(a, EX_HSTORE, -1, buf_view(&wire), &back),
		    ERRCODE_PROTOCOL_VIOLATION));
	arena_free(a);
}

/* Equal values must have equal bytes, so only canonical bytes may be accepted.
 */
static void
accepted_hstore_bytes_are_canonical(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < STR(GOLDEN).len * 256; i++) {
		char bytes[] = GOLDEN;
		struct val v =
		    val_str(EX_HSTORE, str_of(bytes, sizeof bytes - 1));
		struct buf text;

		bytes[i / 256] = (char)i;
		if (!ex_hstore_is_valid(v.u.s))
			continue;
		buf_init(&text, a);
		ex_out(&text, &ex_env_default, v);
		CHECK(str_eq(parse(a, EX_HSTORE, buf_cstr(&text)).u.s, v.u.s));
	}
	arena_free(a);
}

static void
cube_keeps_its_order_and_forms(void)
{
	static const struct case_rank cubes[] = {{0, "-inf"}, {1, "-1,5"},
	    {2, "0,-1"}, {3, "()"}, {4, "0"}, {4, "-0"}, {5, "0,0"},
	    {6, "(0),(2)"}, {6, "(2),(0)"}, {7, "0,1"}, {8, "1,-9"},
	    {9, "nan"}};
	struct arena *a = arena_new(NULL, "test");
	struct ex_term_set terms = ex_term_set_new(a);
	struct val v = parse(a, 2900090, "2");

	CHECK(case_order(EX_CUBE, cubes, sizeof cubes / sizeof *cubes) == 0);
	CHECK(str_eq(v.u.s, STR("\x80\0\0\1\x40\0\0\0\0\0\0\0")));
	ex_cube_terms(&terms, v);
	MUST(terms.n == 3);
	CHECK(str_eq(terms.list[0].bytes, STR("0c0000000")));
	CHECK(str_eq(terms.list[2].bytes, STR("2*")));
	arena_free(a);
}

static void
check_cube(const char *text, struct str row, struct str bounds)
{
	const struct cl_key_order order = {0};
	struct arena *a = arena_new(NULL, "test");
	struct val v = parse(a, EX_CUBE, text), back = {.type = EX_CUBE};
	struct buf key, expected;

	CHECK(str_eq(v.u.s, row));
	CHECK(ex_cube_row_dec(a, row, &back) && ex_cube_cmp(v, back) == 0);
	buf_init(&key, a);
	buf_init(&expected, a);
	ex_key_put(&key, CL_TAG_NONE, order, v);
	cl_key_bytes(&expected, CL_TAG_NONE, order, bounds);
	CHECK(str_eq(buf_view(&key), buf_view(&expected)));
	arena_free(a);
}

static void
cube_keeps_its_rows_and_keys(void)
{
	CHECK(ex_type(EX_CUBE)->tag == CL_TAG_BYTEA);
	check_cube("()", STR("\x80\0\0\0"), STR("\x7f\x7f\0"));
	check_cube("0,2", STR("\x80\0\0\2\0\0\0\0\0\0\0\0\x40\0\0\0\0\0\0\0"),
	    STR("\xfe\xc0\0\0\0\0\0\0\0\x7f\xfe\xc0\0\0\0\0\0\0\0\x7f\2"));
	check_cube("(2),(-2)",
	    STR("\0\0\0\1\x40\0\0\0\0\0\0\0\xc0\0\0\0\0\0\0\0"),
	    STR("\0\x3f\xff\xff\xff\xff\xff\xff\xff\x7f"
		"\xff\xc0\0\0\0\0\0\0\0\x7f\1"));
}

static void
intarray_keeps_its_forms(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val v = parse(a, 2900080, "258&!3");

	CHECK(str_eq(v.u.s, STR("#\0\0\1\2#\0\0\0\3!\0\0\0\0&\0\0\0\0")));
	CHECK(str_eq(ex_intarray_term_query(a, v, 0).term, STR("\0\0\1\2")));
	CHECK(!ex_type(v.type)->row_dec(a, str_skip(v.u.s, 5), &v));
	arena_free(a);
}

CU_MAIN("extension",
    {"cube_keeps_its_order_and_forms", cube_keeps_its_order_and_forms},
    {"cube_keeps_its_rows_and_keys", cube_keeps_its_rows_and_keys},
    {"intarray_keeps_its_forms", intarray_keeps_its_forms},
    {"descriptors_follow_the_rules", descriptors_follow_the_rules},
    {"keys_sort_as_values", keys_sort_as_values},
    {"citext_keys_are_those_of_lower_case_text",
	citext_keys_are_those_of_lower_case_text},
    {"hstore_keeps_its_forms", hstore_keeps_its_forms},
    {"accepted_hstore_bytes_are_canonical",
	accepted_hstore_bytes_are_canonical})
