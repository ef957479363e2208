/* skaidb_fault(what text, n bigint) is immutable and returns n. If n is
 * positive, it first causes a fault:
 *
 *   segv, overrun       reads, or writes, a page that is not accessible
 *   recurse             overflows the stack
 *   abort, kill         raises SIGABRT or SIGKILL
 *   assert              fails an ASSERT
 *   allocate            allocates without bound
 *   spin                computes for n ms, and calls guard_poll meanwhile
 *   stall               computes for n ms without calling it
 *   sleep               blocks for n ms
 *
 * With the prefix "node " the fault occurs only in a storage node. No fault
 * occurs while the file exists that SKAIDB_NO_FAULTS names. */
#include "expr/scalar/fault.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/guard.h"
#include "base/sandbox.h"
#include "expr/func_define.h"

#define PIECE_BYTES (1u << 20)

struct err *(*ex_fault_hook)(struct arena *a, struct str what);

static bool
is_at_node(void)
{
	char thread[16] = "";

	pthread_getname_np(pthread_self(), thread, sizeof thread);
	return sandbox_is_inside() ||
	       !strcmp(program_invocation_short_name, "skaidb-storage") ||
	       !strcmp(thread, "node") || !strcmp(thread, "skaidb-engine");
}

static void
compute_for(int64_t ms, bool polls)
{
	uint64_t begun = clock_mono_us();

	while ((clock_mono_us() - begun) / 1000 < (uint64_t)ms)
		if (polls)
			guard_poll();
}

static volatile char *
forbidden_page(void)
{
	return mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

static int64_t
recurse(int64_t depth)
{
	volatile int64_t kept = depth ? recurse(depth - 1) : 0;

	return kept;
}

static struct err *
cause(struct arena *a, struct str what, int64_t n)
{
	if (str_eq(what, STR("segv")))
		(void)*forbidden_page();
	else if (str_eq(what, STR("overrun")))
		*forbidden_page() = 1;
	else if (str_eq(what, STR("recurse")))
		(void)recurse(INT64_MAX);
	else if (str_eq(what, STR("abort")))
		abort();
	else if (str_eq(what, STR("kill")))
		(void)raise(SIGKILL);
	else if (str_eq(what, STR("assert")))
		ASSERT(n <= 0);
	else if (str_eq(what, STR("allocate")))
		for (;;)
			memset(NEW_N(a, char, PIECE_BYTES), 1, PIECE_BYTES);
	else if (str_eq(what, STR("spin")) || str_eq(what, STR("stall")))
		compute_for(n, str_eq(what, STR("spin")));
	else if (str_eq(what, STR("sleep")))
		(void)poll(NULL, 0, (int)n);
	else
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unknown fault \"%.*s\"", STR_FMT(what));
	return NULL;
}

BODY(fault)
{
	const char *off = getenv("SKAIDB_NO_FAULTS");
	struct str what = args[0].u.s;

	UNUSED(n);
	ex_set_int(out, args[1].u.i);
	if (args[1].u.i <= 0 || (off && access(off, F_OK) == 0))
		return NULL;
	if (ex_fault_hook)
		return ex_fault_hook(ctx->arena, what);
	if (str_has_prefix(what, STR("node "))) {
		if (!is_at_node())
			return NULL;
		what = str_skip(what, strlen("node "));
	}
	return cause(ctx->arena, what, args[1].u.i);
}

BODY(steps)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	ex_set_int(out, (int64_t)guard_state.steps);
	return NULL;
}

static const struct ex_func functions[] = {
    FN(1099000, "skaidb_fault", fault, EX_INT8, EX_TEXT, EX_INT8),
    FN_VOLATILE(1099001, "skaidb_steps", steps, EX_INT8)};
const struct ex_func *const ex_fault_functions = functions;
const size_t ex_n_fault_functions = sizeof functions / sizeof *functions;
