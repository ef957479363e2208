#include "storage/runtime/suspects.h"

#include "base/crash.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "expr/pushdown/trust.h"
#include "storage/rows/culprit.h"

#define SUSPECTED_US UINT64_C(600000000)

uint64_t
st_suspects(const struct st_node *n)
{
	return n->suspects && world_mono_us(n->world) < n->suspects_until_us
		   ? n->suspects
		   : 0;
}

uint64_t
st_sandboxed_calls(
    const struct st_node *n, uint64_t calls, bool repeated, bool fans_out)
{
	if (calls && (repeated || calls & st_suspects(n)))
		return EX_ALL_CALLS;
	if (fans_out && !mutate("fan_out_trusted"))
		return calls & EX_COMPLEX_CALLS;
	/* These need a sandbox anyway, and a batch saves round trips. */
	return calls & EX_LIBRARY_CALLS;
}

void
st_suspects_note(
    struct st_node *n, const struct err *e, uint32_t table, uint64_t calls)
{
	const struct cl_table *t;
	struct str name;

	if (!crash_is_error(e))
		return;
	t = cl_catalog_table(n->catalog.snap, table);
	name = t ? t->name : STR("");
	metric_inc(M_NODE_REQUEST_CRASHES);
	st_culprit_note(
	    n->world, M_NODE_REQUEST_CRASH_TIME, n->catalog.snap, t, name);
	LOG(n->world, LOG_ERROR, "serve", "request_crashed",
	    "table=%u name=\"%.*s\" why=\"%s\"", table, STR_FMT(name),
	    e->message);
	if (mutate("crash_forgotten"))
		return;
	n->suspects =
	    st_suspects(n) | (calls & ~(EX_COMPLEX_CALLS | EX_LIBRARY_CALLS));
	n->suspects_until_us = world_mono_us(n->world) + SUSPECTED_US;
}
