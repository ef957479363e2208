/* Writing one segment of an archive. */
#ifndef GATEWAY_BACKUP_SEGMENT_H
#define GATEWAY_BACKUP_SEGMENT_H

#include "cluster/backup/archive.h"
#include "gateway/backup/copy.h"

/* Copies the versions of a planned interval, which starts at the archive's
 * end, and commits them. After an error of the cluster, the archive is
 * unchanged and usable.
 *
 * With copy->reach it also catches up on the tables that the chain has omitted.
 * *needs_base: such a table answers again, but only a new base can add it. */
struct err *gw_segment_write(struct gw_job *j, struct arena *a,
    struct cl_archive *archive, struct gw_copy *copy, bool *needs_base);
/* Returns the stamp above which the next segments need the nodes' history. */
cl_stamp gw_segment_needs_from(const struct cl_archive *archive);

#endif
