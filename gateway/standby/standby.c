/* The fiber rests while the cluster is a primary that owns its archive. In any
 * other role it runs passes, each of which starts from the stored state. */
#include "gateway/standby/driver.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/order.h"
#include "cluster/backup/archive.h"
#include "cluster/backup/reader.h"
#include "cluster/backup/standbys.h"
#include "gateway/schema/ddl.h"
#include "gateway/session/services.h"
#include "gateway/standby/definitions.h"
#include "gateway/standby/role.h"
#include "gateway/standby/rows.h"
#include "gateway/worker/options.h"

#define POLL_US       500000u
#define URGENT_US     50000u /* between the passes of a change of roles */
#define REPORT_US     1000000u
#define RETRY_MIN_US  100000u
#define RETRY_MAX_US  (5u * 1000000u)
#define LISTED_US     (30u * 1000000u) /* how long a dead gateway is listed */
#define STRETCH_BYTES (8u << 20)

struct gw_standby {
	struct gw_driver d;
	struct gw_archiver *archiver;
	struct arena *arena, *job_arena;
	struct arena *head; /* a root, for d.view */
	uint64_t retry_us;  /* 0: the last pass succeeded */
	uint64_t report_us;
	cl_stamp reported;
	struct cl_site seen; /* only its numbers */

	struct fiber *fiber;
	bool stopping;
	void (*stopped)(void *arg);
	void *stopped_arg;
};

/* ---- beside the loop ---- */

static struct err *
read_head(void *arg, struct arena *errors)
{
	struct gw_standby *sb = arg;
	struct err *e = cl_archive_view(sb->d.store, sb->head,
	    cl_site_archive_id(sb->d.cluster), &sb->d.view);

	return e ? err_copy(errors, e) : NULL;
}

struct archive_call {
	struct gw_driver *d;
	struct err *(*fn)(struct gw_driver *d, struct arena *errors,
	    struct cl_archive *archive, void *arg);
	void *arg;
};

static struct err *
call_with_archive(void *arg, struct arena *errors)
{
	const struct archive_call *c = arg;
	struct cl_archive *archive;
	struct err *e;

	TRY(cl_archive_open(
	    c->d->store, errors, cl_site_archive_id(c->d->cluster), &archive));
	e = c->fn(c->d, errors, archive, c->arg);
	cl_archive_free(archive);
	return e;
}

struct err *
gw_driver_with_archive(struct gw_driver *d, struct arena *a,
    struct err *(*fn)(struct gw_driver *d, struct arena *errors,
	struct cl_archive *archive, void *arg),
    void *arg)
{
	return gw_job_offload(
	    d->job, a, call_with_archive, &(struct archive_call){d, fn, arg});
}

struct reporting {
	struct filestore *store;
	struct cl_standby_report report;
};

static struct err *
write_report(void *arg, struct arena *errors)
{
	const struct reporting *r = arg;

	return cl_standby_report_write(r->store, errors, &r->report);
}

/* ---- one pass ---- */

static uint32_t
supported_level(const struct cl_catalog *c)
{
	uint32_t level = CL_FEATURE_LEVEL;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (o->u.member.level < level)
			level = o->u.member.level;
	return level;
}

/* A standby that may only read the store works without reports. */
static void
report(struct gw_standby *sb, struct arena *a)
{
	struct gw_driver *d = &sb->d;
	uint64_t now = world_mono_us(d->worker->world);
	struct reporting r = {
	    d->store, {d->cluster->site.name, supported_level(d->stmt.catalog),
			  d->position.stamp, d->view.end}};
	struct err *e;

	if (now < sb->report_us ||
	    sb->reported == r.report.position + r.report.seen_end)
		return;
	e = gw_job_offload(d->job, a, write_report, &r);
	sb->report_us = now + (e ? LISTED_US : REPORT_US);
	if (e)
		gw_job_log_error(d->job, "not_reported", e);
	else
		sb->reported = r.report.position + r.report.seen_end;
}

/* 55006: another gateway is the driver. Safety does not depend on that. */
static struct err *
become_driver(struct gw_driver *d, struct arena *a)
{
	struct gw_job *j = d->job;
	struct gw_site_position next = d->position;

	if (d->position.driver == j->hold_id && j->status.writing)
		return NULL;
	j->status.writing = false;
	TRY(gw_job_check_vacant(j, a, d->position.driver));
	j->status.writing = true;
	j->status.state = GW_BACKUP_RUNNING;
	gw_job_publish(j);
	if (d->position.driver == j->hold_id)
		return NULL;
	next.driver = j->hold_id;
	return gw_replay_commit(&d->stmt, a, NULL, 0, &d->position, next);
}

static struct err *
drive(struct gw_standby *sb, struct arena *a)
{
	struct gw_driver *d = &sb->d;
	const struct cl_site *site = &d->cluster->site;
	struct err *e;

	TRY(gw_definitions_publish(d, a));
	switch ((enum cl_site_role)site->role) {
	case CL_SITE_STANDBY:
		e = site->paused ? NULL : gw_driver_replay(d, a);
		report(sb, a);
		return e;
	case CL_SITE_PROMOTING:
		return gw_driver_promote(d, a);
	case CL_SITE_DEMOTING:
		return gw_driver_demote(d, a);
	case CL_SITE_DISPLACED:
		return gw_driver_set_boundary(d, a);
	case CL_SITE_REJOINING:
		return gw_driver_rejoin(d, a);
	case CL_SITE_PRIMARY:
	case CL_SITE_ROLES:
		break;
	}
	UNREACHABLE();
}

