/* The life of a subscription's worker: its attempts, and what follows an error.
 */
#include "gateway/replication/apply_int.h"

#include "base/log.h"
#include "base/log_text.h"
#include "base/mutate.h"
#include "cluster/publication.h"
#include "cluster/roles.h"
#include "gateway/relay/relay.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/services.h"
#include "gateway/worker/view.h"
#include "wire/replication.h"

#define LEASE_WAIT_US 500000u
#define LEASE_WAITS   20u /* before an attempt fails */
#define RETRY_MIN_US  200000u
#define RETRY_MAX_US  5000000u
#define LOGGED_MAX    2000u

struct worker {
	struct gw_worker *worker;
	struct arena *arena, *error;
	struct gw_owner owner;
	struct gw_stream_status status;
	struct gw_job *job;
	uint64_t careful_lsn, retry_us;
};

struct cl_catalog *
gw_apply_catalog(const struct gw_apply *x)
{
	return gw_view_now(x->worker->view, x->worker);
}

/* ---- changes of the subscription ---- */

struct edit {
	uint32_t id;
	uint64_t skipped; /* the skip_lsn to clear; 0: it is to be disabled */
};

static struct err *
decide_edit(struct gw_change *ch, void *arg)
{
	const struct edit *e = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_SUBSCRIPTION, e->id);
	struct cl_object o;

	ch->apart = true;
	ch->nothing =
	    !old || (e->skipped ? old->u.subscription.skip_lsn != e->skipped
				: !old->u.subscription.enabled);
	if (ch->nothing)
		return NULL;
	o = *old;
	if (e->skipped)
		o.u.subscription.skip_lsn = 0;
	else
		o.u.subscription.enabled = false;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_subscription_disable(struct gw_owner *o, struct arena *a, uint32_t id)
{
	return gw_change_run(
	    gw_owner_stmt(o), a, decide_edit, &(struct edit){id, 0});
}

struct err *
gw_apply_clear_skip(struct gw_apply *x, struct arena *a)
{
	return gw_change_run(gw_owner_stmt(x->owner), a, decide_edit,
	    &(struct edit){x->id, x->subscription->skip_lsn});
}

/* Judges by the cached catalog. */
static struct err *
check_unchanged(struct gw_apply *x, struct arena *a)
{
	const struct cl_catalog *c = gw_apply_catalog(x);
	const struct cl_object *now = cl_find(c, CL_SUBSCRIPTION, x->id);

	x->outdated = x->worker->draining || gw_worker_stopping(x->worker) ||
		      !now ||
		      (cl_catalog_version(c) != x->checked_version &&
			  !gw_same_object(a, now,
			      cl_find(x->catalog, CL_SUBSCRIPTION, x->id)));
	x->checked_version = cl_catalog_version(c);
	return x->outdated ? ERR(a, ERRCODE_ADMIN_SHUTDOWN,
				 "the subscription has changed")
			   : gw_owner_check(x->owner, a);
}

/* The publisher ends a connection that stays silent during a long statement. */
static struct err *
waiting(void *arg, struct arena *a)
{
	struct gw_apply *x = arg;

	if (x->streaming)
		gw_apply_send_status(x, true);
	return check_unchanged(x, a);
}

/* Without a lease, ALTER SUBSCRIPTION may have returned unnoticed. */
struct err *
gw_apply_check(struct gw_apply *x, struct arena *a)
{
	struct gw_relay *relay = gw_services_of(x->worker)->relay;

	for (unsigned i = 0; i < LEASE_WAITS; i++) {
		if (mutate("apply_without_lease") ||
		    gw_relay_await_catalog(
			relay, world_mono_us(x->worker->world) + LEASE_WAIT_US))
			return check_unchanged(x, a);
		TRY(waiting(x, a));
	}
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "could not reach the catalog leader to check whether the "
	    "subscription has changed");
}

/* ---- local transactions ---- */

struct err *
gw_apply_begin(struct gw_apply *x, struct arena *a)
{
	if (x->in_block)
		return NULL;
	x->in_block = true;
	/* The publisher has checked deferrable constraints for whole
	 * statements. */
	return gw_client_query(x->local, a,
	    "BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL "
	    "DEFERRED",
	    NULL);
}

