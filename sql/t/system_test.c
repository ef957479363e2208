/* The OIDs of objects that have no id of their own. Clients may store them, so
 * the values are fixed. */
#include "regress/lib/cu.h"
#include "sql/bind/system.h"

static bool
maps_back(uint32_t owner, uint32_t number)
{
	uint32_t oid = sql_part_oid(owner, number), at = 0, o, n;

	while (sql_part_each(oid, &at, &o, &n))
		if (o == owner && n == number)
			return oid >= CL_ID_FIRST && oid <= INT32_MAX;
	return false;
}

static void
parts_map_back_to_their_owners(void)
{
	uint32_t at = 0, owner, number;

	for (owner = CL_ID_FIRST; owner < CL_ID_TEMP_END; owner += 99991) {
		CHECK(maps_back(owner, 1));
		CHECK(maps_back(owner, CL_COLUMNS_MAX));
	}
	CHECK(maps_back(CL_ID_TEMP_END - 1, CL_COLUMNS_MAX));
	CHECK(!sql_part_each(CL_ID_FIRST, &at, &owner, &number));
	CHECK(sql_part_oid(CL_ID_FIRST, 1) == 301989889);
}

static void
keys_map_back_to_their_tables(void)
{
	CHECK(sql_pkey_oid(CL_ID_FIRST) == 134234112);
	CHECK(sql_pkey_table(sql_pkey_oid(CL_ID_TEMP + 1)) == CL_ID_TEMP + 1);
	CHECK(!sql_pkey_table(CL_ID_TEMP + 1));
	CHECK(!sql_pkey_table(sql_part_oid(CL_ID_FIRST, 1)));
}

static void
an_added_label_leaves_the_others_their_oids(void)
{
	const struct cl_label two[] = {{.number = 0}, {.number = 0}};
	const struct cl_label three[] = {two[0], {.number = 3}, two[1]};
	struct cl_type before = {.id = 20000, .n_labels = 2, .labels = two};
	struct cl_type after = {.id = 20000, .n_labels = 3, .labels = three};

	CHECK(sql_label_oid(&before, 0) == sql_label_oid(&after, 0));
	CHECK(sql_label_oid(&before, 1) == sql_label_oid(&after, 2));
	CHECK(sql_label_oid(&after, 1) > sql_label_oid(&after, 2));
}

static void
many_checks_take_no_oid_of_the_next_table(void)
{
	static struct cl_check checks[5000];
	const uint32_t n = sizeof checks / sizeof *checks;
	const struct cl_object t = {CL_TABLE, 20000,
	    .u.table = {.id = 20000, .n_checks = n, .checks = checks}};

	for (uint32_t i = 0; i < n; i++)
		checks[i].number = i + 1;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t at = 0, owner, number;

		MUST(sql_part_each(sql_check_oid(&t, i), &at, &owner, &number));
		CHECK(owner == t.id && number == i + 1);
	}
}

CU_MAIN("system",
    {"many_checks_take_no_oid_of_the_next_table",
	many_checks_take_no_oid_of_the_next_table},
    {"parts_map_back_to_their_owners", parts_map_back_to_their_owners},
    {"keys_map_back_to_their_tables", keys_map_back_to_their_tables},
    {"an_added_label_leaves_the_others_their_oids",
	an_added_label_leaves_the_others_their_oids})
