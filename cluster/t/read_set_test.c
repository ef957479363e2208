#include "cluster/read_set.h"

#include "cluster/t/vec.h"

#define HEADER "000000000000 01 "
#define ROW    "01 ac02 03 0010 0010 01 61 "
#define VALUES "02 05 01 0000 ffff 02 6263 06 0807060504030201 "
#define RANGE  "03 05 01 0000 7fff 00 09 01 7a"

static bool
decodes(struct arena *a, struct str bytes)
{
	struct cl_read_item *reads;
	uint32_t n;

	return cl_read_set_decode(a, bytes, &reads, &n);
}

static void
the_format_is_fixed(void)
{
	const struct cl_read_item items[] = {
	    {CL_READ_ROW, 300, 3, {16, 16}, .start = STR("a")},
	    {CL_READ_VALUES, 5, 1, {0, 0xffff}, .start = STR("bc"),
		.columns = 6, .digest = 0x0102030405060708},
	    {CL_READ_RANGE, 5, 1, {0, 0x7fff}, .end = STR("z"), .index = 9}};
	struct arena *a = vec_arena();
	struct cl_read_item *back;
	struct buf b, again;
	uint32_t n;

	buf_init(&b, a);
	buf_init(&again, a);
	for (size_t i = 0; i < 3; i++)
		cl_read_set_add(&b, &items[i]);
	GOLDEN(&b, HEADER ROW VALUES RANGE);
	CHECK(cl_read_set_decode(a, buf_view(&b), &back, &n) && n == 3);
	for (size_t i = 0; i < n; i++)
		cl_read_set_add(&again, &back[i]);
	GOLDEN(&again, HEADER ROW VALUES RANGE);
}

static void
malformed_sets_are_refused(void)
{
	struct arena *a = vec_arena();
	struct str one = vec_unhex(HEADER VALUES);

	for (size_t len = 0; len < one.len; len++)
		CHECK(!decodes(a, str_of(one.p, len)));
	CHECK(!decodes(a, vec_unhex("000000000000 02 " ROW)));
	CHECK(!decodes(a, vec_unhex(HEADER "04 05 01 0000 0000 00")));
	CHECK(!decodes(a, vec_unhex(HEADER "01 05 01 0002 0001 00")));
	CHECK(!decodes(a, vec_unhex(HEADER "01 8080808010 01 0000 0000 00")));
}

static void
the_number_of_reads_is_limited(void)
{
	const struct cl_read_item row = {.kind = CL_READ_ROW, .table = 1};
	struct arena *a = vec_arena();
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < CL_READS_MAX; i++)
		cl_read_set_add(&b, &row);
	CHECK(decodes(a, buf_view(&b)));
	cl_read_set_add(&b, &row);
	CHECK(!decodes(a, buf_view(&b)));
}

CU_MAIN("read_set", {"the_format_is_fixed", the_format_is_fixed},
    {"malformed_sets_are_refused", malformed_sets_are_refused},
    {"the_number_of_reads_is_limited", the_number_of_reads_is_limited})
