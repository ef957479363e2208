/* The stored form of gist terms, and the search for a box among them. */
#include "expr/inverted/box.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/request.h"
#include "expr/range/range.h"
#include "regress/lib/cu.h"

static struct val
value(struct arena *a, uint32_t type, const char *text)
{
	struct val v = {.type = type};

	CHECK(!ex_type(type)->in(a, &ex_env_default, str_c(text), -1, &v));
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

static void
coordinates_keep_their_values(void)
{
	static const struct {
		uint32_t type;
		const char *text;
		uint64_t coordinate;
	} golden[] = {{EX_INT4, "-1", 0x7fffffffffffffff},
	    {EX_DATE, "2000-01-03", 0x8000000000000002},
	    {EX_FLOAT8, "-0", 0x8000000000000000},
	    {EX_FLOAT8, "1", 0xbff0000000000000},
	    {EX_NUMERIC, "1.50", 0x8000000000000000 + 4510500000000000000},
	    {EX_NUMERIC, "-1e600", 0}, {EX_NUMERIC, "NaN", UINT64_MAX},
	    {EX_INTERVAL, "-1 microsecond", 0x7fffffffffffffff},
	    {EX_TEXT, "abcdefghij", 0x6162636465666768}};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof golden / sizeof *golden; i++)
		CHECK(ex_gist_coordinate(
			  a, value(a, golden[i].type, golden[i].text)) ==
		      golden[i].coordinate);
	arena_free(a);
}

static void
terms_and_boxes_keep_their_format(void)
{
	struct arena *a = arena_new(NULL, "test");
	const struct cl_index_column columns[] = {
	    {.type = EX_INT4}, {.type = EX_INT4RANGE}};
	const struct cl_index x = {
	    .method = STR("gist"), .columns = columns, .n_columns = 2};
	struct val row[] = {
	    val_int(EX_INT4, 7), value(a, EX_INT4RANGE, "[1,6)")};
	struct ex_terms t = ex_gist_terms(a, &x, row, 1);
	struct ex_term_request r = {EX_TERM_CANDIDATES,
	    .query = ex_gist_query(a, &x, 1, "&&", row[1], false)};
	struct buf b;

	MUST(t.n == 2);
	CHECK_STR(hex(a, t.list[0].bytes),
	    "64b467410280000000000000018000000000000006");
	CHECK_STR(hex(a, t.list[1].bytes),
	    "ffffffff0280000000000000018000000000000006");
	buf_init(&b, a);
	ex_term_request_encode(&b, &r);
	CHECK_STR(hex(a, buf_view(&b)), "010100060124ffffffff"
					"00000000000000008000000000000006"
					"8000000000000001ffffffffffffffff");
	CHECK(!ex_term_request_decode(a, buf_view(&b), &r));
	CHECK(ex_term_request_decode(a, STR("\1\1\0\6\1\2ab"), &r) != NULL);
	arena_free(a);
}

static bool
precedes(struct ex_box_point x, struct ex_box_point y)
{
	return x.scale != y.scale   ? x.scale < y.scale
	       : x.lower != y.lower ? x.lower < y.lower
				    : x.upper < y.upper;
}

/* Whether advancing from `from` makes progress and passes no match. */
static bool
advances_safely(const struct ex_box *box, struct ex_box_point from,
    const struct ex_extent *all, size_t n)
{
	struct ex_box_point to = from;
	bool more = ex_box_advance(box, &to);

	for (size_t i = 0; i < n; i++) {
		struct ex_box_point p = ex_box_point_of(all[i]);

		if (ex_box_has(box, p) && !precedes(p, from) &&
		    (!more || precedes(p, to)))
			return false;
	}
	return !more || ex_box_has(box, from) || precedes(from, to);
}

static void
a_search_passes_no_match(void)
{
	static const uint64_t at[] = {
	    0, 1, 4, 5, 20, UINT64_MAX - 3, UINT64_MAX};
	struct ex_extent all[28];
	bool safe = true;
	size_t n = 0;

	for (size_t i = 0; i < sizeof at / sizeof *at; i++)
		for (size_t k = 0; k <= i; k++)
			all[n++] = (struct ex_extent){at[k], at[i]};
	for (size_t i = 0; i < n * n * n; i++)
		safe &= advances_safely(
		    &(struct ex_box){0, all[i % n], all[i / n % n]},
		    ex_box_point_of(all[i / n / n]), all, n);
	CHECK(safe);
}

CU_MAIN("gist",
    {"coordinates_keep_their_values", coordinates_keep_their_values},
    {"terms_and_boxes_keep_their_format", terms_and_boxes_keep_their_format},
    {"a_search_passes_no_match", a_search_passes_no_match})
