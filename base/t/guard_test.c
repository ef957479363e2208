#include "base/guard_int.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/guard_copy.h"
#include "base/guard_offload.h"
#include "base/memory.h"
#include "base/sanitize.h"
#include "base/t/fake_world.h"
#include "regress/lib/cu.h"

static struct fake_world fw;

static void
count(void *n)
{
	++*(int *)n;
}

static struct err *
fail_check(void *undone)
{
	static struct guard_undo undo;

	guard_undo_push(&undo, count, undone);
	guard_state.depth[GUARD_READING]++;
	(void)arena_alloc(guard_arena("scratch"), 100);
	ASSERT(!undone);
	return NULL;
}

static void
a_failed_assertion_is_an_error(void)
{
	struct guard g = {.arena = arena_new(NULL, "test")};
	int undone = 0;

	guard_catch_assertions();
	CHECK(
	    err_is(guard_run(&g, fail_check, &undone), ERRCODE_INTERNAL_ERROR));
	CHECK(undone == 1);
	CHECK(!guard_state.top && !guard_state.undo);
	CHECK(guard_state.depth[GUARD_READING] == 0);
	arena_free(g.arena);
}

static struct err *
wait_and_fail(void *undone)
{
	fiber_sleep(&fw.w, 0);
	return fail_check(undone);
}

static void
waiting_fiber(void *undone)
{
	CHECK(!guard_run(
	    &(struct guard){.arena = fw.w.arena}, wait_and_fail, undone));
}

static void
code_that_waits_is_not_abandoned(void)
{
	int status = 0;
	pid_t child = fork();

	MUST(child >= 0);
	if (!child) {
		setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
		signal(SIGABRT, SIG_DFL);
		close(STDERR_FILENO);
		guard_catch_assertions();
		fake_start(&fw);
		fiber_spawn(
		    &fw.w, "waiting", FIBER_STACK_NODE, waiting_fiber, &status);
		fake_run(&fw);
		_exit(0);
	}
	MUST(waitpid(child, &status, 0) == child);
	CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

static struct err *
take_pieces(void *size)
{
	struct arena *a = guard_arena("scratch");

	for (size_t n = 0; n < 8u << 20; n += *(size_t *)size)
		(void)arena_alloc_raw(a, *(size_t *)size);
	return NULL;
}

static void
a_limit_holds_inside_a_call(void)
{
	size_t sizes[] = {100, 20000, 2u << 20, SIZE_MAX / 2};
	struct guard g = {.arena = arena_new(NULL, "test")};

	arena_limit(g.arena, 1u << 20);
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		CHECK(err_is(guard_run(&g, take_pieces, &sizes[i]),
		    ERRCODE_OUT_OF_MEMORY));
		CHECK(arena_bytes(g.arena) < (1u << 20) + 8192);
		arena_reset(g.arena);
	}
	g.last_resort = true;
	CHECK(!guard_run(&g, take_pieces, &sizes[1]));
	arena_free(g.arena);
}

static struct err *
spin(void *arg)
{
	(void)arg;
	for (int i = 0; i < 1000; i++) {
		guard_ticks++;
		guard_poll();
	}
	return NULL;
}

static struct err *
yield_then_cancel(void *turns, struct arena *a)
{
	fiber_yield(&fw.w);
	return --*(int *)turns ? NULL
			       : ERR(a, ERRCODE_QUERY_CANCELED, "cancel");
}

static void
spinning_fiber(void *turns)
{
	struct guard g = {fw.w.arena, yield_then_cancel, turns, false};

	CHECK(!guard_state.top);
	CHECK(err_is(guard_run(&g, spin, NULL), ERRCODE_QUERY_CANCELED));
}

static void
each_fiber_has_its_own_guards(void)
{
	int turns[] = {3, 7};

	fake_start(&fw);
	for (int i = 0; i < 2; i++)
		fiber_spawn(&fw.w, "spinning", FIBER_STACK_NODE, spinning_fiber,
		    &turns[i]);
	fake_run(&fw);
	CHECK(turns[0] == 0 && turns[1] == 0);
	fake_stop(&fw);
}

static atomic_int checks;

static struct err *
count_and_cancel(void *arg, struct arena *a)
{
	(void)arg;
	checks++;
	return ERR(a, ERRCODE_QUERY_CANCELED, "cancel");
}

static void
await_checks(void *ended)
{
	while (checks < 3)
		usleep(100);
	count(ended);
}

/* The call cannot end unless the check runs beside it. */
static void
checks_run_beside_an_offloaded_call(void)
{
	struct guard g = {
	    .arena = arena_new(NULL, "test"), .check = count_and_cancel};
	int ended = 0;

	guard_ticks++;
	guard_state.ambient = &g;
	guard_offload(g.arena, await_checks, &ended);
	guard_state.ambient = NULL;
	CHECK(ended == 1);
	arena_free(g.arena);
}

