/* The reports that standbys leave in an archive, one file each. By them the
 * primary keeps the segments that a standby needs, and shows its lag. The rules
 * of reader.h apply. */
#ifndef CLUSTER_BACKUP_STANDBYS_H
#define CLUSTER_BACKUP_STANDBYS_H

#include "base/buf.h"
#include "base/filestore.h"
#include "cluster/stamp.h"

#define CL_STANDBYS_MAX 32u
/* A report that is so much older than the archive's end no longer counts. */
#define CL_STANDBY_SILENCE CL_STAMP_OF_MS(UINT64_C(7) * 24 * 3600 * 1000)

struct cl_standby_report {
	struct str name;
	uint32_t level;    /* the highest that all its nodes support */
	cl_stamp position; /* it has applied the archive up to here */
	cl_stamp seen_end; /* the archive's end when it wrote the report */
};

struct cl_standby_reports {
	struct cl_standby_report items[CL_STANDBYS_MAX];
	uint32_t n;
};

/* These two do not block. The second marks the cursor as bad if the bytes are
 * malformed, and the name is a view. */
void cl_standby_report_put(struct buf *b, const struct cl_standby_report *r);
struct cl_standby_report cl_standby_report_get(struct cur *c);

struct err *cl_standby_report_write(
    struct filestore *s, struct arena *a, const struct cl_standby_report *r);
struct err *cl_standby_report_remove(
    struct filestore *s, struct arena *a, struct str name);
/* Leaves out damaged reports, and those that are too old for `end`. */
struct err *cl_standby_reports_read(struct filestore *s, struct arena *a,
    cl_stamp end, struct cl_standby_reports *out);

#endif
