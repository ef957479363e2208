/* A leader's record of how far its group had come at past moments of the
 * monotonic clock. It tells a strict read which newer versions may have been
 * acknowledged before its snapshot began (doc/internals/snapshots.md). A node
 * has another one for the newest write in all its logs. */
#ifndef STORAGE_STATE_TIMELINE_H
#define STORAGE_STATE_TIMELINE_H

#include "cluster/stamp.h"

/* Upper bounds for one moment. */
struct st_moment {
	cl_stamp applied; /* of the entries that were applied */
	/* Of those, and of the commits of the transactions that were prepared
	 * then and have been resolved since. */
	cl_stamp committed;
};

/* Zeroed, it is empty. Its size is limited: older moments are less exact. */
struct st_timeline {
	struct st_timeline_span *spans; /* oldest first */
	uint32_t n, cap;
};

/* Notes that the entries up to that timestamp are applied. */
void st_timeline_add(
    struct st_timeline *t, struct arena *a, uint64_t now_us, cl_stamp applied);
/* Notes the commit timestamp of a transaction, by that of its last Prepare. */
void st_timeline_resolve(
    struct st_timeline *t, cl_stamp prepared, cl_stamp committed);
/* Returns false if the timeline begins after that time. */
bool st_timeline_at(
    const struct st_timeline *t, uint64_t us, struct st_moment *out);

#endif
