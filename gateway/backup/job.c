#include "gateway/backup/job.h"

#include <limits.h>
#include <stdio.h>

#include "base/conf.h"
#include "base/log.h"
#include "base/log_text.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/feature.h"
#include "cluster/shard_walk.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/retry.h"
#include "gateway/worker/route.h"
#include "sql/parse/redact.h"

#define NO_QUORUM  "Most replicas of a Raft group do not answer."
#define LOGGED_MAX 300u /* bytes of a directory or a message */
/* For a continuous job, a failure to connect counts for so long. */
#define FAILURE_US (10u * CL_JOB_RENEW_US)
/* How long a stamp waits for a quorum whose nodes are connected but silent. */
#define QUORUM_US (6u * CL_JOB_RENEW_US)
/* Renewals until a call of the store counts as stalled. */
#define PATIENCE_MIN 15u
#define PATIENCE_MAX 480u

/* ---- the hold ---- */

static void
send_hold(struct gw_job *j, struct arena *a)
{
	uint64_t obsolete = j->obsolete_id;
	struct gw_backup_status status = j->status;
	struct buf note;

	j->waited += j->in_store;
	if (j->waited > j->patience &&
	    (status.archive || status.schedule.len) &&
	    !mutate("archive_stall_unreported")) {
		status.writing = false;
		status.state = GW_BACKUP_RETRYING;
		status.error = STR("the store does not answer");
	}
	j->obsolete_id = 0;
	buf_init(&note, a);
	if (j->describe)
		j->describe(j->describe_arg, &note);
	else
		gw_backup_status_encode(&note, &status);
	gw_hold_send(j->worker, &(struct cl_history_hold){.id = j->hold_id,
				    .stamp = j->held,
				    .lasts_us = j->lasts_us,
				    .keeps_dropped = j->held != 0,
				    .note = buf_view(&note),
				    .writes_until = j->writes_until});
	if (obsolete)
		gw_hold_send(
		    j->worker, &(struct cl_history_hold){.id = obsolete});
}

static uint64_t
renew(void *arg, struct arena *a)
{
	struct gw_job *j = arg;
	uint64_t request = j->requested;
	bool last = j->ending;

	send_hold(j, a);
	j->sent = request;
	j->ended = last;
	cond_broadcast(&j->changed);
	if (last)
		return GW_RENEW_END;
	return request == j->requested
		   ? world_mono_us(j->world) + CL_JOB_RENEW_US
		   : GW_RENEW_NOW;
}

static const struct gw_renewal_ops renewal_ops = {
    "hold", FIBER_STACK_GATEWAY, renew, NULL};

/* For a world that ends during a call of the store. */
static void
free_errors(void *arg)
{
	struct gw_job *j = arg;

	arena_free(j->errors);
	j->errors = NULL;
}

struct gw_job *
gw_job_start(struct gw_worker *w, struct arena *a, const char *directory,
    bool archive, uint64_t lasts_us)
{
	struct gw_job *j = NEW(a, struct gw_job);

	j->worker = w;
	j->world = w->world;
	j->arena = a;
	j->gaps = NEW(a, struct gw_round_gaps);
	j->gaps->arena = arena_new(a, "round gaps");
	j->hold_id = world_random_u64(w->world) | 1;
	j->lasts_us = lasts_us;
	j->patience = PATIENCE_MIN;
	j->status = (struct gw_backup_status){.archive = archive,
	    .state = GW_BACKUP_RUNNING,
	    .started_us = world_wall_us(w->world),
	    .gateway =
		str_c(w->settings ? conf_text(w->settings, "listen") : ""),
	    .directory = str_c(directory)};
	arena_cleanup(a, free_errors, j);
	cond_init(&j->changed, w->world);
	gw_renewal_init(&j->renewal, w->world, a, &renewal_ops, j);
	gw_renewal_start(&j->renewal, CL_JOB_RENEW_US);
	return j;
}

void
gw_job_begin_pass(struct gw_job *j, struct arena *a, struct gw_ops *ops)
{
	struct cl_catalog *now = gw_catalog_now(j->worker->catalog);

	cl_catalog_keep(cl_catalog_ref(now), a);
	gw_stmt_begin(j->stmt, j->worker, ops, now, 0);
}

void
gw_job_publish_soon(struct gw_job *j)
{
	j->requested++;
	if (!j->ended)
		gw_renewal_wake(&j->renewal);
}

void
gw_job_publish(struct gw_job *j)
{
	uint64_t request = j->requested + 1;

	gw_job_publish_soon(j);
	while (j->sent < request)
		cond_wait_hard(&j->changed);
}

void
gw_job_replace_hold(struct gw_job *j, uint64_t id)
{
	uint64_t old = j->hold_id;

	j->hold_id = id;
	gw_job_end_hold(j, old);
}

void
gw_job_end_hold(struct gw_job *j, uint64_t id)
{
	if (id != j->hold_id)
		j->obsolete_id = id;
	gw_job_publish(j);
}

