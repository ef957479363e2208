#include "gateway/standby/requests.h"

#include "base/order.h"
#include "cluster/backup/reader.h"
#include "gateway/kv/holds.h"
#include "gateway/standby/role.h"
#include "gateway/standby/rows.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/system/skaidb/standby_list.h"

#define DEMOTION_US (60u * 1000000u)
#define SLICE_US    1000000u
/* How long a statement looks for a gateway that has just begun its work. */
#define FIND_US (3u * 1000000u)
#define LOOK_US 100000u
#define NOT_NOW ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE

static const struct cl_site *
site_now(const struct gw_stmt *s)
{
	return cl_site_of(gw_catalog_now(s->worker->catalog));
}

/* A refusal must not rest on an old catalog. */
static struct err *
begin(struct gw_stmt *s, struct arena *a)
{
	TRY(gw_need(s->worker, a, GW_NEED_STANDBY));
	if (!gw_catalog_confirm(s->worker->catalog, s->deadline_us))
		return gw_stmt_unreached(
		    s, a, "The catalog leader did not answer.");
	if (cl_catalog_is_mirror(gw_catalog_now(s->worker->catalog)))
		return err_hint(
		    ERR(a, NOT_NOW, "a witness cannot change its role"),
		    "Start the witness with --rebuild to make it a cluster.");
	return NULL;
}

static struct err *
wrong_role(struct arena *a, const char *action, uint32_t role)
{
	static const char *const states[CL_SITE_ROLES] = {
	    [CL_SITE_PRIMARY] = "is the primary",
	    [CL_SITE_STANDBY] = "is a standby",
	    [CL_SITE_DEMOTING] = "is being demoted",
	    [CL_SITE_PROMOTING] = "is being promoted",
	    [CL_SITE_DISPLACED] = "has been displaced by another primary",
	    [CL_SITE_REJOINING] = "is rejoining"};
	struct err *e = ERR(
	    a, NOT_NOW, "cannot %s a cluster that %s", action, states[role]);

	return role == CL_SITE_DISPLACED
		   ? err_hint(e,
			 "ALTER CLUSTER REJOIN ACCEPT DATA LOSS makes it "
			 "a standby.")
		   : e;
}

/* ---- the gateways that do the work ---- */

/* Finds the status of a live gateway that has the setting archive. With
 * `archiver`, it must be writing a complete archive. */
static bool
find_gateway(struct gw_stmt *s, struct arena *a, bool archiver,
    struct gw_backup_status *out)
{
	struct gw_backup_status each;
	struct cl_holds all;
	bool found = false;

	if (!gw_holds_list(s->worker, a, &all))
		return false;
	for (uint32_t i = 0; i < all.n_holds; i++) {
		if (!gw_backup_status_decode(all.holds[i].note, &each) ||
		    !each.archive || each.finished_us ||
		    all.holds[i].age_us > CL_JOB_SILENT_US ||
		    (archiver && (each.activity.len || !each.as_of ||
				     (each.state != GW_BACKUP_ARCHIVING &&
					 each.state != GW_BACKUP_RUNNING))))
			continue;
		if (!found || (each.error.len && !out->error.len))
			*out = each;
		found = true;
	}
	return found;
}

static struct err *
need_gateway(struct gw_stmt *s, struct arena *a, bool archiver)
{
	struct world *w = s->worker->world;
	uint64_t until = world_mono_us(w) + FIND_US;
	struct gw_backup_status status;

	while (!find_gateway(s, a, archiver, &status)) {
		TRY(gw_stmt_check(s, a));
		if (world_mono_us(w) >= until)
			return err_hint(
			    ERR(a, NOT_NOW,
				archiver
				    ? "no gateway is writing a complete archive"
				    : "no gateway of this cluster has the "
				      "setting archive"),
			    "The view skaidb.backups shows the gateways that "
			    "use the archive.");
		(void)fiber_sleep(w, world_mono_us(w) + LOOK_US);
	}
	return NULL;
}

/* Adds the error of the gateway that does the work, if it has one. */
static struct err *
explain_delay(struct gw_stmt *s, struct err *e)
{
	struct gw_backup_status status;

	if (find_gateway(s, e->arena, false, &status) && status.error.len)
		err_detail(e, "%.*s.", STR_FMT(status.error));
	return e;
}

/* Waits until the cluster has another role or an outcome, or until that time.
 */
static struct err *
await_driver(
    struct gw_stmt *s, struct arena *a, uint32_t role, uint64_t until_us)
{
	struct gw_worker *w = s->worker;

	while (site_now(s)->role == role && !site_now(s)->outcome.len &&
	       world_mono_us(w->world) < until_us) {
		gw_stmt_progress(s);
		(void)gw_catalog_wait(w->catalog,
		    gw_catalog_version(w->catalog) + 1,
		    u64_min(until_us, gw_stmt_within(s, SLICE_US)));
		TRY(gw_stmt_check(s, a));
	}
	return NULL;
}

