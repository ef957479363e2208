/* What a backup and the archiver have in common: a hold on the nodes' history,
 * a published status, and file work beside the loop. */
#ifndef GATEWAY_BACKUP_JOB_H
#define GATEWAY_BACKUP_JOB_H

#include "base/fiber.h"
#include "base/filestore.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/worker/stmt.h"

/* One fiber, the owner, runs the job. A second one sends the hold with the
 * status to the nodes, once a second and on request. */
struct gw_job {
	struct gw_worker *worker;
	struct world *world;
	struct arena *arena;

	/* The owner may change these at any time. */
	struct gw_stmt *stmt;
	struct gw_backup_status status;
	uint64_t hold_id;
	cl_stamp held;     /* history above it is kept; 0: none */
	uint64_t lasts_us; /* of the hold, from each renewal */

	struct cond changed;
	uint64_t requested, sent; /* requests to publish */
	uint64_t obsolete_id;     /* of a hold that is to end; 0: none */
	bool ending, ended;
	char error[GW_BACKUP_TEXT_MAX];
};

/* Starts the job in `a`, which must last until gw_job_end has returned. */
struct gw_job *gw_job_start(struct gw_worker *w, struct arena *a,
    const char *directory, bool archive, uint64_t lasts_us);
/* Sends the hold and waits for the nodes that are up. Deaf to cancel. */
void gw_job_publish(struct gw_job *j);
/* Publishes the hold under another id, and then ends the old one. */
void gw_job_replace_hold(struct gw_job *j, uint64_t id);
/* Publishes a final state, and ends the second fiber. */
void gw_job_end(struct gw_job *j, enum gw_backup_state state);
/* Logs an event of the job with its directory and an error. */
void gw_job_log_error(
    const struct gw_job *j, const char *event, const struct err *e);
/* Puts the error into the status; NULL removes it. */
void gw_job_set_error(struct gw_job *j, const struct err *e);

/* Takes a stamp at or above `at_least`, the cluster time and every acknowledged
 * commit; an archiver ignores commits that are stamped in the future. A job
 * that holds nothing first publishes a hold below that stamp. */
struct err *gw_job_take_stamp(
    struct gw_job *j, struct arena *a, cl_stamp at_least, cl_stamp *out);

/* Runs fn through filestore_offload, and copies its error into `a`. */
struct err *gw_job_offload(struct gw_job *j, struct arena *a,
    struct err *(*fn)(void *arg, struct arena *errors), void *arg);

#endif
