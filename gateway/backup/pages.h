/* Copies the rows of a backup as the pages of a task (doc/internals/backup.md).
 * A node writes a page into a file of its own, or returns its rows. */
#ifndef GATEWAY_BACKUP_PAGES_H
#define GATEWAY_BACKUP_PAGES_H

#include "cluster/backup/export.h"
#include "gateway/backup/copy.h"
#include "gateway/task/stored.h"

struct gw_backup_pages {
	struct gw_job *job;
	struct gw_task *task;
	struct cl_backup *backup;
	const char *address;
	uint64_t file_bytes;     /* of the rows in one file */
	const struct map *large; /* has the ids of the tables for such files */
	/* Called several times a second. May yield. */
	struct err *(*tick)(void *arg, struct arena *a);
	void *arg;
	/* NULL if the backup takes no checkpoints. */
	struct gw_stored *stored;
	struct str
	    positions; /* of the checkpoint that a successor starts from */
};

/* As gw_copy_rows without `since`, from CL_FEATURE_TASKS on. */
struct err *gw_backup_pages_run(
    const struct gw_backup_pages *how, struct arena *a, struct gw_copy *copy);

#endif