/* ---- demotion ---- */

static struct err *
decide_demotion(struct gw_site_change *x, void *arg)
{
	(void)arg;
	x->ch.nothing = x->site->role == CL_SITE_DEMOTING;
	if (x->ch.nothing)
		return NULL;
	if (x->site->role != CL_SITE_PRIMARY)
		return wrong_role(x->ch.arena, "demote", x->site->role);
	gw_role_set(x, CL_SITE_DEMOTING);
	return NULL;
}

static struct err *
warn_without_standby(struct gw_stmt *s, struct arena *a)
{
	struct gw_standby_list list;

	TRY(gw_standby_list(s, a, &list));
	if (!list.reports.n)
		gw_stmt_notice(s, ERR_WARNING,
		    err_hint(ERR(a, ERRCODE_WARNING,
				 "no standby has reported in this cluster's "
				 "archive"),
			"Before a promotion, check that both sites have the "
			"same "
			"archive."));
	return NULL;
}

struct err *
gw_request_demotion(struct gw_stmt *s, struct arena *a)
{
	uint32_t role;

	TRY(begin(s, a));
	if (site_now(s)->role == CL_SITE_PRIMARY) {
		TRY(need_gateway(s, a, true));
		TRY(warn_without_standby(s, a));
	}
	TRY(gw_site_change_run(s, a, decide_demotion, NULL));
	TRY(await_driver(s, a, CL_SITE_DEMOTING,
	    world_mono_us(s->worker->world) + DEMOTION_US));
	role = site_now(s)->role;
	if (role == CL_SITE_DEMOTING)
		return err_hint(
		    explain_delay(s, ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
					 "the cluster is read-only, but its "
					 "archive is not complete yet")),
		    "The demotion goes on, and repeating the statement waits "
		    "for it. ALTER CLUSTER PROMOTE WITHOUT ARCHIVE cancels "
		    "it.");
	return role == CL_SITE_DISPLACED ? wrong_role(a, "demote", role) : NULL;
}

/* ---- promotion ---- */

struct promotion {
	cl_stamp replayed;
	bool accepts_loss;
};

static struct err *
decide_promotion(struct gw_site_change *x, void *arg)
{
	const struct promotion *p = arg;
	struct cl_site *site = x->site;

	if (site->role == CL_SITE_STANDBY) {
		gw_role_set(x, CL_SITE_PROMOTING);
		site->promoted_at = (int64_t)cl_stamp_max(p->replayed, 1);
	} else if (site->role != CL_SITE_PROMOTING) {
		return wrong_role(x->ch.arena, "promote", site->role);
	}
	site->accepts_loss |= p->accepts_loss;
	site->outcome = STR_NONE;
	return NULL;
}

static void
report_promotion(struct gw_stmt *s, struct arena *a)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(s->worker->catalog, a);

	gw_stmt_notice(s, ERR_NOTICE,
	    ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
		"the cluster is the primary, and has all commits up to %s",
		cl_backup_time(a, (cl_stamp)cl_site_of(c)->position)));
}

struct err *
gw_request_promotion(struct gw_stmt *s, struct arena *a, bool accepts_loss,
    uint64_t wait_us, bool *done)
{
	struct promotion p = {.accepts_loss = accepts_loss};

	*done = false;
	TRY(begin(s, a));
	if (site_now(s)->role == CL_SITE_STANDBY)
		TRY(need_gateway(s, a, false));
	TRY(gw_site_replayed(s, a, &p.replayed));
	TRY(gw_site_change_run(s, a, decide_promotion, &p));
	TRY(await_driver(s, a, CL_SITE_PROMOTING,
	    wait_us == WORLD_FOREVER
		? wait_us
		: world_mono_us(s->worker->world) + wait_us));
	TRY(gw_role_outcome(a, site_now(s)));
	*done = !wait_us || site_now(s)->role != CL_SITE_PROMOTING;
	if (*done && wait_us)
		report_promotion(s, a);
	else if (!*done)
		gw_stmt_notice(s, ERR_WARNING,
		    explain_delay(
			s, ERR(a, ERRCODE_WARNING,
			       "server did not promote within %llu "
			       "seconds",
			       (unsigned long long)wait_us / 1000000)));
	return NULL;
}

/* The store may hang, so the statement ends the replay by itself. A rejoin may
 * have begun to undo rows, and must end first. */
