/* Lets the nodes write the large tables of a backup into its store
 * (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_ON_NODES_H
#define GATEWAY_BACKUP_ON_NODES_H

#include "cluster/backup/export.h"
#include "gateway/backup/copy.h"
#include "gateway/task/task.h"

struct gw_on_nodes {
	struct gw_job *job;
	struct gw_task *task;
	struct cl_backup *backup;
	uint64_t file_bytes;     /* of the rows in one file */
	const struct map *large; /* has the ids of the tables for the nodes */
	/* Called after each file. May yield. */
	struct err *(*after_file)(void *arg, struct arena *a);
	void *arg;
};

/* Takes the tables that the nodes have written out of copy->tables. The others
 * stay for the gateway, also if a node has failed or cannot use the store. */
struct err *gw_backup_on_nodes(
    const struct gw_on_nodes *how, struct arena *a, struct gw_copy *copy);

#endif
