#include "gateway/backup/backup.h"

#include "base/log.h"
#include "base/log_text.h"
#include "base/metrics.h"
#include "gateway/kv/snapshot.h"
#include "sql/parse/redact.h"

#define LISTED_US (24 * 3600ull * 1000000) /* after the end */
/* A full disk can invalidate the stamp of a backup. So can a table that changes
 * its placement and is then dropped, and below level 9 any move. */
#define ATTEMPTS_MAX 5u

static struct err *
start(struct gw_job *j, struct arena *a, const struct gw_base_target *to,
    struct gw_copy *copy)
{
	TRY(gw_job_take_stamp(j, a, j->held, &copy->until));
	/* The backup reports its time in microseconds. Rounding up makes AS OF
	 * SYSTEM TIME show exactly its commits for that time. */
	copy->until = cl_stamp_of_us(cl_stamp_us(copy->until - 1) + 1);
	j->held = j->status.as_of = copy->until;
	TRY(gw_copy_plan(j, a, NULL, copy));
	if (!to->whole_only)
		gw_copy_allow_partial(j, a, copy);
	return gw_base_write(j, a, to, copy);
}

static struct err *
attempt(struct gw_job *j, struct arena *a, struct gw_base_target *to)
{
	struct gw_copy copy = {.since = 0};

	TRY(j->stmt->ops->resumed_term || to->unfinished.term
		? gw_base_resume(j, a, to, &copy)
		: start(j, a, to, &copy));
	if (!copy.omitted.n)
		return NULL;
	/* A script that ignores warnings must not take this backup for whole.
	 */
	j->status.state = GW_BACKUP_PARTIAL;
	return err_hint(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			    "the backup is partial: %s cannot be reached",
			    cl_omissions_text(&copy.omitted, a)),
	    "The files are kept, and the other tables can be restored from "
	    "them. Use a new directory for the next backup.");
}

struct err *
gw_backup_write(
    struct gw_job *j, struct arena *a, const struct gw_base_target *to)
{
	struct gw_base_target own = *to;

	for (unsigned n = 1;; n++) {
		struct err *e = attempt(j, a, &own);

		if (!e || !err_is(e, ERRCODE_SNAPSHOT_TOO_OLD))
			return e;
		if (n == ATTEMPTS_MAX)
			return err_hint(e,
			    "Retry the backup when no replicas are moving and "
			    "no node's disk is full.");
		/* A cancel ends the pause, and the check reports it. */
		(void)gw_stmt_backoff(j->stmt, n + 4);
		TRY(gw_stmt_breathe(j->stmt, a));
	}
}

static void
end_job(struct gw_job *j, const struct err *e)
{
	struct buf directory;
	bool partial = j->status.state == GW_BACKUP_PARTIAL;

	gw_job_set_error(j, e);
	/* A successor needs the history, and then ends this hold. */
	if (j->status.state == GW_BACKUP_RETRYING) {
		if (!j->held)
			j->lasts_us = 0;
		gw_job_end(j, GW_BACKUP_RETRYING);
		return;
	}
	if (e && !partial)
		j->status.directory =
		    sql_redact_urls(j->arena, j->status.directory);
	j->held = 0;
	j->lasts_us = LISTED_US;
	gw_job_end(j, partial ? GW_BACKUP_PARTIAL
		      : e     ? GW_BACKUP_FAILED
			      : GW_BACKUP_COMPLETED);
	if (e) {
		metric_inc(M_GW_BACKUPS_FAILED);
		gw_job_log_error(j, partial ? "partial" : "failed", e);
		return;
	}
	buf_init(&directory, j->arena);
	log_put_text(
	    &directory, "directory", j->status.directory, GW_BACKUP_TEXT_MAX);
	LOG(j->world, LOG_INFO, "backup", "completed", "rows=%llu bytes=%llu%s",
	    (unsigned long long)j->status.rows,
	    (unsigned long long)j->status.bytes, buf_cstr(&directory));
}

struct err *
gw_backup_run(struct gw_stmt *s, struct arena *a,
    const struct gw_base_target *to, struct gw_backup_result *out)
{
	struct gw_job *j;
	struct err *e;

	TRY(gw_snapshots_check(s->worker, a, "BACKUP"));
	j = gw_job_start(
	    s->worker, a, filestore_path(to->store), false, CL_JOB_LEASE_US);
	j->stmt = s;
	e = gw_backup_write(j, a, to);
	*out = (struct gw_backup_result){
	    j->status.as_of, j->status.rows, j->status.bytes};
	end_job(j, e);
	return e;
}

void
gw_backup_list(struct gw_stmt *s, struct arena *a,
    const struct gw_backup_status *status, const struct err *e)
{
	struct gw_job *j =
	    gw_job_start(s->worker, a, "", false, CL_JOB_LEASE_US);

	j->status = *status;
	end_job(j, e);
}

void
gw_backup_refused(struct gw_stmt *s, struct arena *a, const char *directory,
    const struct err *e)
{
	end_job(
	    gw_job_start(s->worker, a, directory, false, CL_JOB_LEASE_US), e);
}
