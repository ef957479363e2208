/* A leader's record of when it applied its entries. */
#include "storage/state/timeline.h"

#include "base/arena.h"
#include "regress/lib/cu.h"

/* Each entry's stamp is the time at which it is applied. */
static void
a_timeline_errs_late_by_a_part_of_the_age(void)
{
	struct arena *a = arena_new(NULL, "timeline");
	const uint64_t end = 1000000;
	struct st_timeline t = {0};
	struct st_moment m;

	for (uint64_t us = 100; us <= end; us += 100)
		st_timeline_add(&t, a, us, us);
	CHECK(t.n <= 128 && !st_timeline_at(&t, 99, &m));
	for (uint64_t us = 100; us <= end; us += 100) {
		MUST(st_timeline_at(&t, us, &m));
		MUST(m.applied >= us && m.applied <= us + (end - us) / 4);
	}
	st_timeline_resolve(&t, end - 100, end + 5);
	CHECK(st_timeline_at(&t, end - 100, &m) && m.committed == end + 5);
	CHECK(st_timeline_at(&t, end - 200, &m) && m.committed == end - 200);
	arena_free(a);
}

CU_MAIN("timeline", {"a_timeline_errs_late_by_a_part_of_the_age",
			a_timeline_errs_late_by_a_part_of_the_age})
