/* Decides which shards a job leaves out as unreachable, and bounds the time
 * that it spends on them (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_REACH_H
#define GATEWAY_BACKUP_REACH_H

#include "gateway/backup/job.h"
#include "gateway/kv/source_versions.h"

/* What one copy has learned about the placements. */
struct gw_reach;

/* For reads as of `stamp`. It lives in `a`. `catches_up`: a later copy adds
 * what this one omits. */
struct gw_reach *gw_reach_new(
    struct gw_job *j, struct arena *a, cl_stamp stamp, bool catches_up);

/* When short reads test the groups that seem to have a quorum. */
enum gw_probing {
	GW_PROBE_NEVER,
	/* Another table of the placement has failed, or an archiver may meet
	 * the transactions of a group without a quorum. */
	GW_PROBE_IN_DOUBT,
	GW_PROBE_ALWAYS
};

/* Finds the table's unreachable groups, apart from the skipped ones, which may
 * be NULL. Returns whether there are any. May yield. */
bool gw_reach_misses(struct gw_reach *r, struct gw_raw_table t,
    const struct cl_group_set *skipped, enum gw_probing when,
    struct cl_group_set *missing);
/* Whether a catch-up could read some of what `o`, one of `all`, omits. If so,
 * it has to skip the groups in *skipped. Yields. */
bool gw_reach_has_returned(struct gw_reach *r, const struct cl_omissions *all,
    const struct cl_omission *o, struct cl_group_set *skipped);
/* Whether a scan's error means that the table is unreachable, and not that the
 * job has to end. */
bool gw_reach_explains(struct gw_reach *r, const struct err *e);

#endif
