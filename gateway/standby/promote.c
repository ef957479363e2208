/* A promotion takes the archive over, applies the rest of it, and continues its
 * chain with this cluster's whole catalog. Only then does the replay end. */
#include "gateway/standby/driver.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/backup/archive.h"
#include "cluster/backup/reader.h"
#include "cluster/backup/standbys.h"
#include "cluster/identity.h"
#include "cluster/row.h"
#include "gateway/backup/copy.h"
#include "gateway/standby/role.h"
#include "gateway/standby/rows.h"

/* Beyond archive_max_lag: for the clocks' rates, and for a stamp that was ahead
 * of the old primary's time. */
#define MARGIN_PART 10u
#define MARGIN_US   1500000u

#define FORCE_HINT                                                             \
	"ALTER CLUSTER PROMOTE ACCEPT DATA LOSS promotes the standby as it "   \
	"is."

/* ---- refusals ---- */

struct refusal {
	struct gw_driver *d;
	const struct err *why;
	bool final; /* the archive is not, or no longer, this cluster's */
};

static struct err *
decide_refusal(struct gw_site_change *x, void *arg)
{
	const struct refusal *r = arg;
	const struct cl_site *seen = &r->d->cluster->site;

	TRY(gw_site_expect(x, seen->era, CL_SITE_PROMOTING));
	x->ch.nothing = x->site->accepts_loss != seen->accepts_loss ||
			(!r->final && x->site->outcome.len);
	if (r->final)
		gw_role_set(x, CL_SITE_STANDBY);
	gw_role_set_outcome(x, r->why);
	return NULL;
}

static struct err *
refuse(struct gw_driver *d, struct arena *a, struct err *why, bool final)
{
	TRY(gw_site_change_run(
	    &d->stmt, a, decide_refusal, &(struct refusal){d, why, final}));
	return final ? NULL : why;
}

struct err *
gw_driver_refuse_promotion(
    struct gw_driver *d, struct arena *a, struct err *why)
{
	if (!why->hint)
		err_hint(why,
		    "If the archive is lost, use ALTER CLUSTER PROMOTE "
		    "WITHOUT ARCHIVE.");
	return refuse(d, a, why, true);
}

/* A promotion replaces only an owner that the standby had followed when it was
 * requested, or one that has been demoted. So of two at once, one is refused.
 */
static struct err *
check_owner(const struct gw_driver *d, struct arena *a,
    const struct cl_ownership *owners)
{
	const struct cl_takeover *t = cl_ownership_last(owners);
	const struct cl_site *site = &d->cluster->site;

	if (!t || owners->released || site->accepts_loss ||
	    mutate("promotion_ignores_rival") ||
	    (t->resumed && t->resumed <= (cl_stamp)site->promoted_at))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_IN_USE,
			    "cluster %s has just been promoted in this "
			    "standby's place",
			    cl_cluster_id_text(a, t->to)),
	    "If that cluster is lost, wait until the standby has applied its "
	    "changes. " FORCE_HINT);
}

/* ---- HEAD ---- */

/* HEAD may be newer than the view, so the checks are repeated. */
static struct err *
take_over(struct gw_driver *d, struct arena *errors, struct cl_archive *archive,
    void *arg)
{
	const struct cl_ownership *owners = cl_archive_ownership(archive);
	struct cl_archive_state at = cl_archive_state(archive);

	(void)arg;
	if ((gw_driver_owns(d, cl_archive_owner(archive)) &&
		!owners->released) ||
	    check_owner(d, errors, owners) ||
	    (!d->cluster->site.accepts_loss &&
		(at.from > d->view.end ||
		    cl_archive_last_whole(archive) < at.until)))
		return NULL;
	return cl_archive_take_over(
	    archive, errors, d->cluster->id, d->job->hold_id, 0);
}

static bool
is_unfinished(const struct gw_driver *d, const struct cl_archive *archive)
{
	const struct cl_takeover *t =
	    cl_ownership_last(cl_archive_ownership(archive));

	return t && gw_driver_owns(d, t->to) && !t->resumed;
}

static struct err *
break_chain(struct gw_driver *d, struct arena *errors,
    struct cl_archive *archive, void *arg)
{
	(void)arg;
	if (!is_unfinished(d, archive))
		return NULL;
	return cl_archive_break(
	    archive, errors, d->job->hold_id, d->position.stamp);
}

struct catalog_copy {
	struct gw_spool *rows;
	cl_stamp stamp;
};

static struct err *
write_rows(struct cl_segment *segment, struct arena *errors,
    const struct catalog_copy *c)
{
	for (uint32_t i = 0; i < c->rows->n; i++) {
		struct str row = gw_version_value(&c->rows->items[i]);

		cl_row_set_stamp((void *)(uintptr_t)row.p, c->stamp);
		TRY(cl_segment_add(
		    segment, errors, gw_version_key(&c->rows->items[i]), row));
	}
	cl_segment_resume(segment);
	return cl_segment_finish(segment, errors, 0, NULL);
}

static struct err *
write_catalog(struct gw_driver *d, struct arena *errors,
    struct cl_archive *archive, void *arg)
{
	const struct catalog_copy *c = arg;
	struct cl_segment *segment;
	struct err *e;

