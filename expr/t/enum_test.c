#include "expr/enum.h"

#include "regress/lib/cu.h"

static bool
is_sound(struct str rank)
{
	return rank.len && rank.p[rank.len - 1];
}

static void
ranks_have_their_vectors(void)
{
	struct arena *a = arena_new(NULL, "test");

	CHECK(str_eq(ex_enum_rank(a, 0, 3), STR("\x01")));
	CHECK(str_eq(ex_enum_rank(a, 256, 300), STR("\x02\x02")));
	CHECK(str_eq(ex_enum_rank_between(a, STR_NONE, STR_NONE), STR("\x01")));
	CHECK(str_eq(
	    ex_enum_rank_between(a, STR("\xff"), STR_NONE), STR("\xff\x01")));
	CHECK(str_eq(ex_enum_rank_between(a, STR("\x01"), STR("\x02")),
	    STR("\x01\x80")));
	CHECK(str_eq(
	    ex_enum_rank_between(a, STR_NONE, STR("\x01")), STR("\x00\x80")));
	arena_free(a);
}

static void
the_ranks_of_a_new_enum_rise(void)
{
	static const uint32_t sizes[] = {1, 254, 255, 256, 65025, 70000};
	struct arena *a = arena_new(NULL, "test");

	for (size_t k = 0; k < sizeof sizes / sizeof *sizes; k++) {
		struct str last = STR_NONE;
		bool rising = true;

		for (uint32_t i = 0; i < sizes[k]; i++) {
			struct str rank = ex_enum_rank(a, i, sizes[k]);

			rising =
			    rising && is_sound(rank) && str_cmp(last, rank) < 0;
			last = rank;
		}
		CHECK(rising);
	}
	arena_free(a);
}

#define LABELS 600u

/* Inserts always first, always second, always last, and scattered. */
static uint32_t
place(unsigned pattern, uint32_t n)
{
	const uint32_t places[] = {
	    0, n > 0, n, (n * 2654435761u >> 8) % (n + 1)};

	return places[pattern];
}

static void
another_rank_always_fits(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct str *ranks = NEW_N(a, struct str, LABELS);

	for (unsigned pattern = 0; pattern < 4; pattern++)
		for (uint32_t n = 0; n < LABELS; n++) {
			uint32_t at = place(pattern, n);
			struct str low = at ? ranks[at - 1] : STR_NONE;
			struct str high = at < n ? ranks[at] : STR_NONE;
			struct str rank = ex_enum_rank_between(a, low, high);

			CHECK(is_sound(rank) && str_cmp(low, rank) < 0);
			CHECK(!high.len || str_cmp(rank, high) < 0);
			CHECK(rank.len <= 2 + n / (pattern == 2 ? 255 : 7));
			memmove(
			    &ranks[at + 1], &ranks[at], (n - at) * sizeof rank);
			ranks[at] = rank;
		}
	arena_free(a);
}

CU_MAIN("enum", {"ranks_have_their_vectors", ranks_have_their_vectors},
    {"the_ranks_of_a_new_enum_rise", the_ranks_of_a_new_enum_rise},
    {"another_rank_always_fits", another_rank_always_fits})
