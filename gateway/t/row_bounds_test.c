/* The primary keys whose owners a scan of an ordered table has to ask. */
#include "expr/key_prefix.h"
#include "gateway/kv/scan_int.h"
#include "regress/lib/cu.h"

static bool
raw_scan_asks(const char *start, const char *end, const char *pk)
{
	const struct sql_scan_req what = {.with_chunks = true};
	struct cl_key_range rows =
	    gw_scan_row_bounds(&(struct sql_scan){.what = &what},
		(struct cl_key_range){str_c(start), str_c(end)});

	return cl_ranges_have(&rows, 1, str_c(pk));
}

static void
a_raw_scan_returns_to_passed_rows_for_their_chunks(void)
{
	CHECK(raw_scan_asks("m", "", "k"));
	CHECK(!raw_scan_asks("m", "p", "k"));
	CHECK(raw_scan_asks("\xffm", "\xffp", "n"));
	CHECK(!raw_scan_asks("\xffm", "", "k"));
}

static struct str
key(struct arena *a, int first, const int *second)
{
	struct buf b = {.arena = a};

	cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, first);
	if (second)
		cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, *second);
	return buf_view(&b);
}

static void
an_index_bounds_the_columns_that_it_shares(void)
{
	struct cl_column columns[] = {
	    {.id = 1, .type = EX_INT4}, {.id = 2, .type = EX_INT4}};
	struct cl_index_column indexed[] = {
	    {.column = 1, .type = EX_INT4}, {.column = 3, .type = EX_INT4}};
	const struct cl_table t = {.columns = columns,
	    .n_columns = 2,
	    .pkey = (uint32_t[]){1, 2},
	    .n_pkey = 2};
	const struct cl_index x = {.columns = indexed, .n_columns = 2};
	struct arena *a = arena_new(NULL, "test");

	for (int i = 0; i < 2400; i++) {
		int low = i / 4 - 300, high = low + i % 2;
		struct cl_key_range entries = {key(a, low, &i),
		    cl_key_after_prefix(a, key(a, high, i & 2 ? &i : NULL))};
		struct cl_key_range rows =
		    ex_index_row_bounds(a, &t, &x, entries);

		MUST(cl_ranges_have(&rows, 1, key(a, low, &(int){-1})));
		MUST(cl_ranges_have(&rows, 1, key(a, high, &(int){9999})));
		MUST(!cl_ranges_have(&rows, 1, key(a, low - 1, &i)));
		MUST(low < high ||
		     !cl_ranges_have(&rows, 1, key(a, high + 1, &i)));
		indexed->desc = true;
		rows = ex_index_row_bounds(a, &t, &x, entries);
		MUST(!rows.start.len && !rows.end.len);
		indexed->desc = false;
	}
	arena_free(a);
}

CU_MAIN("row_bounds",
    {"a_raw_scan_returns_to_passed_rows_for_their_chunks",
	a_raw_scan_returns_to_passed_rows_for_their_chunks},
    {"an_index_bounds_the_columns_that_it_shares",
	an_index_bounds_the_columns_that_it_shares})
