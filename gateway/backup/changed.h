/* Asks the leaders of all Raft groups which tables have versions in an interval
 * (doc/internals/backup.md, "Changed tables"). */
#ifndef GATEWAY_BACKUP_CHANGED_H
#define GATEWAY_BACKUP_CHANGED_H

#include "gateway/backup/job.h"

/* A table of `catalog` has no version in the interval, unless:
 *
 * - it is in `tables`;
 * - it is in one of the `placements`, for which some leader has not answered;
 * - it is moving to another placement;
 * - its catalog object has changed after the version `asked`. */
struct gw_changed {
	const struct cl_catalog *catalog;
	uint64_t asked; /* not below the catalog's floor */
	uint32_t *tables, *placements;
	uint32_t n_tables, n_placements;
};

/* Returns NULL if nothing could be learned. The result lives in `a`, and may
 * have duplicates. Yields; a cancel only ends the wait. */
const struct gw_changed *gw_changed_find(
    struct gw_job *j, struct arena *a, cl_stamp since, cl_stamp until);

#endif
