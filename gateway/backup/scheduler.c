/* Each pass starts from the file SCHEDULE, so the scheduler has no state that a
 * restart could lose. Times are cluster times, which outvote one wrong clock.
 */
#include "gateway/backup/scheduler.h"

#include "base/filestore_keys.h"
#include "base/metrics.h"
#include "cluster/backup/backup_set.h"
#include "cluster/loss.h"
#include "gateway/backup/backup.h"
#include "gateway/backup/reach.h"
#include "gateway/kv/expiry.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/options.h"

#define SECOND       UINT64_C(1000000)
#define WAITING_US   (60 * SECOND) /* between checks of the newest backup */
#define STANDBY_US   (2 * SECOND)
#define RETRY_MIN_US SECOND
#define RETRY_MAX_US (300 * SECOND)
/* A backup from further in the future was taken while the clocks were wrong. */
#define FUTURE_US (3600 * SECOND)

struct gw_scheduler {
	struct gw_worker *worker;
	struct world *world;
	struct arena *arena;
	struct gw_scheduler_conf conf;
	struct gw_job *job;
	struct gw_ops ops;
	struct gw_stmt stmt;
	uint64_t pause_us; /* until the next pass */
	uint64_t retry_us; /* the last pause after a failure; 0: none */
	bool unfit_parent; /* the last attempt could not use its parent */
	uint64_t seen;     /* number of the last attempt, as of the last pass */

	/* Of one pass. The set's arena is a root, because it changes threads.
	 */
	struct cl_backup_set set;
	uint64_t now_us;
	uint64_t expired_us; /* earlier backups may be removed; 0: none */
	struct filestore *folder;
	struct cl_unfinished unfinished; /* in that folder */
	const char *parent; /* of the attempt; NULL: it is a full backup */
	const struct cl_set_attempt *newest;
	struct cl_backup_report report; /* of `newest` */
	struct cl_omissions omitted;    /* by the last backup */

	struct fiber *fiber;
	bool stopping;
	bool left; /* a successor needs the hold, to continue the backup */
	void (*stopped)(void *arg);
	void *stopped_arg;
};

/* ---- beside the loop ---- */

static struct err *
open_set(void *arg, struct arena *a)
{
	struct gw_scheduler *sc = arg;

	/* Locking opens the path again, which a mount may have changed. */
	struct err *e = filestore_lock(sc->conf.store, a);

	if (!e)
		filestore_unlock(sc->conf.store);
	else if (err_is(e, FILESTORE_MISSING))
		return e;
	return cl_set_open(&sc->set);
}

static struct err *
find_newest(void *arg, struct arena *a)
{
	struct gw_scheduler *sc = arg;

	(void)a;
	TRY(cl_set_find_whole(&sc->set, 1, &sc->newest, &sc->report));
	if (sc->set.n && sc->newest != &sc->set.backups[sc->set.n - 1])
		sc->omitted = cl_set_omitted(&sc->set);
	return NULL;
}

/* Whether another process has left its attempt at a checkpoint. */
static bool
find_unfinished(struct gw_scheduler *sc, struct arena *a)
{
	struct cl_backup_set *s = &sc->set;
	const char *parent = sc->unfinished.source.parent;

	sc->unfinished.term = 0;
	if (!s->writer || s->writer == sc->job->hold_id ||
	    filestore_sub(s->store, s->arena, cl_set_folder(s, &s->last), false,
		&sc->folder))
		return false;
	sc->unfinished = cl_backup_unfinished(sc->folder, a, 0);
	sc->parent =
	    *parent ? filestore_join(s->arena, filestore_path(s->store), parent)
		    : NULL;
	return sc->unfinished.term != 0;
}

static struct err *
begin_attempt(void *arg, struct arena *a)
{
	struct gw_scheduler *sc = arg;
	struct cl_backup_set *s = &sc->set;

	if (find_unfinished(sc, a))
		return cl_set_continue(s, sc->job->hold_id);
	TRY(cl_set_begin(s, sc->job->hold_id, sc->now_us));
	/* This makes room. The sweep after the attempt reports errors. */
	(void)cl_set_sweep(s);
	TRY(cl_set_find_parent(
	    s, sc->unfit_parent ? 0 : sc->conf.incrementals, &sc->parent));
	return filestore_sub(
	    s->store, s->arena, cl_set_folder(s, &s->last), true, &sc->folder);
}

static struct err *
commit_attempt(void *arg, struct arena *a)
{
	struct gw_scheduler *sc = arg;

	(void)a;
	return cl_set_commit(&sc->set);
}

