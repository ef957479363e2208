#include <stdio.h>

#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/array/syntax.h"
#include "expr/expr_int.h"
#include "expr/record/record.h"
#include "expr/record/stored.h"
#include "expr/t/calc.h"
#include "expr/t/forms.h"
#include "regress/lib/cu.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))
#define PAIRS    (FORMS_PAIR | EX_USER_ARRAY)

static struct val
parse(uint32_t type, const char *text)
{
	struct val v;

	ex_user_types_use(&forms_types);
	MUST(!ex_in(calc_arena(), &ex_env_default, type, -1, str_c(text), &v));
	return v;
}

static const char *
hex(struct str s)
{
	struct buf b;

	buf_init(&b, calc_arena());
	for (size_t i = 0; i < s.len; i++)
		buf_printf(&b, "%02x", (unsigned)(uint8_t)s.p[i]);
	return buf_cstr(&b);
}

static struct str
unhex(const char *text)
{
	struct buf b;

	buf_init(&b, calc_arena());
	for (; *text; text += 2)
		buf_u8(&b, (uint8_t)(str_hex_digit(text[0]) << 4 |
				     str_hex_digit(text[1])));
	return buf_view(&b);
}

static const char *
key_hex(struct val v)
{
	return hex(forms_key(calc_arena(), CL_KEY_ASC, v));
}

/* Format 1: once released these bytes never change meaning. */
static void
stored_forms_have_their_vectors(void)
{
	static const struct ex_field a = {"a", EX_INT4, -1};
	struct val ints = parse(EX_INT4_ARRAY, "{1,NULL}");
	struct val pair = parse(FORMS_PAIR, "(1,)"), one = val_int(EX_INT4, 1),
		   v;

	CHECK_STR(hex(ints.u.s), "010117010202020200");
	CHECK_STR(hex(parse(EX_TEXT_ARRAY, "{}").u.s), "01011900");
	CHECK_STR(hex(parse(EX_TEXT_ARRAY, "[-1:0][2:2]={{a},{\"\"}}").u.s),
	    "0101190202010104026101");
	CHECK_STR(hex(pair.u.s), "01010002170202930800");
	CHECK_STR(hex(parse(PAIRS, "{\"(1,)\"}").u.s),
	    "01028780808002010102"
	    "0b01010002170202930800");
	MUST(!ex_record_make(calc_arena(), EX_RECORD,
	    &(struct ex_shape){1, &a, NULL}, &one, 1, &v));
	CHECK_STR(hex(v.u.s), "010101011701610202");
	CHECK_STR(key_hex(ints), "40408117408101f001014081024081010001");
	CHECK_STR(key_hex(pair), "4040811740810140820413f00001");
	calc_fini();
}

/* The bytes that PostgreSQL 15's array_send and record_send give. */
static void
binary_forms_are_postgresqls(void)
{
	struct buf b;

	buf_init(&b, calc_arena());
	ex_send(&b, parse(EX_INT4_ARRAY, "[0:1]={7,NULL}"));
	CHECK_STR(hex(buf_view(&b)), "0000000100000001000000170000000200000000"
				     "0000000400000007ffffffff");
	b.len = 0;
	ex_send(&b, parse(FORMS_PAIR, "(,a)"));
	CHECK_STR(
	    hex(buf_view(&b)), "0000000200000017ffffffff000004130000000161");
	calc_fini();
}

static void
bad_binary_forms_get_postgresqls_errors(void)
{
	static const char *const cases[][2] = {
	    {"00000001", "08P01"},
	    {"ffffffff0000000000000017", "22P03"},
	    {"000000070000000000000017", "54000"},
	    {"000000000000000200000017", "22P03"},
	    {"000000000000000000000019", "42804"},
	    {"0000000100000000000000177fffffff00000001", "54000"},
	    {"000000010000000000000017000000017fffffff", "54000"},
	    {"000000010000000000000017000000010000000100000009", "22P03"},
	    {"00000000000000000000001700", "22P03"},
	};

	for (size_t i = 0; i < COUNT(cases); i++) {
		struct val v;
		struct err *e = ex_recv(
		    calc_arena(), EX_INT4_ARRAY, -1, unhex(cases[i][0]), &v);

		CHECK_STR(e ? e->sqlstate : "", cases[i][1]);
	}
	calc_fini();
}

