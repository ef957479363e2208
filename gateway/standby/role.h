/* Catalog changes of a cluster that may not be a primary, and its changes of
 * roles. All functions yield, and their errors live in `a`. */
#ifndef GATEWAY_STANDBY_ROLE_H
#define GATEWAY_STANDBY_ROLE_H

#include "cluster/site.h"
#include "gateway/schema/change.h"
#include "gateway/txn/site_position.h"

struct gw_site_change {
	struct gw_change ch;
	/* The cluster's object, which the change writes unless ch.nothing is
	 * set. So all such changes exclude each other. */
	struct cl_object cluster;
	struct cl_site *site; /* that of `cluster` */
	bool replays;         /* it may change what both sites share */
};

typedef struct err *gw_site_decide(struct gw_site_change *x, void *arg);

/* Begins a try in ch.own, a child of `a`, against the newest catalog. */
void gw_site_change_begin(
    struct gw_site_change *x, struct gw_stmt *s, struct arena *a);
/* Decides until no other change comes first, and waits until all gateways know
 * of the result. */
struct err *gw_site_change_run(
    struct gw_stmt *s, struct arena *a, gw_site_decide *decide, void *arg);
/* 40001 unless the try finds that era and role. */
struct err *gw_site_expect(
    const struct gw_site_change *x, uint32_t era, uint32_t role);

/* Sets the role, and logs the event. A role with other writers begins an era.
 */
void gw_role_set(struct gw_site_change *x, enum cl_site_role role);
/* Records the result of a request, for the statement that waits for it. */
void gw_role_set_outcome(struct gw_site_change *x, const struct err *e);
/* Returns such a result; NULL if there is none. */
struct err *gw_role_outcome(struct arena *a, const struct cl_site *site);

/* Logs the era in every group, and waits for the transactions that were
 * prepared before. *above is then at or above every write of earlier eras. */
struct err *gw_role_fence(
    struct gw_stmt *s, struct arena *a, uint32_t era, cl_stamp *above);
/* The last step of a promotion, after `at` has ended the replay. */
struct err *gw_role_become_primary(
    struct gw_stmt *s, struct arena *a, const struct gw_site_position *at);

#endif
