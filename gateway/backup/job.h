/* What a backup, the archiver and the scheduler have in common: a hold on the
 * nodes' history, a published status, and file work beside the loop. */
#ifndef GATEWAY_BACKUP_JOB_H
#define GATEWAY_BACKUP_JOB_H

#include "base/fiber.h"
#include "base/filestore.h"
#include "cluster/backup/omission.h"
#include "gateway/kv/source_versions.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/stmt.h"

/* One fiber, the owner, runs the job. A renewal sends the hold with the
 * status to the nodes, once a second and on request. */
struct gw_job {
	struct gw_worker *worker;
	struct world *world;
	struct arena *arena;

	/* The owner may change these at any time. */
	struct gw_stmt *stmt;
	struct gw_backup_status status;
	uint64_t hold_id;
	cl_stamp held;         /* history above it is kept; 0: none */
	uint64_t lasts_us;     /* of the hold, from each renewal */
	cl_stamp writes_until; /* as in struct cl_ownership; 0: unknown */
	/* Writes the hold's note in place of `status`, unless it is NULL. */
	void (*describe)(void *arg, struct buf *note);
	void *describe_arg;

	struct gw_renewal renewal;
	struct cond changed;
	uint64_t requested, sent; /* requests to publish */
	uint64_t obsolete_id;     /* of a hold that is to end; 0: none */
	bool ending, ended;
	struct arena *errors; /* of gw_job_offload; a root */
	bool in_store;        /* the owner waits for the store */
	/* Renewals during that wait, and how many make it a stall. */
	uint32_t waited, patience;
	char error[GW_BACKUP_TEXT_MAX];
	struct gw_round_gaps *gaps; /* of the last stamp; from gw_job_start */
};

/* Starts the job in `a`, which must last until gw_job_end has returned. */
struct gw_job *gw_job_start(struct gw_worker *w, struct arena *a,
    const char *directory, bool archive, uint64_t lasts_us);
/* Begins j->stmt with the newest catalog, which lasts as long as `a`. */
void gw_job_begin_pass(struct gw_job *j, struct arena *a, struct gw_ops *ops);
/* Sends the hold and waits for the nodes that are up. Deaf to cancel. */
void gw_job_publish(struct gw_job *j);
/* The same without waiting. */
void gw_job_publish_soon(struct gw_job *j);
/* Publishes the hold under another id, and then ends the old one. */
void gw_job_replace_hold(struct gw_job *j, uint64_t id);
/* Publishes the hold, and then ends the hold of a job that this one replaces.
 */
void gw_job_end_hold(struct gw_job *j, uint64_t id);
/* 55006: another job with that hold has reported `writing` to the nodes in the
 * last seconds. This is a failure detector: safety must not depend on it. */
struct err *gw_job_check_vacant(struct gw_job *j, struct arena *a, uint64_t id);
/* Publishes a final state, and ends the renewal. */
void gw_job_end(struct gw_job *j, enum gw_backup_state state);
/* Logs an event of the job with its directory and an error. */
void gw_job_log_error(
    const struct gw_job *j, const char *event, const struct err *e);
/* Forgets the errors and stalls before a unit of work that has succeeded. */
void gw_job_succeeded(struct gw_job *j);
/* Puts the error into the status; NULL removes it. */
void gw_job_set_error(struct gw_job *j, const struct err *e);
/* Sets the state GW_BACKUP_PARTIAL, with the tables as its error. */
void gw_job_set_partial(
    struct gw_job *j, struct arena *a, const struct cl_omissions *missing);

/* Takes a stamp at or above `at_least`, the cluster time and every acknowledged
 * commit; an archiver ignores commits that are stamped in the future. A job
 * that holds nothing first publishes a hold below that stamp. From
 * CL_FEATURE_PARTIAL_BACKUPS on, only the catalog must have a quorum. */
struct err *gw_job_take_stamp(
    struct gw_job *j, struct arena *a, cl_stamp at_least, cl_stamp *out);
/* Takes a stamp only to reach the quorums that it needs. A gateway that hears a
 * minority of the nodes must not replace a writer that they cannot hear. */
struct err *gw_job_reach_quorum(struct gw_job *j, struct arena *a);
/* Adds the groups with shards of the table to `missing` if they have had no
 * quorum for some seconds, or had none for the job's last stamp, and otherwise
 * to `others`. Does not yield. */
void gw_job_sort_groups(const struct gw_job *j, struct gw_raw_table t,
    struct cl_group_set *missing, struct cl_group_set *others);
/* Whether some group of the placement would count as missing there. */
bool gw_job_lacks_quorum(const struct gw_job *j, uint32_t placement);

/* Runs fn through filestore_offload. While the store stalls, the job does not
 * report `writing`, so that another gateway takes over. */
void gw_job_call(struct gw_job *j, void (*fn)(void *arg), void *arg);
/* Runs fn through gw_job_call, and copies its error into `a`. */
struct err *gw_job_offload(struct gw_job *j, struct arena *a,
    struct err *(*fn)(void *arg, struct arena *errors), void *arg);

#endif
