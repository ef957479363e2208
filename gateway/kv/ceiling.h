/* A ceiling is a timestamp at or above every commit that was acknowledged or
 * shown before a snapshot began. A deferred round finds it afterwards, and no
 * version above it is uncertain (doc/internals/snapshots.md, "Ceilings";
 * regress/model/ceiling.pml). */
#ifndef GATEWAY_KV_CEILING_H
#define GATEWAY_KV_CEILING_H

#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"

struct gw_ceiling {
	cl_stamp stamp;    /* 0: not known */
	uint64_t begun_us; /* monotonic; 0: it cannot be found */
	cl_stamp heard;    /* gw_process.heard at that time */
	struct list link;  /* while it is scheduled */
	uint32_t position; /* of its age in the round that is in flight */
	uint64_t due_us;   /* of its shared round; 0: it was never scheduled */
};

/* Notes that the snapshot begins now. */
void gw_ceiling_begin(struct gw_ceiling *c, struct gw_worker *w);
/* Lets a shared round find the ceiling in a few milliseconds. Only the first
 * call counts. `c` must stay in place until gw_ceiling_cancel, which may also
 * be called without this. */
void gw_ceiling_schedule(struct gw_ceiling *c, struct gw_worker *w);
void gw_ceiling_cancel(struct gw_ceiling *c);
/* Takes a round at once, unless the ceiling is known. Yields. The ceiling stays
 * unknown if the answers miss a quorum. */
void gw_ceiling_find(struct gw_ceiling *c, const struct gw_stmt *s);

#endif