/* A displaced cluster needs its history to rejoin. Every gateway holds it. */
static void
describe(struct gw_driver *d)
{
	const struct cl_site *site = &d->cluster->site;
	struct gw_job *j = d->job;
	struct str before = j->status.activity;

	if (cl_role_is_displaced(site->role))
		j->held = (cl_stamp)site->position;
	else if (site->role != CL_SITE_PROMOTING)
		j->held = 0;
	j->lasts_us = j->held ? CL_ARCHIVE_LEASE_US : LISTED_US;
	j->status.activity =
	    str_c(site->role != CL_SITE_STANDBY ? cl_site_role_name(site->role)
		  : site->paused                ? "paused"
						: "applying");
	if (!str_eq(before, j->status.activity))
		gw_job_publish_soon(j);
}

static bool
is_no_own_archive(const struct err *e)
{
	return err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE) ||
	       err_is(e, FILESTORE_MISSING);
}

/* A gateway that cannot read the store does not become the driver, except to
 * refuse a promotion. That would otherwise happen when the address is
 * corrected. */
static struct err *
run_pass(struct gw_standby *sb, struct arena *a)
{
	struct gw_driver *d = &sb->d;
	const struct cl_site *site = &d->cluster->site;
	struct err *e;

	describe(d);
	TRY(gw_ddl_default_slots(&d->stmt, a));
	if (!cl_catalog_placement(d->stmt.catalog, CL_PLACEMENT_DEFAULT)
		 ->n_slots) {
		d->has_more = true;
		return NULL;
	}
	TRY(gw_site_position_read(&d->stmt, a, d->stmt.catalog, &d->position));
	d->job->status.as_of = cl_role_follows(site->role)
				   ? d->position.stamp
				   : (cl_stamp)site->position;
	if (d->position.ended_at)
		return gw_role_become_primary(&d->stmt, a, &d->position);
	e = gw_job_offload(d->job, a, read_head, sb);
	if (e && !(site->role == CL_SITE_PROMOTING && is_no_own_archive(e)))
		return e;
	TRY(become_driver(d, a));
	return e ? gw_driver_refuse_promotion(d, a, e) : drive(sb, a);
}

static void
failed(struct gw_standby *sb, const struct err *e)
{
	struct gw_job *j = sb->d.job;

	if (!sb->retry_us ||
	    !str_has_prefix(j->status.error, str_c(e->message)))
		gw_job_log_error(j, "standby_failed", e);
	gw_job_set_error(j, e);
	j->status.state = GW_BACKUP_RETRYING;
	j->status.writing = false;
	sb->retry_us = sb->retry_us ? u64_min(2 * sb->retry_us, RETRY_MAX_US)
				    : RETRY_MIN_US;
	sb->d.cursor = (struct cl_tail_cursor){0};
}

/* Returns the pause before the next pass. */
static uint64_t
conclude(struct gw_standby *sb, const struct err *e)
{
	struct gw_driver *d = &sb->d;
	const struct cl_site *site = &d->cluster->site;
	struct gw_job *j = d->job;
	bool lost_race = err_is(e, ERRCODE_OBJECT_IN_USE) ||
			 err_is(e, ERRCODE_SERIALIZATION_FAILURE);

	if (cl_role_follows(site->role) && d->position.stamp)
		j->status.as_of = d->position.stamp;
	metric_set(M_GW_STANDBY_TIME,
	    cl_role_follows(site->role)
		? (int64_t)(CL_STAMP_MS(j->status.as_of) / 1000)
		: 0);
	if (e && !lost_race) {
		failed(sb, e);
		return sb->retry_us;
	}
	sb->retry_us = 0;
	gw_job_succeeded(j);
	j->status.state =
	    j->status.writing ? GW_BACKUP_RUNNING : GW_BACKUP_WAITING;
	if (d->has_more && !e)
		return 0;
	return site->role == CL_SITE_STANDBY ||
		       site->role == CL_SITE_DISPLACED || !j->status.writing
		   ? d->conf.poll_us
		   : URGENT_US;
}

static void
begin_job(struct gw_standby *sb)
{
	struct gw_driver *d = &sb->d;

	if (d->job)
		return;
	sb->job_arena = arena_new(sb->arena, "standby job");
	d->job = gw_job_start(d->worker, sb->job_arena,
	    filestore_path(d->store), true, LISTED_US);
	d->job->stmt = &d->stmt;
	d->job->status.state = GW_BACKUP_WAITING;
	d->job->status.activity = STR("applying");
}

/* A promotion leaves its hold to the archiver, and a displaced cluster needs
 * its own after a restart. */
