/* The stored terms of shapes and networks, and the search for regions. */
#include "cluster/catalog.h"
#include "cluster/t/vec.h"
#include "expr/extension/postgis/windows.h"
#include "expr/geometry/shape.h"
#include "expr/inverted/classes.h"
#include "expr/inverted/proximity.h"
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"
#include "regress/lib/cu.h"

#define SIDE 7u /* of a grid around the origin */

static void
terms_keep_their_format(void)
{
	static const struct {
		uint32_t type;
		const char *text, *term;
	} golden[] = {{EX_POINT, "1,2", "00c0000000000000000006000000000000"},
	    {EX_BOX, "0,0,1,2",
		"0dc0000000000000000000000000000000"
		"80000000010000008000000002000000"},
	    {EX_CIDR, "10.1.2.0/24",
		"0000000404000000000a010200000000000a0102ff"},
	    {EX_INET, "1::2", "000000070000010000000000000001000000000000"}};
	struct arena *a = vec_arena();

	for (size_t i = 0; i < sizeof golden / sizeof *golden; i++) {
		struct cl_index_column c = {.type = golden[i].type};
		struct cl_index x = {.columns = &c, .all_classes = true};
		struct ex_term_set set = ex_term_set_new(a);
		struct val v;

		MUST(!ex_in(
		    a, &ex_env_default, c.type, -1, str_c(golden[i].text), &v));
		ex_built_in_class(&x, 0)->terms(&set, v);
		CHECK(str_eq(set.list[0].bytes, vec_unhex(golden[i].term)));
		x.all_classes = false;
		CHECK(!ex_built_in_class(&x, 0));
	}
	CHECK(ex_window_coordinate(0x1p38) == 0xc000000000000000);
	CHECK(ex_window_coordinate(-HUGE_VAL) == 0x0260000000000000);
}

static void
terms_of_postgis_keep_their_format(void)
{
	static const struct {
		uint32_t type;
		const char *text, *term;
	} golden[] = {
	    {EX_GEOMETRY, "POINT(1 2)", "00c0000000000000000006000000000000"},
	    {EX_GEOMETRY, "LINESTRING(0 0,1 2)",
		"0dc0000000000000000000000000000000"
		"80000000010000008000000002000000"},
	    {EX_GEOMETRY, "POLYGON EMPTY",
		"00000c3c00000000000000000000000000"},
	    {EX_GEOGRAPHY, "POINT(1 2)", "00c0000000000000000006000000000000"}};
	struct arena *a = vec_arena();
	struct val v;

	for (size_t i = 0; i < sizeof golden / sizeof *golden; i++) {
		struct ex_term_set set = ex_term_set_new(a);

		MUST(!ex_in(a, &ex_env_default, golden[i].type, -1,
		    str_c(golden[i].text), &v));
		ex_geo_terms(&set, v);
		CHECK(set.n == 1 &&
		      str_eq(set.list[0].bytes, vec_unhex(golden[i].term)));
	}
	MUST(!ex_in(a, &ex_env_default, EX_GEOGRAPHY, -1,
	    STR("LINESTRING(179 0,-179 0)"), &v));
	CHECK(ex_geo_rectangles(v).n == 2);
}

static void
searches_keep_their_format(void)
{
	struct arena *a = vec_arena();
	struct ex_rect r = {{1, 2}, {1, 4}};
	struct ex_proximity p = {{EX_ON_SPHERE, 8}, .column = 1, .rank = 3,
	    .origins = &r, .n_origins = 1};
	struct ex_term_query window = ex_term_window_in_classes(a, 1, r, 5, 6);
	struct str term;

	CHECK(str_eq(window.term, vec_unhex("80000000010000008000000001000000"
					    "80000000020000008000000004000000"
					    "0506")));
	MUST(ex_proximity_confine(&p, &window));
	term = ex_proximity_query(a, &p).term;
	CHECK(str_eq(term, vec_unhex("0102402000000000000001000301"
				     "80000000010000008000000001000000"
				     "80000000020000008000000004000000"
				     "3ff00000000000004000000000000000"
				     "3ff00000000000004010000000000000")));
	MUST(ex_proximity_decode(a, term));
	CHECK(str_eq(
	    ex_proximity_query(a, ex_proximity_decode(a, term)).term, term));
	while (term.len--)
		CHECK(!ex_proximity_decode(a, term));
}

