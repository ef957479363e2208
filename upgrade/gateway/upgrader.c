/* Carries out what the catalog says is left of a raise: batches of the
 * conversion, and then verifications and rebuilds. Each ends in a catalog
 * change, so any gateway can continue after a crash. */
#include "upgrade/gateway/upgrade.h"

#include "base/log.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/site.h"
#include "expr/func.h"
#include "expr/name_settings.h"
#include "expr/new_names.h"
#include "gateway/commands/command.h"
#include "gateway/replication/client.h"
#include "gateway/replication/owner.h"
#include "gateway/schema/change.h"
#include "gateway/system/skaidb/open_commits.h"
#include "sql/bind/system.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/convert.h"
#include "upgrade/catalog/kept_level.h"

#define LOCK_ID      1u /* of the owner's lock; no slot has this id */
#define POLL_US      100000u
#define IDLE_US      1000000u
#define RETRY_MAX_US 60000000u
#define DRAIN_US     5000000u

struct upgrader {
	struct gw_owner owner;
	struct gw_stmt *waiting; /* the client's statement, or NULL */
};

static struct err *
check_ev(void *arg, struct arena *a)
{
	const struct upgrader *u = arg;

	if (gw_worker_stopping(u->owner.worker))
		return ERR(
		    a, ERRCODE_ADMIN_SHUTDOWN, "the gateway is shutting down");
	if (!u->waiting)
		return NULL;
	gw_stmt_progress(u->waiting);
	return gw_stmt_check(u->waiting, a);
}

static const struct cl_table *
next_unverified(const struct cl_catalog *c, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_UNVERIFIED_TABLES, 0, at)))
		if (!o->unnamed)
			return &o->u.table;
	return NULL;
}

static const struct cl_schema *
next_unbound(const struct cl_catalog *c, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_UNBOUND_SCHEMAS, 0, at)))
		if (!o->unnamed)
			return &o->u.schema;
	return NULL;
}

static bool
has_work(const struct gw_worker *w)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	size_t at = 0;

	return c && cl_catalog_cluster(c) && !cl_catalog_is_read_only(c) &&
	       (cl_catalog_cluster(c)->converting_from ||
		   next_unbound(c, &(size_t){0}) || next_unverified(c, &at));
}

/* ---- the conversion ---- */

static struct err *
decide_batch(struct gw_change *ch, void *arg)
{
	bool *changed = arg;

	*changed = ex_raise_level(ch->own, ch->ddl,
	    cl_catalog_cluster(ch->catalog)->level,
	    gw_worker_mock_secret(ch->stmt->worker));
	ch->nothing = !*changed;
	ch->unchecked = true; /* the steps leave held objects alone */
	return NULL;
}

static struct err *
convert(struct upgrader *u, struct arena *a)
{
	struct gw_stmt *s;
	bool changed = true;

	while (cl_catalog_cluster((s = gw_owner_stmt(&u->owner))->catalog)
		   ->converting_from) {
		if (!changed)
			return ERR(a, ERRCODE_OBJECT_IN_USE,
			    "an open transaction has changed definitions");
		TRY(check_ev(u, a));
		TRY(gw_change_run(s, a, decide_batch, &changed));
	}
	return NULL;
}

/* ---- one table ---- */

static const char *
quoted(struct arena *a, struct str name)
{
	struct buf b;

	buf_init(&b, a);
	ex_quote_ident(&b, name, true);
	return buf_cstr(&b);
}

static struct err *
log_in(struct gw_client *client, struct arena *a, const struct cl_catalog *c,
    uint32_t database)
{
	const struct cl_object *db = cl_find(c, CL_DATABASE, database);
	const struct cl_object *role;
	size_t at = 0;

	while ((role = cl_each(c, CL_ROLE, &at)) && !role->u.role.superuser)
		;
	if (!db || !role)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "no superuser can connect to the database");
	return gw_client_open_upgrade(
	    client, a, role->u.role.name, db->u.database.name);
}

/* A verification leaves the indexes unverified if they are to be rebuilt. */
static struct err *
verify_and_rebuild(struct gw_client *client, struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t)
{
	const char *name = arena_printf(a, "%s.%s",
	    quoted(a, sql_schema_name(c, t->schema)), quoted(a, t->name));

	TRY(gw_client_query(client, a,
	    arena_printf(a, "REINDEX (VERIFY) TABLE %s", name), NULL));
	t = cl_catalog_table(
	    gw_catalog_retain_now(client->worker->catalog, a), t->id);
	if (!t || !(t->unverified & t->outdated & CL_RESULT_INDEXES))
		return NULL;
	return gw_client_query(
	    client, a, arena_printf(a, "REINDEX TABLE %s", name), NULL);
}