/* Each list is in ascending order. */
static const struct {
	uint32_t type;
	const char *texts[12];
} sorted[] = {
    {EX_INT4_ARRAY, {"{}", "{-1,5}", "{0}", "[0:1]={0,0}", "{0,0}", "{{0,0}}",
			"{{0},{0}}", "{0,0,0}", "{0,NULL}", "{1}", "{NULL}"}},
    {EX_TEXT_ARRAY, {"{\"\"}", "{\"\",a}", "{\"\\\"\"}", "{a}", "{a,\"\"}",
			"{\"a b\"}", "{\"null\"}", "{NULL}"}},
    {FORMS_PAIR, {"(1,\"\")", "(1,\"\"\"\")", "(1,a)", "(1,)", "(2,a)", "(,)"}},
    {FORMS_NESTED, {"(\"(1,a)\",{},1.50)", "(\"(1,a)\",\"{\"\"(,)\"\"}\",1)",
		       "(\"(1,a)\",,1)", "(,,-1)", "(,,)"}},
};

static void
keys_sort_as_values_do_and_all_forms_agree(void)
{
	struct arena *a = calc_arena();

	for (size_t k = 0; k < COUNT(sorted); k++) {
		struct val x = parse(sorted[k].type, sorted[k].texts[0]), y;

		for (const char *const *t = sorted[k].texts + 1; *t;
		     t++, x = y) {
			y = parse(x.type, *t);
			CHECK_STR(forms_text(a, y).p, *t);
			CHECK(!forms_disagree(a, y));
			CHECK(ex_cmp(x, y) < 0 && ex_cmp(y, x) > 0);
			CHECK(str_cmp(forms_key(a, CL_KEY_ASC, x),
				  forms_key(a, CL_KEY_ASC, y)) < 0);
			CHECK(str_cmp(forms_key(a, CL_KEY_DESC, x),
				  forms_key(a, CL_KEY_DESC, y)) > 0);
		}
	}
	CHECK(str_eq(forms_key(a, CL_KEY_ASC, parse(FORMS_NESTED, "(,,1.0)")),
	    forms_key(a, CL_KEY_ASC, parse(FORMS_NESTED, "(,,1.00)"))));
	calc_fini();
}

static void
storage_needs_no_catalog(void)
{
	struct val v = parse(FORMS_NESTED, sorted[3].texts[1]), back = v;
	struct cur key;

	ex_user_types_use(NULL);
	CHECK(ex_type(v.type)->row_dec(calc_arena(), v.u.s, &back));
	key = cur_of(forms_key(calc_arena(), CL_KEY_ASC, v));
	MUST(ex_key_get(&key, CL_KEY_ASC, calc_arena(), v.type, &back));
	CHECK(ex_cmp(val_copy(calc_arena(), v), back) == 0);
	calc_fini();
}

/* Items are read in place, which works only if the row form is u.s. */
static void
every_type_with_an_array_can_be_an_element(void)
{
	static const char *const texts[] = {"1", "t", "2024-02-29", "12:00",
	    "1.2.3.4", "01:02:03:04:05:06", "empty", "{}", "(1,2)",
	    "00000000-0000-0000-0000-000000000000"};
	struct arena *a = calc_arena();
	const struct ex_type *t;
	unsigned tried = 0;

	for (size_t i = 0; (t = ex_type_at(i)) != NULL; i++) {
		for (size_t k = 0; k < COUNT(texts) && t->array; k++) {
			struct val v, array, back = {.type = t->array};
			struct ex_array r;

			if (ex_in(a, &ex_env_default, t->oid, -1,
				str_c(texts[k]), &v))
				continue;
			MUST(!ex_array_make(a, t->oid, &v, 1, &array));
			if (!ex_type(t->array)->row_dec(a, array.u.s, &back))
				fprintf(stderr, "%s %s\n", t->name, texts[k]);
			MUST(back.u.s.len == array.u.s.len);
			r = ex_array_open(back);
			MUST(ex_array_next(&r, &back));
			CHECK(str_eq(forms_text(a, v), forms_text(a, back)));
			tried++;
		}
	}
	CHECK(tried > 50);
	calc_fini();
}

