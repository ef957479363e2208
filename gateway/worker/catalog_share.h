/* The newest catalog snapshot of a gateway, which its workers share.
 *
 * Each worker polls the nodes by itself. The first one to receive a change
 * claims it, builds the next snapshot and publishes it. The others wait for
 * that in their fibers, and never block their threads.
 *
 * Invariants:
 * 1. Each published snapshot was built on the previous one.
 * 2. A worker gets a snapshot of its own that shares the published trees. So
 *    statements count their references without touching shared memory. */
#ifndef GATEWAY_WORKER_CATALOG_SHARE_H
#define GATEWAY_WORKER_CATALOG_SHARE_H

#include "gateway/worker/catalog.h"

struct gw_share;

/* Runs fn(arg) later on the thread of `w`, as world_real_call does. */
typedef void gw_post_fn(struct world *w, void (*fn)(void *arg), void *arg);

/* The share lives in `a`, which must outlive the workers. */
struct gw_share *gw_share_new(struct arena *a, gw_post_fn *post);
/* Call this before the worker's world runs. The worker must be stopped before
 * its world ends. */
void gw_catalog_use_share(struct gw_catalog *c, struct gw_share *s);

/* A worker's part. The share's lock guards `link` and `base`. */
struct gw_sharer {
	struct world *world;
	void (*released)(void *arg);
	void *arg;
	struct list link; /* among the waiters of a claim */
	uint64_t base;    /* the version that it builds on */
};

enum gw_claim {
	GW_CLAIM_GRANTED, /* build, and then call gw_share_release */
	GW_CLAIM_BUSY,    /* `released` will be called */
	GW_CLAIM_BEHIND   /* a newer snapshot than `base` is published */
};

/* Asks to build on version `base`. A fetch of several pages waits for the
 * network, so it has a separate claim that holds up no smaller change. */
enum gw_claim gw_share_claim(
    struct gw_share *s, struct gw_sharer *who, uint64_t base, bool paged);
/* Ends the worker's claim or wait, if it has one. Publishes `built`, which may
 * be NULL, unless the claim has ended or its base is no longer the newest. */
void gw_share_release(
    struct gw_share *s, struct gw_sharer *who, const struct cl_catalog *built);
/* Returns the caller's own snapshot of the published catalog, or NULL if that
 * is no newer than `version`. */
struct cl_catalog *gw_share_take(struct gw_share *s, uint64_t version);

#endif
