#include "storage/txn/drivers.h"

#include "base/mutate.h"
#include "storage/txn/rowlocks_int.h"

#define RECENT_MAX 4096u
/* An idle gateway asks each node for the time at least every 3 s. */
#define SILENT_US 3250000u
/* A longer deadline means megabytes of writes, which are costly to repeat. */
#define SMALL_SPAN CL_STAMP_OF_MS(10500)

struct driven {
	cl_stamp txn;
	uint32_t gateway;
	uint64_t heard_us; /* by world_watch_us */
};

struct st_drivers {
	struct driven recent[RECENT_MAX];
	uint64_t n;
};

struct st_drivers *
st_drivers_new(struct arena *a)
{
	return NEW(a, struct st_drivers);
}

void
st_drivers_note(const struct st_request *r, const struct cl_txn_opened *opened)
{
	struct st_drivers *d = r->node->rowlocks->drivers;
	uint32_t gateway = st_request_gateway(r);

	if (gateway && !opened->reason &&
	    opened->deadline <= opened->stamp + SMALL_SPAN)
		d->recent[d->n++ % RECENT_MAX] = (struct driven){
		    opened->stamp, gateway, world_watch_us(r->node->world)};
}

bool
st_driver_is_gone(struct st_node *n, cl_stamp txn)
{
	struct st_drivers *d = n->rowlocks->drivers;

	for (uint64_t i = d->n; i > 0 && d->n - i < RECENT_MAX; i--) {
		struct driven *x = &d->recent[(i - 1) % RECENT_MAX];
		uint64_t heard_us;

		if (x->txn > txn)
			continue;
		if (x->txn < txn || mutate("dead_driver_awaited"))
			return false;
		heard_us = st_gateway_heard_us(n, x->gateway);
		if (heard_us > x->heard_us)
			x->heard_us = heard_us;
		return world_watch_us(n->world) > x->heard_us + SILENT_US;
	}
	return false;
}