static void
nesting_is_limited(void)
{
	struct val v = val_int(EX_INT4, 1);
	struct err *e = NULL;
	int depth = 0;

	for (; !e; depth++)
		e = ex_record_make(calc_arena(), EX_RECORD, NULL, &v, 1, &v);
	/* The quotes of the text form double with each level. */
	CHECK(depth > 20 && depth <= EX_NESTING_MAX + 1);
	CHECK(err_is(e, "54000") || err_is(e, "54001"));
	calc_fini();
}

static void
a_changed_byte_is_refused_or_harmless(void)
{
	struct val good = parse(FORMS_NESTED, sorted[3].texts[1]);
	unsigned refused = 0;

	for (size_t at = 0; at < good.u.s.len; at++) {
		for (unsigned byte = 0; byte < 256; byte++) {
			struct arena *a = arena_new(NULL, "test");
			uint8_t *p = arena_dup(a, good.u.s.p, good.u.s.len);
			struct val v = {.type = good.type};

			p[at] = (uint8_t)byte;
			if (ex_type(v.type)->row_dec(
				a, str_of(p, good.u.s.len), &v)) {
				CHECK(forms_text(a, v).len && !ex_cmp(v, v));
			} else {
				refused++;
			}
			arena_free(a);
		}
	}
	CHECK(refused > 200 * good.u.s.len);
	calc_fini();
}

static const char *
resolved(
    uint32_t x, uint32_t y, uint32_t actual_x, uint32_t actual_y, uint32_t ret)
{
	uint32_t declared[2] = {x, y}, actual[2] = {actual_x, actual_y};
	struct err *e =
	    ex_polymorphic_resolve(calc_arena(), declared, actual, 2, &ret);

	return e ? e->sqlstate : ex_type_format(calc_arena(), ret, -1);
}

static void
polymorphic_types_resolve_by_family(void)
{
	const uint32_t A = EX_ANYARRAY, E = EX_ANYELEMENT, U = EX_UNKNOWN;
	const uint32_t CA = EX_ANYCOMPATIBLEARRAY, C = EX_ANYCOMPATIBLE;
	const uint32_t int4range = 3904;

	ex_user_types_use(&forms_types);
	CHECK_STR(resolved(A, E, EX_INT4_ARRAY, U, E), "integer");
	CHECK_STR(resolved(A, E, U, FORMS_PAIR, A), "pair[]");
	CHECK_STR(resolved(A, E, EX_INT4_ARRAY, EX_INT8, E), "42804");
	CHECK_STR(resolved(A, E, U, U, E), "42804");
	CHECK_STR(resolved(E, E, EX_INT4_ARRAY, U, A), "42704");
	CHECK_STR(resolved(CA, C, EX_INT4_ARRAY, EX_NUMERIC, CA), "numeric[]");
	CHECK_STR(resolved(CA, C, U, U, CA), "text[]");
	CHECK_STR(resolved(E, C, EX_BOOL, EX_INT2, CA), "smallint[]");
	CHECK_STR(resolved(EX_ANYNONARRAY, E, EX_INT4_ARRAY, U, E), "42804");
	CHECK_STR(resolved(EX_ANYENUM, E, EX_INT4, U, E), "42804");
	CHECK_STR(resolved(EX_ANYRANGE, E, int4range, U, EX_ANYMULTIRANGE),
	    "int4multirange");
	CHECK_STR(resolved(EX_ANYRANGE, E, U, EX_INT4, E), "42804");
	CHECK_STR(resolved(EX_ANYCOMPATIBLERANGE, C, int4range, EX_INT2, C),
	    "integer");
	CHECK_STR(
	    resolved(EX_ANYCOMPATIBLERANGE, C, int4range, EX_INT8, C), "42804");
	calc_fini();
}

static struct expr *
node(enum ex_node kind, struct expr *x, struct expr *y, struct expr *z)
{
	struct expr *args[3] = {x, y, z};

	return ex_op(calc_arena(), kind, EX_BOOL,
	    arena_dup(calc_arena(), args, sizeof args), z ? 3 : 2);
}

/* column 0 = ANY (array) */
static struct expr *
any_of(struct val array)
{
	struct arena *a = calc_arena();
	struct expr **pair = NEW_N(a, struct expr *, 2);

	pair[0] = ex_bound(a, 0, EX_INT4, -1);
	pair[1] = ex_bound(a, 1, EX_INT4, -1);
	return node(EX_ANY_OF, ex_column(a, 0, EX_INT4, -1), ex_const(a, array),
	    ex_call(a, ex_func(65), pair, 2));
}