struct err *
gw_job_check_vacant(struct gw_job *j, struct arena *a, uint64_t id)
{
	struct gw_backup_status status;
	struct cl_holds all;

	if (!id || id == j->hold_id)
		return NULL;
	if (!gw_holds_list(j->worker, a, &all))
		return gw_stmt_unreached(j->stmt, a, "No node answered.");
	for (uint32_t i = 0; i < all.n_holds; i++) {
		const struct cl_held *h = &all.holds[i];

		if (h->id == id && gw_backup_status_decode(h->note, &status) &&
		    status.writing && h->age_us < CL_JOB_SILENT_US)
			return ERR(a, ERRCODE_OBJECT_IN_USE,
			    "another gateway is writing");
	}
	return NULL;
}

void
gw_job_end(struct gw_job *j, enum gw_backup_state state)
{
	j->status.state = state;
	j->status.writing = false;
	j->status.finished_us = world_wall_us(j->world);
	j->ending = true;
	gw_job_publish(j);
	ASSERT(j->ended);
}

void
gw_job_succeeded(struct gw_job *j)
{
	j->patience = PATIENCE_MIN;
	gw_job_set_error(j, NULL);
}

void
gw_job_set_error(struct gw_job *j, const struct err *e)
{
	struct arena *a = arena_new(j->arena, "error text");
	const char *text =
	    !e          ? ""
	    : e->detail ? arena_printf(a, "%s: %s", e->message, e->detail)
			: e->message;

	(void)snprintf(j->error, sizeof j->error, "%s",
	    arena_cstr(a, sql_redact_urls(a, str_c(text))));
	j->status.error = str_c(j->error);
	arena_free(a);
}

void
gw_job_set_partial(
    struct gw_job *j, struct arena *a, const struct cl_omissions *missing)
{
	struct err *e = ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "unreachable tables are missing: %s",
	    cl_omissions_text(missing, a));

	if (j->status.state != GW_BACKUP_PARTIAL)
		gw_job_log_error(j, "partial", e);
	j->status.state = GW_BACKUP_PARTIAL;
	gw_job_set_error(j, e);
}

void
gw_job_log_error(const struct gw_job *j, const char *event, const struct err *e)
{
	struct arena *a = arena_new(j->arena, "log line");
	struct buf b;

	buf_init(&b, a);
	log_put_text(&b, "directory", sql_redact_urls(a, j->status.directory),
	    LOGGED_MAX);
	log_put_text(
	    &b, "why", sql_redact_urls(a, str_c(e->message)), LOGGED_MAX);
	if (e->detail)
		log_put_text(&b, "detail", sql_redact_urls(a, str_c(e->detail)),
		    LOGGED_MAX);
	LOG(j->world, LOG_WARN, j->status.archive ? "archive" : "backup", event,
	    "sqlstate=%s%s", e->sqlstate, buf_cstr(&b));
	arena_free(a);
}

/* ---- stamps ---- */

/* Whether a group of that placement has had no quorum for some seconds. The
 * statement's error then names one of its tables. */
static bool
lacks_quorum(struct gw_stmt *s, uint32_t placement)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct cl_placement *p = cl_catalog_placement(c, placement);
	struct gw_route to = {.placement = placement};
	size_t at = 0;
	const struct cl_object *table =
	    cl_linked(c, CL_LINK_PLACED_TABLES, placement, &at);

	for (; p && to.slot < p->n_slots; to.slot++)
		if (gw_stmt_away(s, &to, table ? table->id : 0, UINT_MAX))
			return true;
	return false;
}

/* A copy of the job's statement, for judging which nodes are down. */
static struct gw_stmt
observer(const struct gw_job *j)
{
	struct gw_stmt s = *j->stmt;

	if (j->status.archive)
		s.begun_us -= s.begun_us < FAILURE_US ? s.begun_us : FAILURE_US;
	return s;
}

/* The table may have been dropped. */
static struct cl_owners
owners_of(const struct cl_catalog *c, struct gw_raw_table t)
{
	const struct cl_placement *p =
	    c ? cl_catalog_placement(c, t.placement) : NULL;
	const struct cl_shards *m;

	if (!p || !p->n_slots)
		return (struct cl_owners){.n = 0};
	if (!cl_rows_are_ordered(c, t.id))
		return cl_owners_of(c, p, NULL);
	m = cl_shards_of(c, t.id);
	return (struct cl_owners){p, m, m->n};
}

void
gw_job_sort_groups(const struct gw_job *j, struct gw_raw_table t,
    struct cl_group_set *missing, struct cl_group_set *others)
{
	struct cl_owners then = owners_of(j->gaps ? j->gaps->catalog : NULL, t);
	struct cl_owners now =
	    owners_of(gw_catalog_now(j->stmt->worker->catalog), t);
	struct gw_route to = {.placement = t.placement};
	struct gw_stmt s = observer(j);

