/* The former values of retentions. */
#include "cluster/retention.h"

#include "regress/lib/cu.h"

#define ARCHIVE "archive_retention"
#define HISTORY "storage.history_retention"
#define GOLDEN  STR(":archive_retention:=100\0:archive_retention:50=200\0")

static void
the_list_keeps_its_format(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str list =
	    cl_retention_keep(a, STR(""), ARCHIVE, CL_RETENTION_LOCAL, 100);

	CHECK(str_eq(cl_retention_keep(a, list, ARCHIVE, 50, 200), GOLDEN));
	CHECK(str_eq(cl_retention_trim(a, GOLDEN, 99, 1000), GOLDEN));
	CHECK(str_eq(cl_retention_trim(a, GOLDEN, 100, 5),
	    STR(":archive_retention:50=105\0")));
	CHECK(!cl_retention_trim(a, GOLDEN, 0, 0).len);
	arena_free(a);
}

static void
each_value_counts_until_its_end(void)
{
	CHECK(cl_retention_longest(GOLDEN, ARCHIVE, 7, 80, 99) == 80);
	CHECK(cl_retention_longest(GOLDEN, ARCHIVE, 7, 80, 100) == 50);
	CHECK(cl_retention_longest(GOLDEN, ARCHIVE, 7, 80, 200) == 7);
	CHECK(cl_retention_longest(GOLDEN, ARCHIVE, 90, 80, 0) == 90);
	CHECK(cl_retention_longest(GOLDEN, HISTORY, 7, 80, 0) == 7);
}

static void
zero_is_the_longest_only_for_files(void)
{
	CHECK(cl_retention_longest(GOLDEN, ARCHIVE, 7, 0, 0) == 0);
	CHECK(cl_retention_longest(GOLDEN, ARCHIVE, 0, 80, 0) == 0);
	CHECK(cl_retention_longest(
		  STR(":" HISTORY ":=9\0"), HISTORY, 0, 5, 0) == 5);
}

static void
gateways_that_disagree_settle_on_the_shorter_value(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str list = cl_retention_use(a, STR(""), ARCHIVE, 50, true);

	CHECK(cl_retention_longest(list, ARCHIVE, 7, 7, 1000) == 50);
	list = cl_retention_use(a, list, ARCHIVE, 7, false);
	list = cl_retention_trim(a, list, 100, 5);
	CHECK(str_eq(list,
	    STR(":archive_retention:50=105\0:archive_retention:7=open\0")));
	CHECK(str_eq(list, cl_retention_use(a, list, ARCHIVE, 50, false)));
	CHECK(cl_retention_longest(list, ARCHIVE, 7, 7, 105) == 7);
	CHECK(str_eq(cl_retention_use(a, list, ARCHIVE, 50, true),
	    STR(":archive_retention:50=open\0")));
	arena_free(a);
}

CU_MAIN("retention",
    {"gateways_that_disagree_settle_on_the_shorter_value",
	gateways_that_disagree_settle_on_the_shorter_value},
    {"the_list_keeps_its_format", the_list_keeps_its_format},
    {"each_value_counts_until_its_end", each_value_counts_until_its_end},
    {"zero_is_the_longest_only_for_files", zero_is_the_longest_only_for_files})
