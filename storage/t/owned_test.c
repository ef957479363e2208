/* A group's ownership: its transitions, stored values and key ranges. */
#include "regress/lib/cu.h"
#include "storage/state/passed.h"

enum { TABLE = CL_ID_FIRST };

#define B_TO_D "\0\100\0\0\1b\1d"

static struct st_entry
entry(enum st_entry_kind kind, uint32_t version, struct str ranges)
{
	return (struct st_entry){
	    .kind = kind, .version = version, .ranges = ranges};
}

static void
numbers_only_rise(void)
{
	static const enum st_entry_kind kinds[] = {
	    ST_ENTRY_SPLIT, ST_ENTRY_FREEZE, ST_ENTRY_ADOPT};
	static const uint32_t released_ids[] = {4, 7, 5};
	struct st_owned o = {0}, loaded = {0};

	for (uint32_t i = 0; i < 3; i++) {
		const struct st_entry e = entry(kinds[i], 9 - i, STR_NONE);
		struct st_schema v;
		uint32_t at = 0;

		CHECK(st_owned_allows(&o, &e));
		st_owned_take(&o, &e);
		CHECK(!st_owned_allows(&o, &e));
		MUST(st_owned_stores(&e, &at, &v));
		CHECK(v.table == released_ids[i]);
		CHECK(!st_owned_load(
		    &loaded, (struct st_gid){CL_PLACEMENT_CATALOG, 0, 1}, v));
		CHECK(st_owned_load(&loaded, (struct st_gid){1, 0, 1}, v));
		CHECK(!st_owned_stores(&e, &at, &v));
	}
	CHECK(loaded.groups == 9 && loaded.frozen == 8 && loaded.adopted == 7);
}

static void
only_an_adopt_reopens_a_table(void)
{
	const struct st_entry closing = st_entry_close(TABLE);
	const struct st_entry schema = entry(ST_ENTRY_SCHEMA, 3, STR_NONE);
	const struct st_entry leave = entry(ST_ENTRY_LEAVE, 0, STR_NONE);

	CHECK(closing.version == 0xfffffffe);
	CHECK(st_table_state_of(0xffffffff) == ST_TABLE_LEFT);
	CHECK(st_table_allows(ST_TABLE_OWNED, &closing));
	CHECK(st_table_allows(ST_TABLE_CLOSED, &leave));
	CHECK(!st_table_allows(ST_TABLE_OWNED, &leave));
	CHECK(!st_table_allows(ST_TABLE_CLOSED, &schema));
	CHECK(!st_table_allows(ST_TABLE_LEFT, &closing));
}

static bool
concerns(const struct st_passages *p, uint32_t since, const char *start,
    const char *end)
{
	return st_passages_concern(
	    p, since, TABLE, (struct cl_key_range){str_c(start), str_c(end)});
}

static void
the_record_tells_which_keys_have_passed(void)
{
	const struct str golden = STR("\1\2\1\5\10" B_TO_D "\3\0");
	const struct st_entry freeze = entry(ST_ENTRY_FREEZE, 5, STR(B_TO_D));
	struct st_owned o = {.frozen = 2, .adopted = 3};
	struct arena *a = arena_new(NULL, "test");
	struct st_passed p;
	struct buf b;

	st_passed_get(STR_NONE, &o, &p);
	st_passed_take(&p, &freeze);
	st_owned_take(&o, &freeze);
	buf_init(&b, a);
	st_passed_put(&b, &p);
	CHECK(str_eq(buf_view(&b), golden));
	st_passed_get(golden, &o, &p);
	CHECK(
	    concerns(&p.frozen, 4, "c", "") && concerns(&p.frozen, 4, "", "c"));
	CHECK(!concerns(&p.frozen, 2, "", "b") &&
	      !concerns(&p.frozen, 2, "d", ""));
	CHECK(
	    concerns(&p.frozen, 1, "d", "") && !concerns(&p.frozen, 5, "", ""));
	for (size_t len = 0; len < golden.len; len++) {
		st_passed_get(str_of(golden.p, len), &o, &p);
		CHECK(concerns(&p.frozen, 4, "d", ""));
	}
	o.frozen++; /* by an entry without ranges */
	st_passed_get(golden, &o, &p);
	CHECK(concerns(&p.frozen, 5, "d", ""));
	arena_free(a);
}

static void
forgotten_entries_concern_all_keys(void)
{
	struct st_entry e = entry(ST_ENTRY_ADOPT, 1, STR(B_TO_D));
	struct arena *a = arena_new(NULL, "test");
	struct st_passed p = {0};
	struct buf b;

	for (; e.version <= ST_PASSED_ENTRIES + 2; e.version++)
		st_passed_take(&p, &e);
	CHECK(concerns(&p.adopted, 1, "d", "") &&
	      !concerns(&p.adopted, 2, "d", ""));
	buf_init(&b, a);
	while (b.len < ST_PASSED_BYTES)
		buf_str(&b, STR(B_TO_D));
	e.ranges = buf_view(&b);
	st_passed_take(&p, &e);
	CHECK(p.adopted.n == 1 && p.adopted.unlisted == e.version - 1);
	buf_str(&b, STR(B_TO_D));
	CHECK(!st_ranges_are_valid(buf_view(&b)));
	CHECK(!st_ranges_are_valid(STR("\0\100\0\0\1d\1b")));
	arena_free(a);
}

CU_MAIN("owned", {"numbers_only_rise", numbers_only_rise},
    {"only_an_adopt_reopens_a_table", only_an_adopt_reopens_a_table},
    {"the_record_tells_which_keys_have_passed",
	the_record_tells_which_keys_have_passed},
    {"forgotten_entries_concern_all_keys", forgotten_entries_concern_all_keys})
