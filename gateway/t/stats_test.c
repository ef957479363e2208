#include "gateway/worker/stats.h"

#include "gateway/worker/worker.h"
#include "regress/lib/cu.h"

#define TABLE 17u
#define ROWS  100000u

static void
only_other_sessions_see_a_load_until_the_next_bulk_write(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct gw_write_counts *shared = gw_write_counts_new(a);
	struct gw_worker workers[2] = {
	    {.stats = gw_stats_new(a)}, {.stats = gw_stats_new(a)}};
	struct gw_ops ops[2] = {{.session = {1}}, {.session = {2}}};
	const struct gw_stmt loader = {.worker = &workers[0], .ops = &ops[0]},
			     reader = {.worker = &workers[1], .ops = &ops[1]};

	gw_stats_share(workers[0].stats, shared);
	gw_stats_share(workers[1].stats, shared);
	CHECK(!gw_stats_has_other_loader(&reader, TABLE));
	gw_stats_loaded(&loader, TABLE, ROWS);
	CHECK(gw_stats_written(workers[1].stats, TABLE) == ROWS);
	CHECK(gw_stats_has_other_loader(&reader, TABLE));
	CHECK(!gw_stats_has_other_loader(&reader, TABLE + 1));
	CHECK(!gw_stats_has_other_loader(&loader, TABLE));

	gw_stats_wrote(workers[1].stats, TABLE, 1);
	gw_stats_expire(workers[1].stats, TABLE);
	CHECK(gw_stats_has_other_loader(&reader, TABLE));
	gw_stats_wrote(workers[1].stats, TABLE, ROWS);
	CHECK(!gw_stats_has_other_loader(&reader, TABLE));
	arena_free(a);
}

CU_MAIN("gateway/stats",
    {"only_other_sessions_see_a_load_until_the_next_bulk_write",
	only_other_sessions_see_a_load_until_the_next_bulk_write})
