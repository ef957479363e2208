/* Taking a backup: every row of the cluster as of one stamp
 * (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_BACKUP_H
#define GATEWAY_BACKUP_BACKUP_H

#include "base/filestore.h"
#include "gateway/worker/stmt.h"

struct gw_backup_result {
	cl_stamp stamp;
	uint64_t rows;
	uint64_t bytes; /* in files */
};

/* Writes a backup into an empty store, in a fiber. Of the statement it needs
 * only what gw_stmt_begin fills in. After an error, the store holds nothing
 * that passes as a backup. */
struct err *gw_backup_run(struct gw_stmt *s, struct arena *a,
    struct filestore *store, struct gw_backup_result *out);
/* Lists and logs a backup that has failed before it had a store. */
void gw_backup_refused(struct gw_stmt *s, struct arena *a,
    const char *directory, const struct err *e);

#endif
