/* Decides which tables a job leaves out as unreachable, and bounds the time
 * that it spends on them (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_REACH_H
#define GATEWAY_BACKUP_REACH_H

#include "gateway/backup/job.h"
#include "gateway/kv/source_versions.h"

/* What one copy has learned about the placements. */
struct gw_reach;

/* For reads as of `stamp`. It lives in `a`. */
struct gw_reach *gw_reach_new(
    struct gw_job *j, struct arena *a, cl_stamp stamp);
/* Whether a short read of the table gets an answer. Yields. */
bool gw_reach_probe(struct gw_reach *r, struct gw_raw_table t);
/* Whether to start a scan of the table. It probes the table if another one in
 * its placement has failed. */
bool gw_reach_expects(struct gw_reach *r, struct gw_raw_table t);
/* Whether a scan's error means that the table is unreachable, and not that the
 * job has to end. */
bool gw_reach_explains(
    struct gw_reach *r, struct gw_raw_table t, const struct err *e);

#endif
