/* Writing all rows as of one stamp: a backup, or the base of an archive. */
#ifndef GATEWAY_BACKUP_BASE_H
#define GATEWAY_BACKUP_BASE_H

#include "cluster/backup/archive.h"
#include "cluster/backup/progress.h"
#include "gateway/backup/copy.h"

struct gw_base_target {
	struct filestore *store;
	struct cl_archive *archive; /* NULL: a backup of its own in the store */
	/* Called after each page, unless it is NULL. May yield. */
	struct err *(*between_pages)(void *arg, struct arena *a);
	void *arg;
	/* Bytes of rows in a file that a node writes; 0: the default. */
	uint64_t file_bytes;
	bool whole_only; /* an unreachable table leaves no partial backup */

	/* For a backup of its own, from CL_FEATURE_BACKUP_PIECES on. */
	uint32_t database; /* the only one to copy; 0: all */
	const char
	    *parent; /* address of an incremental backup's parent, or NULL */
	/* Unless it is 0, another gateway may continue the backup, by a session
	 * in this database. */
	uint32_t resumes_in;

	/* For a schedule or an archiver, whose successor finds the checkpoints
	 * by itself. While *stopping, a failure leaves the files to it. */
	const bool *stopping;
	struct cl_unfinished unfinished; /* to continue, if it has a term */
};

/* Copies the rows of a plan without `since`, and counts the progress in the
 * job's status. The job's hold must cover the plan's stamp. After an error the
 * files are removed. 72000: the nodes no longer have that state. */
struct err *gw_base_write(struct gw_job *j, struct arena *a,
    const struct gw_base_target *to, struct gw_copy *copy);

/* Continues to->unfinished, or else the stored backup for which the job's
 * session was opened. Fills in `to`, except for its store, and `copy`. Both
 * functions set the job's state to GW_BACKUP_RETRYING if they leave the backup
 * to another gateway. */
struct err *gw_base_resume(struct gw_job *j, struct arena *a,
    struct gw_base_target *to, struct gw_copy *copy);

#endif