static void
put_bytea(struct buf *b, struct str bytes)
{
	buf_str(b, STR(", '\\x"));
	for (size_t i = 0; i < bytes.len; i++)
		buf_printf(b, "%02x", (uint8_t)bytes.p[i]);
	buf_u8(b, '\'');
}

struct err *
gw_apply_commit(struct gw_apply *x, struct arena *a)
{
	struct str next = gw_progress_encode(a, &x->progress);
	struct buf sql;

	TRY(gw_apply_check(x, a));
	TRY(gw_apply_begin(x, a));
	buf_init(&sql, a);
	buf_printf(&sql, "SELECT skaidb.advance_subscription(%u", x->id);
	put_bytea(&sql, buf_view(&x->stored));
	put_bytea(&sql, next);
	buf_str(&sql, STR("); COMMIT"));
	TRY(gw_client_query(x->local, a, buf_cstr(&sql), NULL));
	x->in_block = false;
	buf_set(&x->stored, next);
	return NULL;
}

/* ---- one attempt ---- */

void
gw_apply_show(struct gw_apply *x, enum gw_stream_state state)
{
	if (x->status->error.len || x->status->state == state)
		return;
	x->status->state = state;
	gw_job_publish_soon(x->job);
}

void
gw_apply_recovered(struct gw_apply *x)
{
	x->status->error = STR_NONE;
	x->status->failed_lsn = 0;
}

static struct gw_client *
new_client(struct gw_apply *x)
{
	struct gw_client *l = gw_client_new(x->worker, x->arena);

	l->waiting = waiting;
	l->arg = x;
	return l;
}

static struct err *
attempt(struct gw_apply *x)
{
	const struct cl_subscription *s = x->subscription;
	const struct cl_role *owner = cl_catalog_role(x->catalog, s->owner);
	const struct cl_object *database =
	    cl_find(x->catalog, CL_DATABASE, s->database);
	struct arena *a = x->arena;
	struct str stored;

	if (!owner || !owner->superuser || !database)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "the owner of a subscription must be a superuser");
	TRY(gw_progress_read(
	    gw_owner_stmt(x->owner), a, x->id, &x->progress, &stored));
	buf_init(&x->stored, a);
	buf_str(&x->stored, stored);
	x->done_lsn = x->status->applied = x->progress.lsn;
	TRY(gw_client_open_local(x->local = new_client(x), a, owner->name,
	    database->u.database.name, s->run_as_owner));
	x->status->pid = x->local->pid;
	TRY(gw_publisher_connect(x->remote = new_client(x), a, x->catalog, s));
	TRY(gw_apply_copy(x));
	return gw_apply_stream(x);
}

/* ---- errors ---- */

/* Whether the same changes would fail again, as opposed to an outage. */
static bool
is_conflict(const struct err *e)
{
	struct str classes = STR("08, 40, 53, 55, 57, 58, 72"), item;

	while ((item = str_next_item(&classes)).len)
		if (str_has_prefix(str_c(e->sqlstate), item))
			return false;
	return true;
}

static void
report(struct worker *w, const struct gw_apply *x, const struct err *e,
    bool conflict)
{
	struct buf text, fields;

	buf_init(&text, x->arena);
	buf_printf(&text, "%s: %s", e->sqlstate, e->message);
	if (e->detail)
		buf_printf(&text, "\nDETAIL: %s", e->detail);
	if (e->hint)
		buf_printf(&text, "\nHINT: %s", e->hint);
	if (e->context)
		buf_printf(&text, "\nCONTEXT: %s", e->context);
	else if (e->table)
		buf_printf(&text, "\nCONTEXT: table \"%s\"", e->table);
	w->status.failed_lsn = conflict ? x->seen_lsn : 0;
	if (w->status.failed_lsn)
		buf_printf(&text,
		    "\nThe publisher's transaction finished at %X/%X.",
		    WIRE_LSN(x->seen_lsn));
	++*(w->status.state == GW_STREAM_COPYING ||
		    (x->in_block && !x->streaming)
		? &w->status.sync_errors
		: &w->status.apply_errors);
	w->status.state = GW_STREAM_FAILED;
	if (str_eq(w->status.error, buf_view(&text)))
		return;
	arena_reset(w->error);
	w->status.error = arena_str(w->error, buf_view(&text));
	buf_init(&fields, x->arena);
	log_put_text(
	    &fields, "subscription", x->subscription->name, LOGGED_MAX);
	log_put_text(&fields, "error", w->status.error, LOGGED_MAX);
	LOG(w->worker->world, LOG_WARN, "replication", "apply_failed",
	    "sqlstate=%s%s", e->sqlstate, buf_cstr(&fields));
}