struct failure {
	uint32_t table;
	const struct err *cause;
};

/* The event has no message, which could show a row's values. */
static struct err *
decide_failure(struct gw_change *ch, void *arg)
{
	const struct failure *f = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_TABLE, f->table);
	struct cl_object o;

	ch->nothing = !old || cl_find(ch->stored, CL_HOLD, f->table);
	if (ch->nothing)
		return NULL;
	ch->unchecked = true;
	o = *old;
	o.u.table.outdated |= o.u.table.unverified;
	o.u.table.unverified = 0;
	cl_ddl_replace(ch->ddl, &o);
	ex_upgrade_log(ch->own, ch->ddl, ch->catalog, &o,
	    arena_printf(
		ch->own, "REINDEX has failed with %s", f->cause->sqlstate));
	return NULL;
}

static struct err *
upgrade_table(struct upgrader *u, struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t)
{
	struct gw_client *client = gw_client_new(u->owner.worker, a);
	bool is_final = false;
	struct err *e;

	client->waiting = check_ev;
	client->arg = u;
	e = log_in(client, a, c, t->database);
	if (!e) {
		e = verify_and_rebuild(client, a, c, t);
		is_final = e && !gw_upgrade_may_retry(e);
	}
	gw_client_close(client);
	if (!is_final)
		return e;
	return gw_change_run(gw_owner_stmt(&u->owner), a, decide_failure,
	    &(struct failure){t->id, e});
}

/* ---- stored definitions ---- */

/* The path resolves the reg* literals for which a release has kept no note. */
static struct err *
bind_schema(struct upgrader *u, struct arena *a, const struct cl_catalog *c,
    const struct cl_schema *s)
{
	struct gw_client *client = gw_client_new(u->owner.worker, a);
	const char *name = quoted(a, s->name);
	struct err *e;

	client->waiting = check_ev;
	client->arg = u;
	e = log_in(client, a, c, s->database);
	if (!e)
		e = gw_client_query(client, a,
		    arena_printf(a, "SET search_path = %s, public", name),
		    NULL);
	if (!e)
		e = gw_client_query(client, a,
		    arena_printf(a, "REINDEX (VERIFY) SCHEMA %s", name), NULL);
	gw_client_close(client);
	return e;
}

/* Returns the first error, after it has tried every schema. */
static struct err *
bind_schemas(struct upgrader *u, struct arena *a)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(u->owner.worker->catalog, a);
	struct arena *own = arena_new(a, "schema");
	const struct cl_schema *s;
	struct err *first = NULL;

	for (size_t at = 0; (s = next_unbound(c, &at)); arena_reset(own)) {
		struct err *e;

		TRY(check_ev(u, a));
		e = bind_schema(u, own, c, s);
		if (e && !first)
			first = err_copy(a, e);
	}
	return first;
}

void
gw_upgrade_await_definitions(struct gw_worker *w)
{
	uint64_t until = world_mono_us(w->world) + DRAIN_US;

	while (next_unbound(gw_catalog_now(w->catalog), &(size_t){0}) &&
	       gw_catalog_wait(
		   w->catalog, gw_catalog_version(w->catalog) + 1, until))
		continue;
}

/* ---- all of the work ---- */

/* A table that is unavailable does not hold up the others. */
static struct err *
run_locked(struct upgrader *u, struct arena *a)
{
	struct arena *own = arena_new(a, "table");
	struct err *first = NULL;

	TRY(gw_owner_catch_up(&u->owner, a));
	TRY(convert(u, a));
	first = bind_schemas(u, a);
	for (size_t at = 0;; arena_reset(own)) {
		const struct cl_catalog *c =
		    gw_catalog_retain_now(u->owner.worker->catalog, own);
		const struct cl_table *t = next_unverified(c, &at);
		struct err *e;

		if (!t)
			return first;
		TRY(check_ev(u, a));
		e = upgrade_table(u, own, c, t);
		if (e && !first)
			first = err_copy(a, e);
	}
}

/* Does nothing while another process is at work. */
static struct err *
run_pass(struct gw_worker *w, struct arena *a, struct gw_stmt *waiting)
{
	struct upgrader *u = NEW(a, struct upgrader);
	bool granted = false;
	struct err *e;

	u->waiting = waiting;
	gw_owner_init(&u->owner, w, a, 0);
	TRY(check_ev(u, a));
	e = gw_owner_try(&u->owner, a, LOCK_ID, &granted);
	if (!e && granted)
		e = run_locked(u, a);
	gw_owner_release(&u->owner);
	return e;
}