/* Also follows a failed attempt, since the store may be full. */
static struct err *
clean_up(void *arg, struct arena *a)
{
	struct gw_scheduler *sc = arg;
	struct cl_backup_set *s = &sc->set;
	uint64_t own = s->last.number;

	(void)a;
	TRY(cl_set_open(s));
	/* A change of SCHEDULE would fence another gateway's attempt. */
	if (s->last.number == own &&
	    (!s->writer || s->writer == sc->job->hold_id) && sc->expired_us)
		TRY(cl_set_expire(s, sc->expired_us, sc->conf.keep));
	return cl_set_sweep(s);
}

static void
close_set(void *arg)
{
	struct gw_scheduler *sc = arg;

	if (sc->set.arena)
		arena_free(sc->set.arena);
	sc->set.arena = NULL;
}

/* ---- one pass ---- */

static void
read_clock(struct gw_scheduler *sc)
{
	sc->now_us = gw_peers_time_us(sc->worker->peers);
}

/* One backup makes up for all missed times. The first one is due at once. */
static uint64_t
due_after(const struct gw_scheduler *sc, const struct cl_set_attempt *backup)
{
	if (backup && backup->started_us <= sc->now_us + FUTURE_US)
		return cron_next(&sc->conf.times, backup->started_us);
	return sc->set.created_us < sc->now_us ? sc->set.created_us
					       : sc->now_us;
}

/* Only a whole backup counts for the metrics. */
static struct err *
show_newest(struct gw_scheduler *sc, struct arena *a)
{
	struct gw_backup_status *status = &sc->job->status;

	TRY(gw_job_offload(sc->job, a, find_newest, sc));
	if (!sc->newest)
		sc->report = (struct cl_backup_report){0};
	status->as_of = sc->report.source.stamp;
	status->rows = sc->report.in_bases.rows;
	status->bytes = sc->report.in_bases.stored;
	metric_set(M_GW_BACKUP_TIME,
	    sc->newest ? (int64_t)(cl_stamp_us(status->as_of) / SECOND) : 1);
	/* Until SCHEDULE exists, nothing records since when a backup is due. */
	metric_set(M_GW_BACKUP_DUE,
	    sc->set.last.number ? (int64_t)(due_after(sc, sc->newest) / SECOND)
				: 1);
	return NULL;
}

/* Writes and commits the backup, and lists it in a row of its own. */
static struct err *
write_backup(struct gw_scheduler *sc, struct arena *a)
{
	struct gw_job *j = sc->job;
	struct gw_backup_status before = j->status, row;
	struct err *e, *outcome;

	j->status.state = GW_BACKUP_RUNNING;
	j->status.as_of = j->status.rows = j->status.bytes =
	    j->status.permille = 0;
	e = outcome = gw_backup_write(j, a,
	    &(struct gw_base_target){.store = sc->folder,
		.parent = sc->parent,
		.stopping = &sc->stopping,
		.unfinished = sc->unfinished});
	if (j->status.state == GW_BACKUP_RETRYING) {
		sc->left = sc->stopping;
		j->status = before;
		return e;
	}
	sc->unfit_parent =
	    e && sc->parent && err_is(e, ERRCODE_INVALID_PARAMETER_VALUE);
	if (!e || j->status.state == GW_BACKUP_PARTIAL)
		e = gw_job_offload(j, a, commit_attempt, sc);
	row = j->status;
	if (e) {
		outcome = e;
		row.state = GW_BACKUP_FAILED;
	}
	row.started_us = sc->set.last.started_us;
	row.directory = str_c(filestore_path(sc->folder));
	row.schedule = STR_NONE;
	j->held = 0;
	if (outcome)
		j->status = before;
	gw_backup_list(&sc->stmt, a, &row, outcome);
	return e;
}

static void
follow_options(struct gw_scheduler *sc)
{
	struct gw_scheduler_conf *c = &sc->conf;

	c->retention_us =
	    gw_retention_or(sc->worker, "backup.retention", c->retention_us);
	c->keep = (uint32_t)gw_retention_or(sc->worker, "backup.keep", c->keep);
	c->incrementals = (uint32_t)gw_option_or(
	    sc->worker, "backup.incrementals", c->incrementals);
}

