/* Taking a backup: every row of the cluster as of one stamp
 * (doc/internals/backup.md). */
#ifndef GATEWAY_BACKUP_BACKUP_H
#define GATEWAY_BACKUP_BACKUP_H

#include "gateway/backup/base.h"

struct gw_backup_result {
	cl_stamp stamp;
	uint64_t rows;
	uint64_t bytes; /* in files */
};

/* Writes a backup into an empty store, in a fiber. Of the statement it needs
 * only what gw_stmt_begin fills in. After an error, the store holds nothing
 * that passes as a whole backup. A partial one is kept, and reported as 57P03.
 */
struct err *gw_backup_run(struct gw_stmt *s, struct arena *a,
    const struct gw_base_target *to, struct gw_backup_result *out);
/* The same within the caller's job, whose status gets the result. Its state
 * becomes GW_BACKUP_PARTIAL if the error is that of a partial backup. */
struct err *gw_backup_write(
    struct gw_job *j, struct arena *a, const struct gw_base_target *to);
/* Lists and logs the outcome of such a backup. */
void gw_backup_list(struct gw_stmt *s, struct arena *a,
    const struct gw_backup_status *status, const struct err *e);
/* Lists and logs a backup that has failed before it had a store. */
void gw_backup_refused(struct gw_stmt *s, struct arena *a,
    const char *directory, const struct err *e);

#endif
