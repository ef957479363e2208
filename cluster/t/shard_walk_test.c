#include "cluster/shard_walk.h"

#include <stdlib.h>

#include "regress/lib/cu.h"

#define KEYS 26u

/* 0 and KEYS stand for the missing bounds. */
static struct str
bound(unsigned i)
{
	return i % KEYS ? str_of(&"abcdefghijklmnopqrstuvwxyz"[i], 1)
			: STR_NONE;
}

static unsigned
below(unsigned n)
{
	return (unsigned)rand() % n;
}

static void
check_walk(const struct cl_shard_walk *first, uint32_t shards_max)
{
	struct cl_shard_walk w = *first;
	bool wanted[KEYS], met[KEYS] = {false};
	struct cl_shard_run run;
	int previous = w.reverse ? (int)KEYS : -1;

	for (unsigned i = 0; i < KEYS; i++)
		wanted[i] = cl_ranges_have(&w.left, 1, bound(i)) &&
			    cl_ranges_have(w.wanted, w.n_wanted, bound(i));
	while (cl_shard_walk_next(&w, shards_max, &run)) {
		int useful = -1;

		MUST(cl_shards_cover(w.shards, run.group, run.keys));
		MUST(run.n_shards <= shards_max);
		for (unsigned i = 0; i < KEYS; i++) {
			if (!cl_ranges_have(&run.keys, 1, bound(i)))
				continue;
			MUST(!met[i] &&
			     cl_ranges_have(&first->left, 1, bound(i)));
			met[i] = true;
			useful = wanted[i] ? (int)i : useful;
		}
		MUST(useful >= 0 && (useful < previous) == w.reverse);
		previous = useful;
	}
	MUST(cl_range_is_empty(w.left));
	for (unsigned i = 0; i < KEYS; i++)
		MUST(met[i] || !wanted[i]);
}

static void
a_walk_meets_each_wanted_key_once(void)
{
	srand((unsigned)cu_seed());
	for (int round = 0; round < 20000; round++) {
		struct cl_shard list[KEYS];
		struct cl_key_range wanted[KEYS];
		struct cl_shards m = {.list = list};
		struct cl_shard_walk w = {&m,
		    {bound(below(2) * below(KEYS)),
			bound(below(2) * below(KEYS))},
		    wanted, 0, below(2)};

		for (unsigned i = 0; i < KEYS; i += 1 + below(6))
			list[m.n++] = (struct cl_shard){
			    bound(i), .group = (uint16_t)below(2)};
		for (unsigned i = below(40), end; i < KEYS;
		     i = end + below(8)) {
			end = i + 1 + below(1 + below(KEYS - i));
			wanted[w.n_wanted++] =
			    (struct cl_key_range){bound(i), bound(end)};
		}
		check_walk(&w, 1 + below(4));
	}
}

static void
requests_have_sorted_ranges_of_their_groups(void)
{
	struct cl_shard_ref r[] = {
	    {0, STR_NONE, STR("c")}, {1, STR("c"), STR_NONE}};

	CHECK(cl_shard_refs_are_valid(r, 2, 2));
	CHECK(!cl_shard_refs_are_valid(r, 2, 1));
	r[0].end = STR("d");
	CHECK(!cl_shard_refs_are_valid(r, 2, 2));
	r[0].end = STR_NONE;
	CHECK(!cl_shard_refs_are_valid(r, 2, 2));
	r[0].start = STR("\xff");
	CHECK(!cl_shard_refs_are_valid(r, 1, 2));
	r[1].end = STR("c");
	CHECK(!cl_shard_refs_are_valid(r + 1, 1, 2));
}

CU_MAIN("shard_walk",
    {"a_walk_meets_each_wanted_key_once", a_walk_meets_each_wanted_key_once},
    {"requests_have_sorted_ranges_of_their_groups",
	requests_have_sorted_ranges_of_their_groups})