	if (!is_unfinished(d, archive) ||
	    (cl_archive_state(archive).until != d->position.stamp &&
		!mutate("promotion_skips_backlog")))
		return NULL;
	TRY(cl_archive_claim(archive, errors, d->job->hold_id));
	cl_archive_limit_lag(
	    archive, CL_STAMP_OF_MS(d->cluster->site.max_lag_ms));
	segment = cl_segment_begin(archive, c->stamp);
	e = write_rows(segment, errors, c);
	cl_segment_free(segment);
	return e;
}

static struct err *
remove_report(void *arg, struct arena *errors)
{
	const struct gw_driver *d = arg;

	return cl_standby_report_remove(
	    d->store, errors, d->cluster->site.name);
}

/* ---- the steps ---- */

/* The rows at the new stamp are those at the archive's end, so the segment
 * needs none. The archiver continues from that stamp, with the job's hold. */
static struct err *
resume_chain(struct gw_driver *d, struct arena *a)
{
	struct gw_raw_table tables[] = {
	    {CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG},
	    {CL_TABLE_NAMES, CL_PLACEMENT_CATALOG}};
	struct catalog_copy c = {.rows = gw_spool_new(d->worker, a)};
	struct gw_copy copy = {.tables = tables, .n_tables = 2};

	d->job->lasts_us = CL_ARCHIVE_LEASE_US;
	TRY(gw_job_take_stamp(d->job, a,
	    cl_stamp_max(d->position.row_stamp,
		mutate("write_below_takeover") ? 0 : d->position.stamp + 1),
	    &c.stamp));
	ASSERT(c.stamp > d->position.stamp);
	copy.until = c.stamp;
	copy.catalog = gw_catalog_retain_now(d->worker->catalog, a);
	TRY(gw_copy_rows(d->job, a, &copy, gw_spool_add_page, c.rows));
	return gw_driver_with_archive(d, a, write_catalog, &c);
}

/* Whether the old primary may still acknowledge commits, by archive_max_lag. */
static bool
must_wait(struct gw_driver *d, const struct cl_takeover *t)
{
	uint64_t now = world_mono_us(d->worker->world);
	cl_stamp until = d->view.ownership.writes_until;
	uint64_t us = until > t->end ? cl_stamp_us(until - t->end) : 0;

	if (!d->taken_us)
		d->taken_us = now;
	return us && now < d->taken_us + us + us / MARGIN_PART + MARGIN_US &&
	       !mutate("promotion_ignores_lag");
}

static struct err *
finish(struct gw_driver *d, struct arena *a, const struct cl_takeover *t)
{
	struct gw_site_position next = d->position;

	d->job->writes_until = t->breaks ? 0 : d->view.ownership.writes_until;
	gw_job_publish(d->job);
	(void)gw_job_offload(d->job, a, remove_report, d);
	next.ended_at = t->resumed;
	TRY(gw_replay_commit(&d->stmt, a, NULL, 0, &d->position, next));
	LOG(d->worker->world, LOG_INFO, "standby", "promoted",
	    "has_commits_until=\"%s\"", cl_backup_time(a, d->position.stamp));
	return gw_role_become_primary(&d->stmt, a, &d->position);
}

/* Whether no retry can bring the standby further. */
static bool
is_lasting(const struct gw_driver *d, const struct err *e)
{
	return err_is(e, ERRCODE_DATA_CORRUPTED) ||
	       err_is(e, FILESTORE_MISSING) ||
	       (e && cl_tail_reach(&d->view, d->position.stamp) ==
			 d->position.stamp);
}

static struct err *
catch_up(struct gw_driver *d, struct arena *a)
{
	struct err *e = gw_driver_replay(d, a);

	if (!is_lasting(d, e))
		return e;
	if (!d->cluster->site.accepts_loss || d->cluster->site.inconsistent)
		return refuse(d, a, err_hint(e, FORCE_HINT), false);
	return gw_driver_with_archive(d, a, break_chain, NULL);
}

/* What cannot succeed is refused before HEAD changes. */
static struct err *
begin(struct gw_driver *d, struct arena *a)
{
	struct err *why = check_owner(d, a, &d->view.ownership);

	if (!why)
		why = gw_driver_check_origin(d, a);
	if (!why && !d->cluster->site.accepts_loss) {
		why = cl_tail_check(d->store, a, &d->view, d->position.stamp);
		if (why)
			err_hint(why, FORCE_HINT);
	}
	/* An earlier takeover of this promotion has been replaced. */
	if (!why && d->taken_us)
		why = ERR(a, ERRCODE_OBJECT_IN_USE,
		    "cluster %s has been promoted in this standby's place",
		    cl_cluster_id_text(a, d->view.owner));
	if (why)
		return refuse(d, a, why, true);
	return gw_driver_with_archive(d, a, take_over, NULL);
}

struct err *
gw_driver_promote(struct gw_driver *d, struct arena *a)
{
	const struct cl_takeover *t = cl_ownership_last(&d->view.ownership);
	bool waits;

	if (!t || !gw_driver_owns(d, t->to) || d->view.ownership.released)
		return begin(d, a);
	if (t->resumed && !t->breaks)
		return finish(d, a, t);
	waits = must_wait(d, t);
	if (!t->resumed && d->position.stamp != t->end &&
	    !mutate("promotion_skips_backlog"))
		return catch_up(d, a);
	if (waits)
		return NULL;
	d->has_more = true;
	return t->resumed ? finish(d, a, t) : resume_chain(d, a);
}
