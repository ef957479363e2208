/* How a primary ends: by a demotion, which first completes the archive, or
 * because another cluster has taken the archive over. */
#include "gateway/standby/driver.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/backup/archive.h"
#include "cluster/backup/reader.h"
#include "cluster/identity.h"
#include "gateway/standby/role.h"

struct step {
	struct gw_driver *d;
	cl_stamp stamp;
};

static struct err *
expect_unchanged(const struct gw_site_change *x, const struct gw_driver *d)
{
	return gw_site_expect(x, d->cluster->site.era, d->cluster->site.role);
}

/* ---- the boundary ---- */

static struct err *
decide_boundary(struct gw_site_change *x, void *arg)
{
	const struct step *s = arg;

	TRY(expect_unchanged(x, s->d));
	x->ch.nothing = x->site->boundary != 0;
	x->site->boundary = (int64_t)s->stamp;
	return NULL;
}

struct err *
gw_driver_set_boundary(struct gw_driver *d, struct arena *a)
{
	struct step s = {d, 0};

	if (d->cluster->site.boundary)
		return NULL;
	TRY(gw_role_fence(&d->stmt, a, d->cluster->site.era, &s.stamp));
	d->has_more = true;
	return gw_site_change_run(&d->stmt, a, decide_boundary, &s);
}

/* ---- a takeover ---- */

/* Returns the stamp from which the new owner has gone on, or 0 if this cluster
 * cannot get there. */
static cl_stamp
common_end(const struct gw_driver *d)
{
	const struct cl_site *site = &d->cluster->site;
	const struct cl_takeover *t =
	    cl_ownership_lost_by(&d->view.ownership, d->cluster->id);

	/* An earlier loss of the archive ended at or below the position. */
	return t && !t->breaks && t->end > (cl_stamp)site->position ? t->end
								    : 0;
}

static struct err *
decide_displaced(struct gw_site_change *x, void *arg)
{
	const struct step *s = arg;

	TRY(expect_unchanged(x, s->d));
	gw_role_set(x, CL_SITE_DISPLACED);
	x->site->position = (int64_t)s->stamp;
	return NULL;
}

struct err *
gw_driver_displace(struct gw_driver *d, struct arena *a)
{
	TRY(gw_site_change_run(
	    &d->stmt, a, decide_displaced, &(struct step){d, common_end(d)}));
	LOG(d->worker->world, LOG_ERROR, "standby", "displaced",
	    "owner=%s message=\"%s\"", cl_cluster_id_text(a, d->view.owner),
	    "another cluster has been promoted, so this one is read-only; see "
	    "ALTER CLUSTER REJOIN");
	return NULL;
}

/* ---- a demotion ---- */

static struct err *
release(struct gw_driver *d, struct arena *errors, struct cl_archive *archive,
    void *arg)
{
	struct cl_archive_state at = cl_archive_state(archive);

	(void)arg;
	if (!gw_driver_owns(d, cl_archive_owner(archive)) ||
	    cl_archive_ownership(archive)->released ||
	    cl_archive_is_closed(archive) ||
	    cl_archive_last_whole(archive) < at.until ||
	    (at.until < (cl_stamp)d->cluster->site.boundary &&
		!mutate("demotion_releases_early")))
		return NULL;
	d->has_more = true;
	return cl_archive_release(archive, errors, d->job->hold_id);
}

static struct err *
decide_standby(struct gw_site_change *x, void *arg)
{
	const struct step *s = arg;

	TRY(expect_unchanged(x, s->d));
	gw_role_set(x, CL_SITE_STANDBY);
	x->site->position = x->site->boundary = (int64_t)s->stamp;
	return NULL;
}

/* The cluster may have written another archive under the same id. This one then
 * goes on from a state that the cluster has left behind. */
struct err *
gw_driver_check_origin(const struct gw_driver *d, struct arena *a)
{
	const struct cl_ownership *o = &d->view.ownership;
	cl_stamp end = (cl_stamp)d->cluster->site.boundary;
	bool found = o->released && gw_driver_owns(d, d->view.owner) &&
		     d->view.end == end;

	for (uint32_t i = 0; i < o->n; i++)
		found |= gw_driver_owns(d, o->takeovers[i].from) &&
			 o->takeovers[i].end == end;
	if (found || d->position.stamp != end ||
	    mutate("standby_of_other_copy"))
		return NULL;
	return err_hint(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
			    "archive \"%s\" does not continue from this "
			    "cluster's demotion at %s",
			    filestore_path(d->store), cl_backup_time(a, end)),
	    "Set archive to the address that it had then, or restore the "
	    "standby again.");
}

/* A promotion may come before this cluster has seen its own release. */
struct err *
gw_driver_demote(struct gw_driver *d, struct arena *a)
{
	cl_stamp boundary = (cl_stamp)d->cluster->site.boundary;
	const struct cl_archive_view *v = &d->view;
	struct step s = {d, v->end};

	if (!boundary)
		return gw_driver_set_boundary(d, a);
	if (!gw_driver_owns(d, v->owner)) {
		s.stamp = common_end(d);
		if (s.stamp < boundary && !mutate("demotion_releases_early"))
			return gw_driver_displace(d, a);
	} else if (!v->ownership.released) {
		return v->whole_end < boundary &&
			       !mutate("demotion_releases_early")
			   ? NULL
			   : gw_driver_with_archive(d, a, release, NULL);
	}
	return gw_site_change_run(&d->stmt, a, decide_standby, &s);
}