/* A batch reorders changes, so its error may be no real conflict, and it does
 * not show which transaction has one. The next attempt takes them one by one.
 */
static void
after_error(struct worker *w, const struct gw_apply *x, struct err *e)
{
	bool conflict = is_conflict(e);

	if (x->outdated || w->worker->draining || gw_worker_stopping(w->worker))
		return;
	if (conflict && x->seen_lsn > w->careful_lsn) {
		w->careful_lsn = x->seen_lsn;
		return;
	}
	if (!w->status.error.len)
		w->retry_us = RETRY_MIN_US;
	report(w, x, e, conflict);
	gw_job_publish(w->job);
	if (conflict && x->subscription->disable_on_error &&
	    !gw_subscription_disable(&w->owner, x->arena, x->id))
		return;
	/* ALTER SUBSCRIPTION ends the pause. */
	(void)gw_catalog_wait(w->worker->catalog, x->checked_version + 1,
	    world_mono_us(w->worker->world) + w->retry_us);
	w->retry_us =
	    2 * w->retry_us < RETRY_MAX_US ? 2 * w->retry_us : RETRY_MAX_US;
}

/* Returns false if the worker is to end. */
static bool
run_attempt(struct worker *w)
{
	struct gw_apply x = {.worker = w->worker,
	    .arena = arena_new(w->arena, "attempt"),
	    .owner = &w->owner,
	    .status = &w->status,
	    .job = w->job,
	    .id = (uint32_t)w->status.object,
	    .careful_lsn = w->careful_lsn};
	struct cl_catalog *c = cl_catalog_ref(gw_apply_catalog(&x));
	const struct cl_object *o = cl_find(c, CL_SUBSCRIPTION, x.id);
	bool runs = o && cl_subscription_runs(c, &o->u.subscription) &&
		    !w->worker->draining && !gw_worker_stopping(w->worker) &&
		    !gw_owner_check(&w->owner, x.arena);

	cl_catalog_keep(c, x.arena);
	if (runs) {
		struct err *e;

		x.catalog = c;
		x.checked_version = cl_catalog_version(c);
		x.subscription = &o->u.subscription;
		gw_apply_show(&x, GW_STREAM_STARTING);
		e = attempt(&x);
		gw_client_close(x.local);
		gw_client_close(x.remote);
		after_error(w, &x, e);
	}
	arena_free(x.arena);
	return runs;
}

/* The counters continue those of the previous worker. */
static void
take_over(struct worker *w, uint32_t id)
{
	struct gw_stream_reports all = gw_stream_reports(w->worker, w->error);

	w->status = gw_stream_report(&all, id);
	w->status.object = id;
	w->status.pid = w->status.failed_lsn = 0;
	w->status.error = STR_NONE;
	if (!w->status.current_us)
		w->status.current_us = world_wall_us(w->worker->world);
	w->job = gw_stream_job_start(w->worker, w->arena, &w->status);
}

void
gw_apply_run(struct gw_worker *worker, uint32_t subscription)
{
	struct arena *a = arena_new(worker->world->arena, "subscription");
	struct worker w = {
	    .worker = worker, .arena = a, .error = arena_new(a, "error")};
	bool granted;

	gw_owner_init(&w.owner, worker, a, 0);
	/* The previous worker may have ended because of a change. */
	if (!gw_owner_try(&w.owner, a, subscription, &granted) && granted &&
	    !gw_owner_catch_up(&w.owner, a)) {
		take_over(&w, subscription);
		while (run_attempt(&w))
			continue;
		w.status.state = GW_STREAM_STOPPED;
		gw_job_end(w.job, GW_BACKUP_STOPPED);
	}
	gw_owner_release(&w.owner);
	arena_free(a);
}
