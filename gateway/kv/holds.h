/* Holds: requests that the nodes keep the history above a stamp
 * (doc/internals/snapshots.md). */
#ifndef GATEWAY_KV_HOLDS_H
#define GATEWAY_KV_HOLDS_H

#include "gateway/worker/worker.h"

/* In a fiber: sends the hold to every node, and waits up to a second for those
 * that are up. The caller renews it well within m->lasts_us. */
void gw_hold_send(struct gw_worker *w, const struct cl_history_hold *m);
/* In a fiber: the holds with a note that any node lists, each in its newest
 * form. Returns false if no node answered. */
bool gw_holds_list(struct gw_worker *w, struct arena *a, struct cl_holds *out);
/* The same, but it waits only so long for the nodes. */
bool gw_holds_list_within(struct gw_worker *w, struct arena *a,
    uint64_t wait_us, struct cl_holds *out);

/* The stamp of an open snapshot. The worker renews one hold for the oldest. */
struct gw_kept {
	struct list link;
	cl_stamp stamp;
	uint64_t since_us;
};
/* Keeps k->stamp until gw_hold_drop. With `soon` the stamp may be near the end
 * of the retention, so the nodes are told without delay. */
void gw_hold_keep(struct gw_worker *w, struct gw_kept *k, bool soon);
/* In a fiber: keeps it as well, and returns when the nodes have been told. */
void gw_hold_keep_now(struct gw_worker *w, struct gw_kept *k);
void gw_hold_drop(struct gw_kept *k);
void gw_hold_drop_ev(void *kept); /* for arena_cleanup */

#endif