static void
an_unguarded_copy_runs_checks_and_completes(void)
{
	struct guard g = {
	    .arena = arena_new(NULL, "test"), .check = count_and_cancel};
	size_t n = GUARD_COPY_AT_ONCE + 5;
	char *from = arena_alloc(g.arena, n), *to = arena_alloc(g.arena, n);

	for (size_t i = 0; i < n; i++)
		from[i] = (char)(i % 251);
	checks = 0;
	guard_ticks++;
	guard_state.ambient = &g;
	(void)guard_copy(to, str_of(from, GUARD_COPY_AT_ONCE));
	CHECK(checks == 0);
	memset(to, 0, n);
	CHECK(str_eq(guard_copy(to, str_of(from, n)), str_of(from, n)));
	CHECK(checks > 1);
	checks = 0;
	guard_state.ambient = NULL;
	arena_free(g.arena);
}

/* Lets the address space grow by `room` bytes. */
static void
limit_address_space(size_t room)
{
	FILE *f = fopen("/proc/self/statm", "r");
	char line[160];
	struct rlimit r;

	MUST(f && fgets(line, sizeof line, f) && fclose(f) == 0);
	MUST(getrlimit(RLIMIT_AS, &r) == 0);
	r.rlim_cur = strtoul(line, NULL, 10) * (size_t)getpagesize() + room;
	MUST(setrlimit(RLIMIT_AS, &r) == 0);
}

/* qemu-user ignores the limit. */
static bool
can_limit_address_space(void)
{
	struct rlimit before, limited;

	MUST(getrlimit(RLIMIT_AS, &before) == 0);
	limit_address_space(150u << 20);
	MUST(getrlimit(RLIMIT_AS, &limited) == 0);
	MUST(setrlimit(RLIMIT_AS, &before) == 0);
	return limited.rlim_cur != before.rlim_cur;
}

static void
an_unguarded_allocation_fails_at_the_next_check(void)
{
	struct rlimit before;
	struct arena *a, *b;

	if (!can_limit_address_space())
		return;
	a = arena_new(NULL, "large");
	b = arena_new(NULL, "small");
	arena_limit(a, 1u << 30);
	arena_limit(b, 1u << 30);
	memory_reserve_start();
	memory_watch();
	MUST(getrlimit(RLIMIT_AS, &before) == 0);
	limit_address_space(150u << 20);
	/* The sanitizers' malloc does not return from a failure. */
	if (WITH_ASAN || WITH_TSAN)
		(void)memory_reserve_spend(NULL, 0);
	(void)arena_alloc_raw(a, 200u << 20);
	CHECK(memory_reserve_missing() > 0);
	CHECK(err_is(arena_check(a), ERRCODE_OUT_OF_MEMORY));
	CHECK(!arena_check(b));
	arena_reset(a);
	CHECK(!memory_is_short() && !memory_reserve_missing());
	MUST(setrlimit(RLIMIT_AS, &before) == 0);
	arena_free(a);
	arena_free(b);
}

static int
by_first(const void *x, const void *y)
{
	return *(const int *)x - *(const int *)y;
}

static void
the_sort_is_stable(void)
{
	uint64_t x = cu_seed();
	int items[600][2], keys[600];

	for (int n = 0; n <= 600; n++) {
		bool right = true;

		for (int i = 0; i < n; i++) {
			x = x * 6364136223846793005u + 1;
			items[i][0] = keys[i] = (int)(x >> 59);
			items[i][1] = i;
		}
		guard_sort(items, (size_t)n, sizeof *items, by_first);
		for (int i = 0; i < n; i++)
			right &= items[i][0] == keys[items[i][1]] &&
				 (!i || items[i - 1][0] * n + items[i - 1][1] <
					    items[i][0] * n + items[i][1]);
		CHECK(right);
	}
}

CU_MAIN("guard",
    {"a_failed_assertion_is_an_error", a_failed_assertion_is_an_error},
    {"code_that_waits_is_not_abandoned", code_that_waits_is_not_abandoned},
    {"a_limit_holds_inside_a_call", a_limit_holds_inside_a_call},
    {"each_fiber_has_its_own_guards", each_fiber_has_its_own_guards},
    {"checks_run_beside_an_offloaded_call",
	checks_run_beside_an_offloaded_call},
    {"the_sort_is_stable", the_sort_is_stable},
    {"an_unguarded_copy_runs_checks_and_completes",
	an_unguarded_copy_runs_checks_and_completes},
    {"an_unguarded_allocation_fails_at_the_next_check",
	an_unguarded_allocation_fails_at_the_next_check})
