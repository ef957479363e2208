/* Backpressure: a congestion window for the requests of one link. The window
 * halves in each period in which the node reports overload, and otherwise grows
 * until it is lifted. So work queues at the gateway, where it can be cancelled,
 * and the node still answers heartbeats and ends transactions in time.
 *
 * A request may wait at the node for one that is held here. It therefore counts
 * for two periods at most, which rules out a deadlock. */
#ifndef GATEWAY_WORKER_WINDOW_H
#define GATEWAY_WORKER_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define GW_WINDOW_PERIOD_US 250000u
#define GW_WINDOW_MIN       16u

struct gw_window {
	uint32_t size; /* 0: no limit */
	bool busy;     /* a reply of this period had CL_FLAG_BUSY */
	/* Of this period and the previous one: the last request before it, and
	 * its requests that are in flight. */
	uint64_t after[2];
	uint32_t inflight[2];
};

/* Whether a full window holds the request back. Those for the catalog pass,
 * because whole gateways and jobs depend on them. */
bool gw_window_holds(uint16_t kind, const void *msg);
bool gw_window_is_full(const struct gw_window *w);
void gw_window_sent(struct gw_window *w, uint16_t kind);
void gw_window_ended(struct gw_window *w, uint16_t kind, uint64_t request);
/* Begins a period. All later requests have numbers above `last_request`. */
void gw_window_adjust(struct gw_window *w, uint64_t last_request);

#endif
