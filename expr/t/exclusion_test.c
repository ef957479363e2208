/* The stored form of exclusion entries, and the cost of a search among them.
 * regress/sql/scripts/exclusion.sql compares the results with the operators. */
#include "base/ordered_map.h"
#include "expr/exclusion/footprint.h"
#include "expr/exclusion/search.h"
#include "expr/net/inet.h"
#include "expr/range/range.h"
#include "regress/lib/cu.h"

static struct val *
entry_of(struct arena *a, uint32_t type, const char *op, const char *text)
{
	const struct cl_index_column column = {
	    .type = type, .excludes = str_c(op)};
	struct val v = {.type = type};

	CHECK(!ex_type(type)->in(a, &ex_env_default, str_c(text), -1, &v));
	return ex_footprint_entry(a,
	    &(struct cl_index){.columns = &column, .n_columns = 1}, &v,
	    STR("pk"));
}

static void
footprints_keep_their_format(void)
{
	static const struct {
		uint32_t type;
		const char *op, *text, *entry;
	} golden[] = {
	    {EX_INT4, "=", "7", "-3444375025675088253\\x01000103408107"},
	    {EX_TEXT, "<>", "a", "0\\x0100020440610001"},
	    {EX_INT4RANGE, "&&", "[1,5)",
		"0\\x0101030280000000000000018000000000000005030a04408101010440"
		"810501"},
	    {EX_INT4RANGE, "-|-", "[1,)",
		"0\\x010104208000000000000001ffffffffffffffff0407044081010101f"
		"f"},
	    {EX_INET, "&&", "10.0.0.0/8",
		"0\\x0102030c000000000a000000000000000affffff030000000000000000"
		"000000000000000000030e06040a0000000106040affffff02"}};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof golden / sizeof *golden; i++) {
		const struct val *e =
		    entry_of(a, golden[i].type, golden[i].op, golden[i].text);
		struct buf b;

		buf_init(&b, a);
		ex_out(&b, &ex_env_default, e[0]);
		ex_out(&b, &ex_env_default, e[1]);
		CHECK_STR(buf_cstr(&b), golden[i].entry);
	}
	CHECK(!entry_of(a, EX_INT4RANGE, "&&", "empty"));
	arena_free(a);
}

static struct str
key_of(struct arena *a, int lower, int upper)
{
	const struct val *e = entry_of(
	    a, EX_INT4RANGE, "&&", arena_printf(a, "[%d,%d)", lower, upper));
	struct buf key;

	buf_init(&key, a);
	for (unsigned i = 0; i < 3; i++)
		ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC, e[i]);
	return buf_view(&key);
}

struct counted {
	struct ordered_item *keys;
	unsigned seeks;
};

static bool
seek_counted(void *arg, struct str from, struct str *key)
{
	struct counted *set = arg;

	set->seeks++;
	return ex_seek_ordered(set->keys, from, key);
}

static void
a_search_skips_distant_entries(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct counted set = {NULL, 0};
	struct ex_conflict_search s;
	struct str found;
	unsigned n = 0;

	for (int i = 0; i < 10000; i++)
		(void)ordered_put(&set.keys, a, key_of(a, 10 * i, 10 * i + 10));
	ex_conflict_init(&s, a, 0);
	ex_conflict_begin(&s, key_of(a, 50000, 50021));
	for (; ex_conflict_next(&s, seek_counted, &set, &found); n++)
		CHECK(str_eq(ex_conflict_owner(a, found), STR("pk")));
	CHECK(n == 3 && set.seeks < 12);
	arena_free(a);
}

CU_MAIN("exclusion",
    {"footprints_keep_their_format", footprints_keep_their_format},
    {"a_search_skips_distant_entries", a_search_skips_distant_entries})