static void
any_travels_and_folds_into_a_sorted_list(void)
{
	struct arena *a = calc_arena();
	struct expr *e =
	    any_of(parse(EX_INT4_ARRAY, "{9,3,7,1,5,11,15,13,17,NULL}"));
	struct val x, v, w;
	struct ex_ctx ctx = {.arena = a, .row = &x, .n_row = 1};
	struct expr *in = ex_fold(&ctx, e);
	struct buf b;

	buf_init(&b, a);
	MUST(ex_can_travel(e) && in->node == EX_IN && in->site);
	ex_encode(&b, e);
	MUST(!ex_decode(a, buf_view(&b), &e));
	for (int i = 0; i < 19; i++) {
		x = val_int(EX_INT4, i);
		MUST(!ex_eval(&ctx, e, &v) && !ex_eval(&ctx, in, &w));
		CHECK(v.null == !(i % 2) && w.null == v.null);
		CHECK(v.null || (v.u.b && w.u.b));
	}
	b.len = 0;
	ex_encode(&b, any_of(parse(EX_INT4_ARRAY, "{}")));
	CHECK_STR(hex(buf_view(&b)), "011a100003"
				     "02170000"
				     "01ef07000004"
				     "01011700"
				     "0410004102"
				     "19170000"
				     "19170001");
	calc_fini();
}

static void
a_bound_value_outside_its_scope_is_an_error(void)
{
	struct ex_ctx ctx = {.arena = calc_arena()};
	struct expr *yes = ex_const(ctx.arena, val_bool(true));
	struct val v;

	CHECK(!ex_eval(&ctx,
		  node(EX_LET, yes, ex_bound(ctx.arena, 0, EX_BOOL, -1), NULL),
		  &v) &&
	      v.u.b);
	CHECK(ex_eval(&ctx,
		  node(EX_LET, yes, ex_bound(ctx.arena, 1, EX_BOOL, -1), NULL),
		  &v) != NULL);
	CHECK(ex_eval(&ctx,
		  node(EX_LET, ex_bound(ctx.arena, 0, EX_BOOL, -1), yes, NULL),
		  &v) != NULL);
	calc_fini();
}

/* ---- any call that a node would accept ---- */

static uint64_t
pick(uint64_t *state, uint64_t n)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (*state >> 33) % n;
}

static bool
takes_containers(const struct ex_func *f)
{
	bool found = f->ret == EX_ANY;

	for (uint32_t i = 0; i < f->n_args; i++)
		found |= ex_type_is_polymorphic(f->args[i]) ||
			 ex_type_elem(f->args[i]) || f->args[i] == EX_RECORD;
	return found && f->volatility == EX_IMMUTABLE && !f->set;
}

/* Returns whether the random call was well-typed. */
static bool
call_at_random(const struct ex_func *f, const struct val *pool, size_t n_pool,
    uint64_t *state)
{
	struct ex_ctx ctx = {
	    .arena = arena_new(NULL, "call"), .env = &ex_env_default};
	uint32_t n =
	    f->n_args + (f->variadic ? (uint32_t)pick(state, 4) - 1 : 0);
	struct expr *args[EX_ARGS_MAX + 3], *e;
	struct val v;
	bool typed;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t want = ex_func_arg(f, i);

		v = pool[pick(state, n_pool)];
		for (int k = 0;
		     k < 50 && ex_type(want)->category != 'P' && v.type != want;
		     k++)
			v = pool[pick(state, n_pool)];
		args[i] =
		    ex_const(ctx.arena, pick(state, 8) ? v : val_null(v.type));
	}
	e = ex_call(ctx.arena, f, args, n);
	for (size_t k = pick(state, n_pool), end = k + n_pool;
	     k < end && (e->type == EX_ANY || ex_check_node(e)); k++)
		e->type = pool[k % n_pool].type;
	typed = !ex_check_node(e);
	if (typed && !ex_eval(&ctx, e, &v) && !v.null &&
	    val_has_bytes(v.type)) {
		struct val back = {.type = v.type};

		CHECK(ex_type(v.type)->row_dec(ctx.arena, v.u.s, &back) &&
		      back.type == v.type);
	}
	arena_free(ctx.arena);
	return typed;
}

