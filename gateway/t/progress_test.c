/* The gateway's own time limit is for waits on nodes, not for computing. */
#include "base/fiber.h"
#include "gateway/t/bench_world.h"
#include "regress/lib/cu.h"

static void
pass_time(struct bench *b, uint64_t us)
{
	fiber_sleep(b->world, world_mono_us(b->world) + us);
}

static void
compute_without_timeout(struct bench *b)
{
	uint64_t limit = b->conf.statement_timeout_us;

	bench_stmt(b, 0);
	for (int i = 0; i < 3; i++) {
		pass_time(b, limit + 1);
		CHECK(!gw_stmt_breathe(&b->stmt, b->arena));
		CHECK(!gw_stmt_check(&b->stmt, b->arena));
	}
	pass_time(b, limit + 1);
	CHECK(err_is(gw_stmt_check(&b->stmt, b->arena), "57014"));
}

static void
computing_is_progress(void)
{
	bench_run(1, NULL, compute_without_timeout);
}

static void
compute_with_timeout(struct bench *b)
{
	uint64_t limit = b->conf.statement_timeout_us;
	struct err *e;

	bench_stmt(b, 2 * limit);
	pass_time(b, limit + 1);
	CHECK(!gw_stmt_breathe(&b->stmt, b->arena));
	pass_time(b, limit);
	e = gw_stmt_breathe(&b->stmt, b->arena);
	CHECK(err_is(e, "57014") && strstr(e->message, "statement timeout"));
}

static void
statement_timeout_ends_a_computation(void)
{
	bench_run(1, NULL, compute_with_timeout);
}

CU_MAIN("gateway/progress", {"computing_is_progress", computing_is_progress},
    {"statement_timeout_ends_a_computation",
	statement_timeout_ends_a_computation})
