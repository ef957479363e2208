/* OIDs, column numbers and option lists. */
#include "cluster/oid.h"

#include "cluster/options.h"
#include "cluster/t/vec.h"

static void
a_relation_is_found_by_its_oid_and_not_by_a_later_id(void)
{
	const struct cl_object moved = {.kind = CL_TABLE,
	    .id = 20010,
	    .u.table = {.name = STR("t"), .next_column = 1, .oid = 20000}};
	const struct cl_object copy = {.kind = CL_TABLE,
	    .id = 20005,
	    .u.table = moved.u.table,
	    .unnamed = true};
	const struct cl_object *all[] = {&moved, &copy};
	struct cl_catalog *empty = cl_catalog_new();
	struct cl_catalog *c = cl_catalog_apply(empty, 1, all, 2);
	const struct cl_object *found = cl_relation_by_oid(c, 20000);

	CHECK(found && found->id == moved.id);
	CHECK(cl_find_relation(c, 0, STR("t")) == found);
	CHECK(!cl_relation_by_oid(c, moved.id));
	CHECK(!cl_relation_by_oid(c, copy.id));
	cl_catalog_unref(c);
	cl_catalog_unref(empty);
}

static void
hidden_columns_take_no_number_and_dropped_ones_keep_theirs(void)
{
	static const struct cl_column columns[] = {
	    {.id = 1, .flags = CL_COL_HIDDEN},
	    {.id = 3, .flags = CL_COL_DROPPED}, {.id = 4},
	    {.id = 5, .flags = CL_COL_HIDDEN}, {.id = 9}};
	static const uint32_t numbers[] = {0, 1, 2, 0, 3};
	const struct cl_table t = {.columns = columns, .n_columns = 5};

	for (uint32_t i = 0; i < t.n_columns; i++) {
		CHECK(cl_column_attnum(&t, &columns[i]) == numbers[i]);
		CHECK(cl_column_by_attnum(&t, numbers[i]) ==
		      (numbers[i] ? &columns[i] : NULL));
	}
	CHECK(!cl_column_by_attnum(&t, 4));
}

static void
an_option_replaces_the_one_of_its_name(void)
{
	struct arena *a = vec_arena();
	struct str list =
	    cl_options_set(a, STR("a=1\0b=\0"), STR("a"), STR("x=y"));
	struct str name, value;

	CHECK(str_eq(list, STR("b=\0a=x=y\0")));
	list = cl_options_reset(a, list, STR("b"));
	MUST(cl_options_next(&list, &name, &value));
	CHECK(str_eq(name, STR("a")) && str_eq(value, STR("x=y")));
	CHECK(!cl_options_next(&list, &name, &value));
}

CU_MAIN("oid",
    {"a_relation_is_found_by_its_oid_and_not_by_a_later_id",
	a_relation_is_found_by_its_oid_and_not_by_a_later_id},
    {"hidden_columns_take_no_number_and_dropped_ones_keep_theirs",
	hidden_columns_take_no_number_and_dropped_ones_keep_theirs},
    {"an_option_replaces_the_one_of_its_name",
	an_option_replaces_the_one_of_its_name})
