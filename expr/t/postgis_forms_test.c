#include <math.h>
#include <stdlib.h>

#include "base/float_bits.h"
#include "expr/by_host.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/t/type_case.h"
#include "expr/typmod_word.h"
#include "regress/lib/cu.h"

#define ONE   "000000000000f03f"
#define TWO   "0000000000000040"
#define THREE "0000000000000840"
#define FOUR  "0000000000001040"

static struct val
parse(struct arena *a, uint32_t type, const char *text)
{
	struct val v;
	struct err *e = ex_in(a, &ex_env_default, type, -1, str_c(text), &v);

	ASSERT(!e);
	return v;
}

static const char *
hex(struct arena *a, struct str bytes)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < bytes.len; i++)
		buf_printf(&b, "%02x", (uint8_t)bytes.p[i]);
	return buf_cstr(&b);
}

static struct str
key_of(struct arena *a, struct val v)
{
	struct buf b;

	buf_init(&b, a);
	ex_key_put(&b, CL_TAG_NONE, (struct cl_key_order){0}, v);
	return buf_view(&b);
}

/* The bytes of a key, without the escapes that all keys have. */
static const char *
key_body(struct arena *a, struct val v)
{
	struct cur c = cur_of(key_of(a, v));
	bool ok = ex_key_get(&c, (struct cl_key_order){0}, a, EX_BYTEA, &v);

	ASSERT(ok);
	return hex(a, v.u.s);
}

static void
rows_keep_their_forms(void)
{
	static const struct {
		uint32_t type;
		const char *text, *row;
	} cases[] = {
	    {EX_GEOMETRY, "SRID=4326;POINT(1 2)",
		"0100e6100000"
		"0101000000" ONE TWO},
	    {EX_GEOGRAPHY, "POINTM(1 2 3)",
		"0102e6100000"
		"0101000000" ONE TWO THREE},
	    {EX_GEOMETRY, "MULTILINESTRING(EMPTY,(1 4,3 2))",
		"010400000000" ONE TWO THREE FOUR "0502000000"
		"0200000000"
		"0202000000" ONE FOUR THREE TWO},
	    {EX_GEOMETRY, "TIN Z EMPTY",
		"010900000000"
		"0f00000000"},
	    {EX_BOX2D, "BOX(1 2,3 4)", ONE TWO THREE FOUR},
	    {EX_BOX3D, "BOX3D(1 2 1,3 4 2)",
		ONE TWO THREE FOUR ONE TWO "00000000"},
	};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct val v = parse(a, cases[i].type, cases[i].text), back = v;
		const struct ex_type *t = ex_type(v.type);

		CHECK_STR(hex(a, v.u.s), cases[i].row);
		CHECK(t->row_dec(a, v.u.s, &back));
		for (size_t len = 0; len < v.u.s.len; len++)
			CHECK(!t->row_dec(a, str_of(v.u.s.p, len), &back));
	}
	arena_free(a);
}

static void
binary_forms_read_back(void)
{
	static const char *const texts[] = {"SRID=3;POINT M (1 2 3)",
	    "LINESTRING(1 2,3 4)", "BOX(1 2,3 4)", "BOX3D(1 2 3,4 5 6)"};
	struct arena *a = arena_new(NULL, "test");

	for (uint32_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		const uint32_t types[] = {
		    EX_GEOMETRY, EX_GEOGRAPHY, EX_BOX2D, EX_BOX3D};
		struct val v = parse(a, types[i], texts[i]), back;
		struct buf b;

		buf_init(&b, a);
		ex_send(&b, v);
		MUST(!ex_recv(a, v.type, -1, buf_view(&b), &back));
		CHECK(!back.null && str_eq(back.u.s, v.u.s));
		b.len--;
		CHECK(ex_recv(a, v.type, -1, buf_view(&b), &back) != NULL);
	}
	arena_free(a);
}

static void
keys_keep_their_forms(void)
{
	struct arena *a = arena_new(NULL, "test");

	CHECK_STR(key_body(a, parse(a, EX_GEOMETRY, "SRID=3;POINT ZM EMPTY")),
	    "00"
	    "00000003"
	    "03"
	    "0100000000");
	CHECK_STR(key_body(a, parse(a, EX_GEOMETRY, "POINT(1 2)")),
	    "011fffeaaaaaaaaaaa"
	    "00000000"
	    "00"
	    "0101000000" ONE TWO);
	CHECK_STR(key_body(a, parse(a, EX_GEOMETRY, "SRID=3857;POINT(100 4)")),
	    "010aaaa00000000050"
	    "00000f11"
	    "00"
	    "0101000000"
	    "0000000000005940" FOUR);
	CHECK_STR(key_body(a, parse(a, EX_GEOGRAPHY, "LINESTRING(1 2,3 4)")),
	    "010aaaa00110000000"
	    "000010e6"
	    "00"
	    "0202000000" ONE TWO THREE FOUR);
	arena_free(a);
}

