/* The loop that renews a gateway's leases (cluster/leases.h). It calls a step
 * in a fiber whenever one is due. Between steps it has only a timer, so a lease
 * that ends before its first renewal never needs a fiber. */
#ifndef GATEWAY_WORKER_RENEWAL_H
#define GATEWAY_WORKER_RENEWAL_H

#include "base/fiber.h"
#include "cluster/leases.h"

#define GW_RENEW_NOW 0u
#define GW_RENEW_END WORLD_FOREVER

struct gw_renewal_ops {
	const char *name;
	size_t stack;
	/* Returns the monotonic time of the next step, or GW_RENEW_*. A wake
	 * during a step causes no further one, so the step must look for new
	 * work after its last wait. */
	uint64_t (*step)(void *arg, struct arena *scratch);
	/* Follows GW_RENEW_END, and may free the renewal's arena. May be NULL.
	 */
	void (*ended)(void *arg);
};

struct gw_renewal {
	const struct gw_renewal_ops *ops;
	void *arg;
	struct arena *arena;
	struct timer timer;
	struct cond wake; /* a step may wait on it */
	bool running;     /* from the first step until GW_RENEW_END */
	bool stepping;    /* the fiber exists */
};

/* Freeing `a` cancels the next step. It must not happen during one, and not
 * after the world has ended. */
void gw_renewal_init(struct gw_renewal *r, struct world *w, struct arena *a,
    const struct gw_renewal_ops *ops, void *arg);
/* Schedules a step, unless one is scheduled or in progress. */
void gw_renewal_start(struct gw_renewal *r, uint64_t in_us);
/* Starts a step at once, or signals `wake` for the one in progress. */
void gw_renewal_wake(struct gw_renewal *r);

#endif
