/* Verdicts on lineages, and the stored roster. */
#include "storage/state/lineage.h"

#include "regress/lib/cu.h"

#define LIFE_A STR("aaaaaaaaaaaaaaaa")
#define LIFE_B STR("bbbbbbbbbbbbbbbb")

static enum st_descent
verdict(struct st_lineage l, uint32_t incarnation, struct str life,
    uint64_t generation)
{
	return st_lineage_check(
	    l, &(struct cl_process){incarnation, life, generation});
}

static void
a_lineage_must_contain_what_the_peer_saw(void)
{
	struct cl_process all[] = {{2, LIFE_A, 7}, {4, LIFE_B, 8}};
	struct st_lineage l = {all, 2};

	CHECK(verdict(l, 0, STR(""), 0) == ST_DESCENDS);
	CHECK(verdict(l, 2, LIFE_A, 7) == ST_DESCENDS);
	CHECK(verdict(l, 2, LIFE_A, 8) == ST_STALE);
	CHECK(verdict(l, 2, LIFE_B, 0) == ST_DIVERGED);
	CHECK(verdict(l, 3, LIFE_A, 0) == ST_DESCENDS);
	CHECK(verdict(l, 3, LIFE_A, 1) == ST_DIVERGED);
	CHECK(verdict(l, 4, LIFE_B, 99) == ST_DESCENDS);
	CHECK(verdict(l, 5, LIFE_B, 0) == ST_DIVERGED);
}

static void
a_peer_may_miss_more_restarts_than_are_kept(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_lineage l = {.n = 0};

	for (uint32_t i = 1; i <= CL_LINEAGE_MAX + 1; i++)
		st_lineage_add(&l, a, (struct cl_process){i, LIFE_A, i});
	CHECK(l.n == CL_LINEAGE_MAX);
	CHECK(verdict(l, 1, LIFE_A, 1) == ST_DESCENDS);
	CHECK(verdict(l, 2, LIFE_A, 3) == ST_STALE);
	arena_free(a);
}

static void
the_roster_keeps_its_format(void)
{
	const struct str golden = STR("\1\1\0\0\0\1\0\0\0"
				      "\2\0\0\0\7\0\0\0\0\0\0\0aaaaaaaaaaaaaaaa"
				      "\3\0\0\0\4\0\0\0\5\0\0\0\0\0\0\0\3h:1");
	struct arena *a = arena_new(NULL, "test");
	struct st_roster r;
	struct buf b;

	MUST(st_roster_get(a, golden, &r));
	CHECK(r.lineage.processes->incarnation == 2);
	CHECK(r.lineage.processes->generation == 7);
	CHECK(r.entries->member == 3 && r.entries->incarnation == 4);
	CHECK(
	    r.entries->generation == 5 && str_eq(r.entries->addr, STR("h:1")));
	buf_init(&b, a);
	st_roster_put(&b, &r);
	CHECK(str_eq(buf_view(&b), golden));
	for (size_t len = 0; len < golden.len; len++)
		CHECK(!st_roster_get(a, str_of(golden.p, len), &r));
	arena_free(a);
}

static void
the_whereabouts_keep_their_format(void)
{
	const struct str golden =
	    STR("\1\7\0\0\0\0\0\0\0\3h:1\1\0\0\0\5\0\0\0");
	struct arena *a = arena_new(NULL, "test");
	struct st_whereabouts w;
	struct buf b;

	for (size_t len = 0; len < golden.len; len++)
		CHECK(!st_whereabouts_get(a, str_of(golden.p, len), &w));
	MUST(st_whereabouts_get(a, golden, &w));
	CHECK(w.inode == 7 && str_eq(w.addr, STR("h:1")));
	CHECK(w.n_contacts == 1 && w.contacts[0] == 5);
	buf_init(&b, a);
	st_whereabouts_put(&b, &w);
	CHECK(str_eq(buf_view(&b), golden));
	arena_free(a);
}

CU_MAIN("lineage",
    {"the_whereabouts_keep_their_format", the_whereabouts_keep_their_format},
    {"a_lineage_must_contain_what_the_peer_saw",
	a_lineage_must_contain_what_the_peer_saw},
    {"a_peer_may_miss_more_restarts_than_are_kept",
	a_peer_may_miss_more_restarts_than_are_kept},
    {"the_roster_keeps_its_format", the_roster_keeps_its_format})
