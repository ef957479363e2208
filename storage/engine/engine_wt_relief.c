/* A thread that empties the cache while the process is out of memory. Any other
 * thread, even the node's loop, may then be waiting in an allocation.
 *
 * It lowers the target of eviction and not the cache's size, so that a job that
 * was sized for the whole cache still fits. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/memory_heap.h"
#include "base/metrics.h"
#include "base/world_real.h"
#include "storage/engine/engine_wt_int.h"

#define CHECK_MS 250
/* After so many checks without a shortage, the target doubles. */
#define CALM_CHECKS 20u
#define TARGET_MIN  (4u << 20)

struct st_wt_relief {
	struct st_wt *store;
	void *thread;
	int stop;        /* an eventfd */
	uint64_t target; /* bytes; 0: the usual one */
	uint64_t failures;
	unsigned calm;
};

static void
set_target(struct st_wt_relief *r, uint64_t bytes)
{
	if (bytes && bytes < TARGET_MIN)
		bytes = TARGET_MIN;
	if (bytes == r->target)
		return;
	if (!r->target)
		LOG(NULL, LOG_WARN, "engine", "cache_reduced",
		    "target_mb=%" PRIu64 " why=\"out of memory\"", bytes >> 20);
	else if (!bytes)
		LOG(NULL, LOG_INFO, "engine", "cache_restored", "dir=%s",
		    r->store->conf.dir);
	r->target = bytes;
	st_wt_evict_to(r->store, bytes);
}

/* Once begun, it goes on for a while to make room for the server's reserve. */
static void
check(struct st_wt_relief *r)
{
	uint64_t failures = memory_failures();
	bool is_short, exhausted;

	/* The engine's allocations cause no measurements. */
	if (memory_mapping_limit())
		memory_measure();
	is_short = memory_reserve_missing() && memory_is_short();
	exhausted =
	    failures != r->failures || (is_short && memory_is_critical());
	r->failures = failures;
	r->calm = exhausted ? 0 : r->calm + 1;
	if (is_short)
		memory_heap_purge();
	if (exhausted || (r->target && is_short && r->calm < CALM_CHECKS))
		set_target(r,
		    (r->target ? r->target
			       : (uint64_t)metric_total(M_ENGINE_CACHE_USED)) /
			    2 +
			1);
	else if (r->target && r->calm % CALM_CHECKS == 0)
		set_target(r,
		    r->target < (uint64_t)metric_total(M_ENGINE_CACHE_SIZE) / 4
			? 2 * r->target
			: 0);
}

static void
relief_main(void *arg)
{
	struct st_wt_relief *r = arg;

	while (poll(&(struct pollfd){.fd = r->stop, .events = POLLIN}, 1,
		   CHECK_MS) <= 0)
		check(r);
}

struct st_wt_relief *
st_wt_relief_start(struct st_wt *e)
{
	struct st_wt_relief *r = NEW(e->world->arena, struct st_wt_relief);

	*r = (struct st_wt_relief){.store = e,
	    .stop = eventfd(0, EFD_CLOEXEC),
	    .failures = memory_failures()};
	if (r->stop < 0)
		st_wt_die(e, "eventfd", errno);
	world_real_thread("skaidb-memory", relief_main, r, &r->thread);
	return r;
}

void
st_wt_relief_stop(struct st_wt_relief *r)
{
	(void)eventfd_write(r->stop, 1);
	world_real_join(r->thread);
	close(r->stop);
}
