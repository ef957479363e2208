/* What the archiver knows of the standbys that follow its archive. */
#ifndef GATEWAY_BACKUP_FOLLOWERS_H
#define GATEWAY_BACKUP_FOLLOWERS_H

#include "cluster/backup/standbys.h"
#include "gateway/backup/job.h"

/* The largest encoding of a report. */
#define GW_REPORT_BYTES 84u

struct gw_followers {
	uint32_t due; /* calls until the reports are read again */
	/* The segments from here on must stay. It is 0 while the reports cannot
	 * be read. */
	cl_stamp needs_from;
	char note[CL_STANDBYS_MAX * GW_REPORT_BYTES];
};

/* Once for each pass: reads the reports if that is due, and shows them in the
 * job's status. `end` is the archive's. An error is only logged. */
void gw_followers_refresh(struct gw_followers *f, struct gw_job *j,
    struct arena *a, struct filestore *store, cl_stamp end);
void gw_followers_forget(struct gw_followers *f, struct gw_job *j);

#endif