static void
keys_sort_as_values(void)
{
	static const struct case_rank shapes[] = {{0, "POINT EMPTY"},
	    {1, "LINESTRING EMPTY"}, {2, "SRID=3;POINT EMPTY"},
	    {3, "POINT(0 0)"}, {4, "POINT(1 0)"}, {5, "POINT(1 1)"},
	    {5, "POINT(1.0 1e0)"}, {6, "LINESTRING(0 0,2 2)"},
	    {7, "LINESTRING(2 2,0 0)"}, {8, "POINT(0 1)"}, {9, "POINT(3 3)"},
	    {10, "POINT(-1 1)"}, {11, "POINT(-1 -1)"}, {12, "POINT(1 -1)"}};

	CHECK(case_order(EX_GEOMETRY, shapes, sizeof shapes / sizeof *shapes) ==
	      0);
}

/* Hosts may compute different boxes for one geography. */
static void
equality_ignores_the_box(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct val v = parse(a, EX_GEOGRAPHY, "LINESTRING(1 2,3 4)"), other;

	MUST(!ex_geo_encode_boxed(a, EX_GEOGRAPHY, ex_geo_decode(a, v),
	    &(struct geo_box){-9, -9, 90, 90}, &other));
	CHECK(!str_eq(v.u.s, other.u.s));
	CHECK(ex_type(EX_GEOGRAPHY)->cmp(v, other) == 0);
	CHECK(str_eq(key_of(a, v), key_of(a, other)));
	arena_free(a);
}

static void
casts_to_geography_depend_on_the_host(void)
{
	static const uint32_t casts[][2] = {{EX_TEXT, EX_GEOGRAPHY},
	    {EX_GEOMETRY + 1, EX_GEOGRAPHY + 1}, {EX_TEXT, EX_GEOMETRY}};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof casts / sizeof *casts; i++) {
		struct expr *e = ex_const(a, val_null(casts[i][0]));

		MUST(!ex_coerce(
		    a, &ex_env_default, e, casts[i][1], -1, EX_EXPLICIT, &e));
		CHECK(ex_is_by_host(e) == (casts[i][1] != EX_GEOMETRY));
	}
	arena_free(a);
}

static void
modifiers_keep_their_numbers(void)
{
	static const struct {
		uint32_t type;
		const char *word;
		int32_t srid, typmod;
		const char *name;
	} cases[] = {{EX_GEOMETRY, "geometry", 0, 0, "geometry"},
	    {EX_GEOMETRY, "point", -1, 4, "geometry(Point)"},
	    {EX_GEOMETRY, "multipolygonz", 3857, 987418,
		"geometry(MultiPolygonZ,3857)"},
	    {EX_GEOMETRY, "TINZM", 999999, 255999807, "geometry(TinZM,999999)"},
	    {EX_GEOGRAPHY, "PointM", 0, 1107461, "geography(PointM,4326)"}};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		int32_t mods[2] = {0, cases[i].srid}, typmod;

		MUST(ex_typmod_word_in(cases[i].word, &mods[0]));
		MUST(
		    !ex_typmod_in(a, ex_type(cases[i].type), mods, 2, &typmod));
		CHECK(typmod == cases[i].typmod);
		CHECK_STR(
		    ex_type_format(a, cases[i].type, typmod), cases[i].name);
	}
	arena_free(a);
}

/* A double between 2^-26 and 2^49, often a power of two or a short decimal. */
static double
random_double(void)
{
	uint64_t r = case_random();
	double d = ldexp(1 + ldexp((double)(case_random() >> 12), -52),
	    (int)(r / 4 % 75) - 26);

	return r % 4 == 0   ? ldexp(1, ilogb(d))
	       : r % 4 == 1 ? (double)(r / 4 % 100000000 + 1) / 1e6
			    : d;
}

static void
numbers_agree_with_the_c_library(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (int i = 0; i < 20000; i++) {
		double d = random_double(), back;
		struct buf ours, float8;
		struct str text;

		buf_init(&ours, a);
		buf_init(&float8, a);
		ex_geo_put_number(&ours, d, 40);
		ex_out(&float8, &ex_env_default, val_double(EX_FLOAT8, d));
		MUST(strtod(buf_cstr(&ours), NULL) == d);
		if (d >= 1e-4)
			CHECK_STR(buf_cstr(&ours), buf_cstr(&float8));
		text = str_c(arena_printf(a, "%.*f", i % 30, d));
		d = strtod(text.p, NULL);
		MUST(ex_geo_take_number(a, &text, &back) && !text.len);
		MUST(double_bits(back) == double_bits(d));
		arena_reset(a);
	}
	arena_free(a);
}

CU_MAIN("postgis_forms", {"rows_keep_their_forms", rows_keep_their_forms},
    {"binary_forms_read_back", binary_forms_read_back},
    {"keys_keep_their_forms", keys_keep_their_forms},
    {"keys_sort_as_values", keys_sort_as_values},
    {"equality_ignores_the_box", equality_ignores_the_box},
    {"casts_to_geography_depend_on_the_host",
	casts_to_geography_depend_on_the_host},
    {"modifiers_keep_their_numbers", modifiers_keep_their_numbers},
    {"numbers_agree_with_the_c_library", numbers_agree_with_the_c_library})
