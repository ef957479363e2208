/* Makes a backup below CL_FEATURE_TASKS yield to writers
 * (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_PACE_H
#define GATEWAY_BACKUP_PACE_H

#include "gateway/kv/everyone.h"
#include "gateway/worker/stmt.h"

struct gw_pace {
	struct gw_stmt *stmt;
	struct arena *arena;      /* of the probe */
	struct gw_everyone probe; /* asks for the nodes' newest writes */
	cl_stamp newest;          /* that a probe has found; 0: none yet */
	uint64_t since_us;        /* when the present period of work began */
	uint64_t owed_us;         /* the pause that is due */
};

/* `p` stays in place until gw_pace_end, which must precede the end of `a`. */
void gw_pace_begin(struct gw_pace *p, struct gw_stmt *s, struct arena *a);
/* Called after each page. Sleeps if the cluster has been taking writes. A
 * cancel or a timeout ends the pause, and is returned. */
struct err *gw_pace_step(struct gw_pace *p, struct arena *a);
void gw_pace_end(struct gw_pace *p);

#endif
