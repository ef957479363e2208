/* One run of a job: a fiber that claims the due time, runs the command and
 * records the result in cron.job_run_details. */
#ifndef GATEWAY_CRON_RUN_H
#define GATEWAY_CRON_RUN_H

#include "gateway/replication/client.h"
#include "gateway/replication/owner.h"
#include "gateway/txn/term.h"

/* What the launcher shares with its runs. It outlasts them. */
struct gw_cron_launch {
	struct gw_worker *worker;
	struct arena *arena;
	struct gw_owner owner; /* of the lock */
	struct gw_term term;
	uint32_t database; /* of the extension */
	bool log_run, log_statement, superuser_jobs;
	bool ending; /* a run may set it too, if it finds the term ended */
	/* Called in the fiber of each run, as its last step. */
	void (*ended)(struct gw_cron_launch *l, int64_t job);
};

struct gw_cron_run;

struct gw_cron_run *gw_cron_run_start(
    struct gw_cron_launch *l, int64_t job, uint64_t due_us);
/* Cancels the command, or keeps it from starting. Does not yield. */
void gw_cron_run_cancel(struct gw_cron_run *r);

/* Opens a superuser's session in the extension's database, in `a`. After an
 * error *out is NULL. */
struct err *gw_cron_connect(struct gw_cron_launch *l, struct arena *a,
    const struct gw_term *term, struct gw_client **out);
/* Logs that the launcher or a run of `job` cannot go on; 0 is no job. */
void gw_cron_log_error(
    const struct gw_cron_launch *l, int64_t job, const struct err *e);

#endif