/* 55006: another gateway is taking the backup. */
static struct err *
back_up(struct gw_scheduler *sc, struct arena *a)
{
	struct gw_job *j = sc->job;
	struct err *e, *untidy;

	TRY(gw_job_check_vacant(j, a, sc->set.writer));
	j->status.writing = true;
	TRY(gw_job_reach_quorum(j, a));
	TRY(gw_job_check_vacant(j, a, sc->set.writer));
	read_clock(sc);
	/* The estimate of the cluster time may step back a little. */
	if (sc->now_us < j->status.due_us)
		sc->now_us = j->status.due_us;
	TRY(gw_job_offload(j, a, begin_attempt, sc));
	if (sc->set.last.number == 1)
		TRY(show_newest(sc, a));
	e = write_backup(sc, a);
	if (fiber_cancelled(sc->fiber))
		return e;
	if (!e)
		gw_job_succeeded(j);
	follow_options(sc); /* a backup can take hours */
	sc->expired_us =
	    gw_expired_before(sc->worker, a, sc->now_us, sc->conf.retention_us);
	/* Only earlier backups have the lost shards. */
	if (cl_catalog_has_loss(gw_catalog_now(sc->worker->catalog)))
		sc->expired_us = 0;
	untidy = gw_job_offload(j, a, clean_up, sc);
	if (untidy && !e && !err_is(untidy, FILESTORE_CHANGED)) {
		gw_job_set_error(j, untidy);
		gw_job_log_error(j, "not_removed", untidy);
	}
	return e;
}

/* A partial backup is repeated once one of its missing tables answers, or has
 * been dropped. The pause limits the backups for a table that comes and goes.
 */
static bool
can_do_better(struct gw_scheduler *sc, struct arena *a)
{
	const struct cl_backup_set *s = &sc->set;
	struct gw_reach *reach;
	cl_stamp stamp;

	if (!sc->omitted.n ||
	    sc->now_us < s->backups[s->n - 1].started_us + WAITING_US ||
	    gw_job_take_stamp(sc->job, a, 0, &stamp))
		return false;
	reach = gw_reach_new(sc->job, a, stamp, false);
	for (uint32_t i = 0; i < sc->omitted.n; i++) {
		struct gw_raw_table t = {.id = sc->omitted.items[i].id};
		struct cl_group_set missing;

		if (!cl_catalog_rows_of(sc->stmt.catalog, t.id, &t.placement) ||
		    !gw_reach_misses(reach, t, NULL, GW_PROBE_ALWAYS, &missing))
			return true;
	}
	return false;
}

static struct err *
run_pass(struct gw_scheduler *sc, struct arena *a)
{
	struct gw_backup_status *status = &sc->job->status;
	struct cl_backup_set *s = &sc->set;
	struct err *unchecked = NULL;

	TRY(gw_snapshots_check(sc->worker, a, "a backup schedule"));
	TRY(gw_need(sc->worker, a, GW_NEED_BACKUP_SCHEDULE));
	status->schedule = str_c(sc->conf.schedule);
	read_clock(sc);
	*s = (struct cl_backup_set){.store = sc->conf.store,
	    .arena = arena_new(NULL, "backup set"),
	    .id = (uint32_t)world_random_u64(sc->world),
	    .created_us = sc->now_us};
	memcpy(s->cluster, cl_catalog_cluster(sc->stmt.catalog)->id,
	    sizeof s->cluster);
	TRY(gw_job_offload(sc->job, a, open_set, sc));
	read_clock(sc);
	status->due_us = due_after(sc, s->n ? &s->backups[s->n - 1] : NULL);
	sc->omitted = (struct cl_omissions){0};
	/* A standby polls often, so it checks each backup only once. */
	if (status->state != GW_BACKUP_STANDBY || !s->writer ||
	    s->last.number != sc->seen)
		unchecked = show_newest(sc, a);
	sc->seen = s->last.number;
	sc->pause_us = 0;
	if (status->due_us > sc->now_us && can_do_better(sc, a))
		status->due_us = sc->now_us;
	if (status->due_us <= sc->now_us)
		return back_up(sc, a);
	sc->pause_us = status->due_us - sc->now_us;
	if (sc->pause_us > WAITING_US)
		sc->pause_us = WAITING_US;
	return unchecked;
}

static void
failed(struct gw_scheduler *sc, const struct err *e)
{
	sc->retry_us = sc->retry_us ? 2 * sc->retry_us : RETRY_MIN_US;
	if (sc->retry_us > RETRY_MAX_US)
		sc->retry_us = RETRY_MAX_US;
	sc->pause_us = sc->retry_us;
	sc->job->status.state = GW_BACKUP_RETRYING;
	gw_job_set_error(sc->job, e);
	gw_job_log_error(sc->job, "retrying", e);
}