static void
upgrader_fiber(void *arg)
{
	struct gw_worker *w = arg;
	struct arena *a = arena_new(w->world->arena, "upgrader");
	uint64_t idle_version = 0, retry_at_us = 0, pause_us = IDLE_US;

	while (!gw_worker_stopping(w)) {
		uint64_t version = gw_catalog_version(w->catalog);
		struct err *e = NULL;

		if (version == idle_version || !has_work(w)) {
			idle_version = version;
			pause_us = IDLE_US;
		} else if (world_mono_us(w->world) >= retry_at_us) {
			e = run_pass(w, a, NULL);
		}
		if (e && !err_is(e, ERRCODE_OBJECT_IN_USE)) {
			LOG(w->world, LOG_WARN, "upgrade", "postponed",
			    "sqlstate=%s", e->sqlstate);
			retry_at_us = world_mono_us(w->world) + pause_us;
			pause_us *= pause_us < RETRY_MAX_US ? 2 : 1;
		}
		arena_reset(a);
		(void)fiber_sleep(w->world, world_mono_us(w->world) + POLL_US);
		if (!gw_worker_stopping(w))
			(void)gw_catalog_wait(w->catalog, version + 1,
			    world_mono_us(w->world) + IDLE_US);
	}
	arena_free(a);
}

void
gw_upgrader_start(struct gw_worker *w)
{
	(void)fiber_spawn(
	    w->world, "upgrader", FIBER_STACK_GATEWAY, upgrader_fiber, w);
}

/* ---- the statement ---- */

static struct err *
complete(struct gw_portal *p)
{
	struct gw_worker *w = p->stmt.worker;
	struct arena *a = arena_new(p->arena, "upgrade");

	/* The work could wait for this session's own locks. */
	if (has_work(w) && gw_txn_info(p->session).in_block)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "the statement runs in a transaction block");
	for (; has_work(w); arena_reset(a)) {
		TRY(run_pass(w, a, &p->stmt));
		(void)fiber_sleep(w->world, world_mono_us(w->world) + POLL_US);
	}
	return NULL;
}

static void
warn_of_outdated(struct gw_portal *p)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(p->stmt.worker->catalog, p->arena);
	const struct cl_object *o, *db;

	for (size_t at = 0; (o = cl_each(c, CL_TABLE, &at));)
		if (o->u.table.outdated && !o->unnamed &&
		    (db = cl_find(c, CL_DATABASE, o->u.table.database)))
			gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
			    "table \"%.*s.%.*s\" of database \"%.*s\" may have "
			    "results of an earlier feature level; see "
			    "skaidb.events",
			    STR_FMT(sql_schema_name(c, o->u.table.schema)),
			    STR_FMT(o->u.table.name),
			    STR_FMT(db->u.database.name));
}

/* Only the administrator can tell a program's object from a trap. */
static void
warn_of_overridable(struct gw_portal *p)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(p->stmt.worker->catalog, p->arena);
	const struct cl_object *db;

	for (size_t at = 0; (db = cl_each(c, CL_DATABASE, &at));) {
		const struct str names = ex_overridable_names(c, db->id);

		if (names.len)
			gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
			    "in database \"%.*s\", users' objects hide the "
			    "built-in ones of these names (%s): %.*s",
			    STR_FMT(db->u.database.name), EX_OVERRIDABLE_NAMES,
			    STR_FMT(names));
	}
}

static void
report_kept_level(struct gw_portal *p, uint32_t from)
{
	struct err *e = ERR(p->arena, ERRCODE_SUCCESSFUL_COMPLETION,
	    "existing databases and their copies keep their compatibility "
	    "level");

	e->severity = ERR_NOTICE;
	err_detail(e,
	    "Unless a setting or an earlier upgrade says otherwise, that is "
	    "%u.",
	    ex_release_level(from));
	gw_session_notice(p->session,
	    err_hint(e,
		"To use this release's behaviour, set " EX_COMPAT_SETTING
		" = current with ALTER SYSTEM, ALTER DATABASE or ALTER ROLE."));
}

/* The level is raised whatever happens afterwards, so that is no error. */
struct err *
gw_upgrade_raise(struct gw_portal *p, uint32_t level)
{
	uint32_t from = gw_level(p->stmt.worker);
	struct err *e;

	if (level > from)
		TRY(gw_await_open_commits(&p->stmt, p->arena, DRAIN_US));
	TRY(gw_ddl_level(&p->stmt, p->arena, level));
	if (level > from && level >= CL_FEATURE_KEPT_COMPATIBILITY)
		report_kept_level(p, from);
	e = complete(p);
	if (e)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "the upgrade continues in the background: %s", e->message);
	warn_of_outdated(p);
	warn_of_overridable(p);
	return NULL;
}