static void
end_job(struct gw_standby *sb)
{
	struct gw_job *j = sb->d.job;

	if (!j)
		return;
	if (!j->held)
		j->lasts_us = 0;
	gw_job_end(j, GW_BACKUP_STOPPED);
	metric_set(M_GW_STANDBY_TIME, 0);
	sb->d.job = NULL;
	/* The renewal's fiber ends on its next step. */
	fiber_yield(sb->d.worker->world);
	arena_free(sb->job_arena);
}

/* Only the archiver reads HEAD regularly, but its catalog may be old. */
static struct err *
check_owner(struct gw_standby *sb, struct arena *a)
{
	struct gw_driver *d = &sb->d;

	TRY(gw_job_offload(d->job, a, read_head, sb));
	return gw_driver_owns(d, d->view.owner) && !d->view.ownership.released
		   ? NULL
		   : gw_driver_displace(d, a);
}

static uint64_t
pass(struct gw_standby *sb)
{
	struct gw_driver *d = &sb->d;
	struct arena *a = arena_new(sb->arena, "standby pass");
	uint64_t pause_us;

	(void)gw_services_of(d->worker);
	begin_job(sb);
	gw_job_begin_pass(d->job, a, &d->ops);
	d->cluster = cl_catalog_cluster(d->stmt.catalog);
	d->position = (struct gw_site_position){0};
	d->impatient_us = 0;
	d->has_more = false;
	d->conf.query_delay_us = gw_option_or(
	    d->worker, "max_standby_archive_delay", d->conf.query_delay_us);
	pause_us = conclude(sb, d->cluster->site.role == CL_SITE_PRIMARY
				    ? check_owner(sb, a)
				    : run_pass(sb, a));
	arena_reset(sb->head);
	arena_free(a);
	return pause_us;
}

/* ---- between passes ---- */

static const struct cl_site *
site_now(const struct gw_standby *sb)
{
	return cl_site_of(gw_catalog_now(sb->d.worker->catalog));
}

static bool
has_news(const struct gw_standby *sb)
{
	const struct cl_site *now = site_now(sb), *seen = &sb->seen;

	return now->era != seen->era || now->role != seen->role ||
	       now->boundary != seen->boundary || now->paused != seen->paused ||
	       now->accepts_loss != seen->accepts_loss;
}

static void
take_news(struct gw_standby *sb)
{
	const struct cl_site *now = site_now(sb);

	if (!has_news(sb))
		return;
	if (now->role != sb->seen.role) {
		LOG(sb->d.worker->world, LOG_INFO, "standby", "role", "role=%s",
		    cl_site_role_name(now->role));
		sb->d.taken_us = 0;
	}
	metric_set(M_GW_DISPLACED, now->role == CL_SITE_DISPLACED);
	sb->seen = *now;
	sb->retry_us = 0;
	/* The archiver would find this gateway's job still at work. */
	if (now->role == CL_SITE_PRIMARY)
		end_job(sb);
	gw_archiver_wake(sb->archiver);
}

static void
rest(struct gw_standby *sb, uint64_t us)
{
	struct gw_worker *w = sb->d.worker;
	uint64_t until = world_mono_us(w->world) + us;

	while (!sb->stopping && !has_news(sb) &&
	       gw_catalog_wait(
		   w->catalog, gw_catalog_version(w->catalog) + 1, until))
		continue;
}

static void
standby_fiber(void *arg)
{
	struct gw_standby *sb = arg;
	struct gw_worker *w = sb->d.worker;

	while (!sb->stopping) {
		uint64_t pause_us = POLL_US;

		take_news(sb);
		if (site_now(sb)->role != CL_SITE_PRIMARY ||
		    gw_archiver_has_lost(sb->archiver))
			pause_us = pass(sb);
		else
			end_job(sb);
		if (!sb->stopping)
			fiber_uncancel(sb->fiber);
		rest(sb, pause_us);
	}
	end_job(sb);
	world_post(w->world, sb->stopped, sb->stopped_arg);
}

struct gw_standby *
gw_standby_start(struct gw_worker *w, struct filestore *store,
    struct gw_archiver *archiver, const struct gw_standby_conf *conf)
{
	struct arena *a = arena_new(w->world->arena, "standby");
	struct gw_standby *sb = NEW(a, struct gw_standby);

	*sb = (struct gw_standby){
	    .d = {.worker = w, .store = store, .conf = *conf},
	    .archiver = archiver,
	    .arena = a,
	    .head = arena_new(NULL, "archive head")};
	if (!conf->poll_us)
		sb->d.conf.poll_us = POLL_US;
	if (!conf->stretch_bytes)
		sb->d.conf.stretch_bytes = STRETCH_BYTES;
	arena_cleanup(a, arena_free_ev, sb->head);
	gw_ops_init(&sb->d.ops, w);
	sb->fiber = fiber_spawn(
	    w->world, "standby", FIBER_STACK_GATEWAY, standby_fiber, sb);
	return sb;
}

void
gw_standby_stop(struct gw_standby *sb, void (*stopped)(void *arg), void *arg)
{
	ASSERT(!sb->stopping);
	sb->stopping = true;
	sb->stopped = stopped;
	sb->stopped_arg = arg;
	fiber_cancel(sb->fiber);
}