static void
pass(struct gw_scheduler *sc)
{
	struct arena *a = arena_new(sc->arena, "schedule pass");
	struct gw_job *j = sc->job;
	struct err *e;

	follow_options(sc);
	gw_job_begin_pass(j, a, &sc->ops);
	e = run_pass(sc, a);
	/* A user can cancel a backup, but not the schedule. */
	if (!sc->stopping)
		fiber_uncancel(sc->fiber);
	if (!sc->left)
		j->held = 0;
	j->status.writing = false;
	if (j->status.state == GW_BACKUP_RETRYING ||
	    j->status.state == GW_BACKUP_PARTIAL)
		gw_job_set_error(j, NULL);
	if (!e) {
		sc->retry_us = 0;
		j->status.state = GW_BACKUP_WAITING;
		if (sc->omitted.n && sc->pause_us)
			gw_job_set_partial(j, a, &sc->omitted);
	} else if (err_is(e, ERRCODE_OBJECT_IN_USE)) {
		sc->pause_us = STANDBY_US;
		j->status.state = GW_BACKUP_STANDBY;
	} else if (!fiber_cancelled(sc->fiber)) {
		failed(sc, e);
	}
	gw_job_call(j, close_set, sc);
	if (sc->pause_us)
		gw_job_publish(j);
	arena_free(a);
}

static void
scheduler_fiber(void *arg)
{
	struct gw_scheduler *sc = arg;

	if (gw_catalog_wait(sc->worker->catalog, 1, WORLD_FOREVER)) {
		sc->job = gw_job_start(sc->worker, sc->arena,
		    filestore_path(sc->conf.store), false, CL_JOB_LEASE_US);
		sc->job->stmt = &sc->stmt;
		do
			pass(sc);
		while (fiber_sleep(sc->world, world_mono_us(sc->world) +
						  sc->pause_us) != WAKE_CANCEL);
		if (!sc->left)
			sc->job->lasts_us = 0;
		gw_job_end(sc->job, GW_BACKUP_STOPPED);
	}
	if (sc->stopped)
		world_post(sc->world, sc->stopped, sc->stopped_arg);
}

/* An archive must be alone in its directory. */
static bool
is_within(const char *path, const char *archive)
{
	size_t n = strlen(archive);

	while (n && archive[n - 1] == '/')
		n--;
	return n && strncmp(path, archive, n) == 0 &&
	       (!path[n] || path[n] == '/');
}

struct err *
gw_scheduler_configure(
    struct arena *a, const struct conf *c, struct gw_scheduler_conf *out)
{
	const char *to = conf_text(c, "backup.to");

	*out = (struct gw_scheduler_conf){
	    .schedule = conf_text(c, "backup.schedule"),
	    .retention_us = (uint64_t)conf_int(c, "backup.retention"),
	    .keep = (uint32_t)conf_int(c, "backup.keep"),
	    .incrementals = (uint32_t)conf_int(c, "backup.incrementals")};
	if (!*out->schedule != !*to)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "backup.schedule and backup.to must be set together");
	if (!*to)
		return NULL;
	if (is_within(to, conf_text(c, "archive")))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "backup.to must be outside the archive");
	TRY(cron_parse(a, out->schedule, &out->times));
	TRY(filestore_open(a, to, true, &out->store));
	filestore_follow_reloads(out->store);
	return NULL;
}

struct gw_scheduler *
gw_scheduler_start(struct gw_worker *w, const struct gw_scheduler_conf *conf)
{
	struct arena *a = arena_new(w->world->arena, "scheduler");
	struct gw_scheduler *sc = NEW(a, struct gw_scheduler);

	*sc = (struct gw_scheduler){
	    .worker = w, .world = w->world, .arena = a, .conf = *conf};
	metric_set(M_GW_BACKUP_TIME, 1);
	metric_set(M_GW_BACKUP_DUE, 1);
	gw_ops_init(&sc->ops, w);
	arena_cleanup(a, close_set, sc);
	sc->fiber = fiber_spawn(
	    w->world, "scheduler", FIBER_STACK_GATEWAY, scheduler_fiber, sc);
	return sc;
}

void
gw_scheduler_stop(
    struct gw_scheduler *sc, void (*stopped)(void *arg), void *arg)
{
	sc->stopped = stopped;
	sc->stopped_arg = arg;
	sc->stopping = true;
	fiber_cancel(sc->fiber);
}