static struct ex_window
square(uint32_t i, uint64_t size)
{
	uint64_t first = ex_window_coordinate(0) - SIDE / 2;
	uint64_t x = first + i % SIDE, y = first + i / SIDE % SIDE;

	return (struct ex_window){{{x, x + size}, {y, y + size}}};
}

/* Whether a seek from terms[at] passes no match. From a point it must also
 * reach one, or leave the class. */
static bool
seeks_well(const struct ex_window *w, const struct ex_terms *all, uint32_t at,
    struct buf *to)
{
	bool more;

	to->len = 0;
	more = ex_window_next(w, all->list[at].bytes, to);
	while (at < all->n && !ex_window_has(w, all->list[at].bytes))
		at++;
	return more && (to->p[0] || ex_window_has(w, buf_view(to))) &&
	       (at == all->n ||
		   str_cmp(buf_view(to), all->list[at].bytes) <= 0);
}

static void
a_window_search_passes_no_match(void)
{
	struct arena *a = vec_arena();
	struct ex_term_set set = ex_term_set_new(a);
	struct ex_terms all;
	bool safe = true;

	for (uint32_t i = 0; i < 5 * SIDE * SIDE; i++) {
		struct ex_window r = square(i, i / (SIDE * SIDE));

		ex_window_put_term(&set.term, &r);
		ex_term_set_add(&set);
	}
	all = ex_term_set_distinct(&set);
	for (uint32_t i = 0; i < 3 * SIDE * SIDE; i++) {
		struct ex_window w = square(i, i / (SIDE * SIDE));

		for (uint32_t at = 0; at < all.n; at++)
			safe &= seeks_well(&w, &all, at, &set.term);
	}
	CHECK(safe);
}

static void
requests_are_checked(void)
{
	static const char *const bad[] = {
	    "010100090000", "0101000900020261", "01010008000100", "0101000a"};
	struct arena *a = vec_arena();
	struct ex_term_request r;
	struct ex_region region;

	MUST(!ex_term_request_decode(a, vec_unhex("010100090003016263"), &r));
	CHECK(
	    str_eq(r.query.term, ex_term_range(a, 0, STR("b"), STR("c")).term));
	region = ex_region_of(&r.query);
	CHECK(ex_region_has(&region, STR("b")) &&
	      ex_region_has(&region, STR("cz")));
	CHECK(!ex_region_has(&region, STR("az")) &&
	      !ex_region_has(&region, STR("d")));
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK(ex_term_request_decode(a, vec_unhex(bad[i]), &r) != NULL);
}

static void
binary_shapes_are_checked(void)
{
	static const char *const bad[] = {"", "00000000", "ffffffff",
	    "0000000100", "00000000000000000000000000000000bff0000000000000"};
	static const uint32_t types[] = {
	    EX_POINT, EX_BOX, EX_POLYGON, EX_CIRCLE};
	struct arena *a = vec_arena();
	struct val v;

	for (size_t k = 0; k < sizeof types / sizeof *types; k++)
		for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
			CHECK(ex_recv(a, types[k], -1, vec_unhex(bad[i]), &v) !=
			      NULL);
	MUST(!ex_recv(a, EX_POLYGON, -1,
	    vec_unhex("000000013ff00000000000004000000000000000"), &v));
	CHECK(ex_point_same(ex_point_of(v), (struct ex_point){1, 2}));
}

CU_MAIN("region", {"terms_keep_their_format", terms_keep_their_format},
    {"terms_of_postgis_keep_their_format", terms_of_postgis_keep_their_format},
    {"searches_keep_their_format", searches_keep_their_format},
    {"a_window_search_passes_no_match", a_window_search_passes_no_match},
    {"requests_are_checked", requests_are_checked},
    {"binary_shapes_are_checked", binary_shapes_are_checked})