static void
well_typed_calls_give_well_formed_values(void)
{
	const struct val pool[] = {parse(EX_INT4_ARRAY, "{}"),
	    parse(EX_INT4_ARRAY, "{2,NULL}"),
	    parse(EX_INT4_ARRAY, "{{1,2},{3,4}}"),
	    parse(EX_INT4_ARRAY, "[2147483646:2147483646]={-1}"),
	    parse(EX_INT4_ARRAY, "[-2147483648:-2147483648]={2}"),
	    parse(EX_TEXT_ARRAY, "{a,NULL}"), parse(PAIRS, "{\"(1,a)\"}"),
	    parse(FORMS_PAIR, "(1,)"), parse(EX_TEXT, "a"),
	    parse(EX_JSONB, "[1]"), val_bool(true), val_int(EX_INT4, 1),
	    val_int(EX_INT4, INT32_MIN), val_int(EX_INT8, 2),
	    val_int(EX_INT8, 1), val_int(EX_INT8, INT64_MAX),
	    val_int(EX_INT8, EX_NO_BOUND), val_int(EX_INT8, INT32_MAX)};
	uint64_t state = cu_seed();
	const struct ex_func *f;
	unsigned typed = 0;

	for (size_t i = 0; (f = ex_func_at(i)) != NULL; i++)
		for (int k = 0; k < 400 && takes_containers(f); k++)
			typed += call_at_random(f, pool, COUNT(pool), &state);
	CHECK(typed > 2000);
	calc_fini();
}

static const char *
converted(struct err *(*fn)(struct arena *, struct str, struct val *),
    struct str layouts, const struct val *fields, uint32_t n)
{
	struct arena *a = calc_arena();
	struct val v;

	MUST(!ex_record_make(a, FORMS_PAIR, NULL, fields, n, &v));
	MUST(!fn(a, layouts, &v));
	return arena_cstr(a, forms_text(a, v));
}

/* The type loses field 1, has lost field 3 before, and gains field 4. */
static void
a_dropped_field_keeps_its_slot(void)
{
	const struct cl_column before[] = {
	    {1, .type = EX_INT4}, {2, .type = EX_INT4}};
	const struct cl_column after[] = {
	    {2, .type = EX_INT4}, {4, .type = EX_INT4}};
	const struct val v[] = {val_int(EX_INT4, 1), val_int(EX_INT4, 2),
	    val_null(EX_TEXT), val_int(EX_INT4, 4), val_int(EX_INT4, 5)};
	const struct str layouts = ex_layouts_change(calc_arena(), STR_NONE,
	    FORMS_PAIR, &(struct cl_table){.columns = before, .n_columns = 2},
	    &(struct cl_table){.columns = after, .n_columns = 2}, NULL, 0);

	CHECK(!strcmp(hex(layouts), "87808080020204011701021700031901041700"));
	CHECK(!strcmp(converted(ex_records_load, layouts, v, 2), "(2,)"));
	CHECK(!strcmp(converted(ex_records_load, layouts, v, 5), "(2,4,5)"));
	CHECK(!strcmp(converted(ex_records_store, layouts, v, 2), "(,1,,2)"));
	CHECK(!strcmp(converted(ex_records_store, layouts, v, 1), "(,1)"));
	CHECK(ex_layouts_drop(STR_NONE, layouts));
	CHECK(!ex_layouts_drop(layouts, layouts));
	for (size_t n = 0; n < layouts.len; n++)
		CHECK(!strcmp(
		    converted(ex_records_load, str_of(layouts.p, n), v, 2),
		    "(1,2)"));
	calc_fini();
}

#define CASE(fn)                                                               \
	{                                                                      \
#fn, fn                                                        \
	}
CU_MAIN("array", CASE(stored_forms_have_their_vectors),
    CASE(a_dropped_field_keeps_its_slot), CASE(binary_forms_are_postgresqls),
    CASE(bad_binary_forms_get_postgresqls_errors),
    CASE(keys_sort_as_values_do_and_all_forms_agree),
    CASE(storage_needs_no_catalog),
    CASE(every_type_with_an_array_can_be_an_element), CASE(nesting_is_limited),
    CASE(a_changed_byte_is_refused_or_harmless),
    CASE(polymorphic_types_resolve_by_family),
    CASE(any_travels_and_folds_into_a_sorted_list),
    CASE(a_bound_value_outside_its_scope_is_an_error),
    CASE(well_typed_calls_give_well_formed_values))