static struct err *
end_replay(struct gw_stmt *s, struct arena *a, struct gw_site_position *at)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(s->worker->catalog, a);
	const struct cl_site *site = cl_site_of(c);
	struct gw_site_position next;

	if (site->role == CL_SITE_PRIMARY || site->role == CL_SITE_REJOINING)
		return wrong_role(a, "promote", site->role);
	if (site->inconsistent)
		return ERR(a, NOT_NOW,
		    "cannot promote a standby that has not reached a "
		    "consistent state");
	TRY(gw_site_position_read(s, a, c, at));
	if (at->ended_at)
		return NULL;
	next = *at;
	next.without_archive = true;
	next.ended_at = cl_stamp_max(at->row_stamp, at->stamp) + 1;
	return gw_replay_commit(s, a, NULL, 0, at, next);
}

struct err *
gw_promote_without_archive(struct gw_stmt *s, struct arena *a)
{
	struct gw_site_position at;
	struct gw_stmt own = *s;
	struct err *e;

	TRY(begin(s, a));
	TRY(gw_ddl_default_slots(s, a));
	own.locks = NULL;
	own.alone = false;
	for (unsigned tries = 1; (e = end_replay(&own, a, &at)); tries++)
		if (!err_is(e, ERRCODE_SERIALIZATION_FAILURE) ||
		    !gw_stmt_backoff(&own, tries))
			return e;
	TRY(gw_role_become_primary(s, a, &at));
	if (site_now(s)->role != CL_SITE_PRIMARY)
		return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
				    "the cluster's role has changed"),
		    "Retry the statement.");
	report_promotion(s, a);
	return NULL;
}

/* ---- the others ---- */

static struct err *
decide_rejoin(struct gw_site_change *x, void *arg)
{
	(void)arg;
	x->ch.nothing = x->site->role == CL_SITE_REJOINING;
	if (x->ch.nothing)
		return NULL;
	if (x->site->role != CL_SITE_DISPLACED)
		return wrong_role(x->ch.arena, "rejoin with", x->site->role);
	gw_role_set(x, CL_SITE_REJOINING);
	return NULL;
}

struct err *
gw_request_rejoin(struct gw_stmt *s, struct arena *a)
{
	struct err *outcome;

	TRY(begin(s, a));
	if (site_now(s)->role == CL_SITE_DISPLACED)
		TRY(need_gateway(s, a, false));
	TRY(gw_site_change_run(s, a, decide_rejoin, NULL));
	TRY(await_driver(s, a, CL_SITE_REJOINING, WORLD_FOREVER));
	outcome = gw_role_outcome(a, site_now(s));
	if (!outcome || site_now(s)->role == CL_SITE_DISPLACED)
		return outcome;
	gw_stmt_notice(s,
	    err_is(outcome, ERRCODE_WARNING) ? ERR_WARNING : ERR_NOTICE,
	    outcome);
	return NULL;
}

static struct err *
decide_pause(struct gw_site_change *x, void *arg)
{
	bool paused = *(const bool *)arg;

	if (x->site->role != CL_SITE_STANDBY)
		return wrong_role(x->ch.arena,
		    paused ? "pause the replay of" : "resume the replay of",
		    x->site->role);
	x->ch.nothing = x->site->paused == paused;
	x->site->paused = paused;
	return NULL;
}

struct err *
gw_request_pause(struct gw_stmt *s, struct arena *a, bool paused)
{
	TRY(begin(s, a));
	return gw_site_change_run(s, a, decide_pause, &paused);
}

/* A new era makes every leader learn of the limit. Standbys follow it. */
static struct err *
decide_max_lag(struct gw_site_change *x, void *arg)
{
	uint32_t ms = *(const uint32_t *)arg;

	if (x->site->role != CL_SITE_PRIMARY)
		return wrong_role(
		    x->ch.arena, "set archive_max_lag in", x->site->role);
	x->site->era += ms != 0;
	x->site->max_lag_ms = ms;
	return NULL;
}

struct err *
gw_request_max_lag(struct gw_stmt *s, struct arena *a, uint32_t ms)
{
	cl_stamp above;

	TRY(begin(s, a));
	if (ms && site_now(s)->role == CL_SITE_PRIMARY)
		TRY(need_gateway(s, a, true));
	TRY(gw_site_change_run(s, a, decide_max_lag, &ms));
	return ms ? gw_role_fence(s, a, site_now(s)->era, &above) : NULL;
}

struct err *
gw_standbys_check_level(struct gw_stmt *s, struct arena *a, uint32_t level)
{
	struct gw_standby_list list;

	if (level <= gw_level(s->worker) ||
	    !gw_has_level(s, CL_FEATURE_STANDBY))
		return NULL;
	TRY(gw_standby_list(s, a, &list));
	for (uint32_t i = 0; i < list.reports.n; i++)
		if (list.reports.items[i].level < level)
			return err_hint(ERR(a, NOT_NOW,
					    "standby \"%.*s\" supports only "
					    "feature level %u",
					    STR_FMT(list.reports.items[i].name),
					    list.reports.items[i].level),
			    "Upgrade the standby first. If it no longer "
			    "exists, "
			    "delete its file in the archive's folder "
			    "standbys.");
	return NULL;
}