	for (uint32_t i = 0; i < then.n; i++) {
		const uint32_t key[] = {t.placement, cl_owner_at(then, i)};

		if (map_get(j->gaps->groups, str_of(key, sizeof key)))
			cl_group_set_add(missing, key[1]);
	}
	for (uint32_t i = 0; i < now.n; i++) {
		to.slot = cl_owner_at(now, i);
		cl_group_set_add(
		    gw_stmt_away(&s, &to, t.id, UINT_MAX) ? missing : others,
		    to.slot);
	}
	cl_group_set_subtract(others, missing);
}

bool
gw_job_lacks_quorum(const struct gw_job *j, uint32_t placement)
{
	struct gw_stmt s = observer(j);
	struct str key;

	for (size_t at = 0;
	     j->gaps && j->gaps->catalog &&
	     map_next(j->gaps->groups, &at, &key, &(void *){NULL});)
		if (str_has_prefix(key, MAP_KEY(&placement)))
			return true;
	return lacks_quorum(&s, placement);
}

static bool
may_go_without(const struct gw_job *j, uint32_t placement)
{
	return placement != CL_PLACEMENT_CATALOG &&
	       gw_has_level(j->stmt, CL_FEATURE_PARTIAL_BACKUPS) &&
	       !mutate("stamp_needs_all_tables");
}

/* *out is 0 if an acknowledged commit may be above the stamp of this round. */
static struct err *
one_round(struct gw_job *j, struct arena *a, cl_stamp at_least, bool late,
    cl_stamp *out)
{
	struct gw_snapshot *snap = gw_snapshot_new(a, j->worker);
	uint32_t unreached = 0;
	struct err *e;

	/* One wrong clock must not put the end of an archive into the future.
	 */
	snap->uncapped = !j->status.archive;
	snap->gaps = j->gaps;
	e = gw_snapshot_take(snap, j->stmt, a, at_least);
	for (uint32_t i = 0; !e && i < snap->n_uncovered; i++) {
		uint32_t placement = snap->uncovered[i];
		struct gw_stmt s = observer(j);

		if (may_go_without(j, placement) &&
		    (late || lacks_quorum(&s, placement)))
			unreached++;
		else if (lacks_quorum(j->stmt, placement))
			e = gw_stmt_unreached(j->stmt, a, NO_QUORUM);
	}
	*out = e || snap->n_uncovered > unreached ? 0 : snap->kept.stamp;
	gw_snapshot_unref(snap);
	return e;
}

struct err *
gw_job_take_stamp(
    struct gw_job *j, struct arena *a, cl_stamp at_least, cl_stamp *out)
{
	cl_stamp now = gw_clock_now(
	    gw_peers_clock(j->worker->peers), world_mono_us(j->world));
	uint64_t deadline_us, late_us;

	if (now > at_least)
		at_least = now;
	if (!j->held) {
		j->held = at_least;
		gw_job_publish(j);
	}
	gw_stmt_progress(j->stmt);
	deadline_us = j->stmt->deadline_us;
	late_us = world_mono_us(j->world) + QUORUM_US;
	for (unsigned n = 1;; n++) {
		TRY(one_round(
		    j, a, at_least, world_mono_us(j->world) >= late_us, out));
		if (*out)
			return NULL;
		/* Each round renews the deadline, even without a quorum. */
		j->stmt->deadline_us = deadline_us;
		TRY(gw_retry(j->stmt, a, n, NO_QUORUM));
	}
}

struct err *
gw_job_reach_quorum(struct gw_job *j, struct arena *a)
{
	cl_stamp unused;

	return gw_job_take_stamp(j, a, 0, &unused);
}

/* ---- file work ---- */

void
gw_job_call(struct gw_job *j, void (*fn)(void *arg), void *arg)
{
	j->in_store = true;
	filestore_offload(j->world, j->stmt->end_us, fn, arg);
	j->in_store = false;
	/* Otherwise two gateways with a slow store would replace each other
	 * forever. */
	if (j->waited > j->patience && j->patience < PATIENCE_MAX)
		j->patience *= 2;
	j->waited = 0;
}

struct offloaded {
	struct err *(*fn)(void *arg, struct arena *errors);
	void *arg;
	struct arena *errors;
	struct err *e;
};

static void
offloaded_run(void *arg)
{
	struct offloaded *o = arg;

	o->e = o->fn(o->arg, o->errors);
}

struct err *
gw_job_offload(struct gw_job *j, struct arena *a,
    struct err *(*fn)(void *arg, struct arena *errors), void *arg)
{
	struct offloaded o = {fn, arg, arena_new(NULL, "file work"), NULL};
	struct err *e;

	j->errors = o.errors;
	gw_job_call(j, offloaded_run, &o);
	e = o.e ? err_copy(a, o.e) : NULL;
	free_errors(j);
	/* A slow disk is not a cluster that makes no progress. */
	gw_stmt_progress(j->stmt);
	if (e && err_is(e, ERRCODE_QUERY_CANCELED))
		TRY(gw_stmt_check(j->stmt, a));
	return e;
}
