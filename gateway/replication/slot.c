#include "gateway/replication/slot.h"

#include "base/conf.h"
#include "base/log.h"
#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/journal.h"
#include "cluster/locks.h"
#include "cluster/options.h"
#include "cluster/publication.h"
#include "cluster/roles.h"
#include "cluster/settings.h"
#include "cluster/shard_walk.h"
#include "gateway/backup/copy.h"
#include "gateway/kv/snapshot.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/output.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/activity.h"
#include "gateway/session/context.h"
#include "gateway/txn/stream.h"

/* Until then every node has heard of a new slot, or keeps all history. */
#define CREATION_HOLD_US 60000000u
#define START_POLL_US    20000u
#define LOCK_POLL_US     200000u
#define LOCK_WAIT_US     (CL_LOCK_LEASE_US + 4000000u)
/* A stamp may be twice the allowed skew ahead, and a clock once behind. */
#define SKEW_US (UINT64_C(3000) * CL_MAX_CLOCK_SKEW_MS)
/* A session that has just disconnected needs a moment to release its slot. */
#define LEAVING_US 1000000u

struct err *
gw_slot_check_name(struct arena *a, struct str name)
{
	const char *text = arena_cstr(a, name);

	if (!name.len || name.len > GW_NAME_MAX)
		return ERR(a,
		    name.len ? ERRCODE_NAME_TOO_LONG : ERRCODE_INVALID_NAME,
		    "replication slot name \"%s\" is too %s", text,
		    name.len ? "long" : "short");
	if (strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789_") == name.len)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_INVALID_NAME,
		"replication slot name \"%s\" contains invalid character",
		text),
	    "Use lower case letters, digits and underscores.");
}

struct err *
gw_slot_check_role(struct arena *a, const struct cl_catalog *c, uint32_t role,
    const char *action)
{
	const struct cl_role *r = cl_catalog_role(c, role);

	if (r && (r->superuser || r->replication != (role == CL_ROLE_POSTGRES)))
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be superuser or replication role to %s", action);
}

/* A worker without options follows the stored value. */
static struct str
net_change_slots(const struct gw_worker *w)
{
	struct str list, name, value;

	if (w->settings)
		return str_c(conf_text(w->settings, "net_change_slots"));
	list = cl_stored_settings(gw_worker_catalog(w));
	while (cl_options_next(&list, &name, &value))
		if (str_eq(name, STR("net_change_slots")))
			return value;
	return STR_NONE;
}

bool
gw_slot_wants_net_changes(const struct gw_worker *w, struct str name)
{
	struct str list = net_change_slots(w);

	while (list.len) {
		struct str item = str_next_item(&list);

		if (item.len && item.p[item.len - 1] == '*'
			? str_has_prefix(name, str_of(item.p, item.len - 1))
			: str_eq(name, item))
			return true;
	}
	return false;
}

cl_stamp
gw_position_at(const struct gw_worker *w, cl_stamp stamp)
{
	return gw_level(w) >= CL_FEATURE_JOURNAL ? cl_stamp_floor(stamp)
						 : stamp;
}

cl_stamp
gw_slot_confirmed(const struct cl_replication_slot *slot,
    const struct gw_stream_status *report)
{
	return report->flushed > slot->position ? report->flushed - 1
						: slot->position;
}

/* ---- catalog changes ---- */

struct edit {
	uint32_t id;
	cl_stamp position;
	const char *lost;
	/* With `lost`: the position that cannot be read. A slot that has passed
	 * it stays valid, and `passed_to` receives its stored position. */
	cl_stamp lost_at, passed_to;
	bool drop, finish;
};

static struct err *
decide_edit(struct gw_change *ch, void *arg)
{
	struct edit *e = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_REPLICATION_SLOT, e->id);
	struct cl_object o;

	ch->apart = true;
	ch->nothing =
	    !old || (!e->drop && (old->u.slot.lost.len ||
				     (!e->lost && !e->finish &&
					 e->position <= old->u.slot.position)));
	if (!ch->nothing && e->lost && old->u.slot.position > e->lost_at &&
	    !mutate("overtaken_reader_loses_slot")) {
		e->passed_to = old->u.slot.position;
		ch->nothing = true;
	}
	if (ch->nothing)
		return NULL;
	o = *old;
	if (e->lost)
		o.u.slot.lost = str_c(e->lost);
	else if (e->finish)
		o.u.slot.unfinished = false;
	o.u.slot.position = cl_stamp_max(o.u.slot.position, e->position);
	if (e->drop)
		cl_ddl_drop(ch->ddl, o.kind, o.id);
	else
		cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
invalidate(struct gw_owner *o, struct arena *a, struct edit *e)
{
	TRY(gw_change_run(gw_owner_stmt(o), a, decide_edit, e));
	if (!e->passed_to)
		LOG(o->worker->world, LOG_WARN, "replication",
		    "slot_invalidated", "slot=%u why=\"%s\"", e->id, e->lost);
	return NULL;
}

struct err *
gw_slot_invalidate(struct gw_owner *o, struct arena *a, uint32_t id,
    cl_stamp position, const char *why)
{
	return invalidate(
	    o, a, &(struct edit){.id = id, .lost = why, .lost_at = position});
}

struct err *
gw_slot_remove(struct gw_owner *o, struct arena *a, uint32_t id)
{
	struct edit e = {.id = id, .drop = true};

	return gw_change_run(gw_owner_stmt(o), a, decide_edit, &e);
}

struct err *
gw_slot_store_position(
    struct gw_owner *o, struct arena *a, uint32_t id, cl_stamp confirmed)
{
	struct edit e = {.id = id, .position = confirmed};

	return gw_change_run(gw_owner_stmt(o), a, decide_edit, &e);
}

struct err *
gw_slot_store(struct gw_slot_use *u, struct arena *a)
{
	cl_stamp confirmed = u->confirmed; /* it may rise during the write */

	if (confirmed > u->slot.position)
		TRY(gw_slot_store_position(&u->owner, a, u->id, confirmed));
	u->slot.position = confirmed;
	return NULL;
}

/* ---- using a slot ---- */

static struct gw_slot_use *
use_new(struct gw_session *s)
{
	struct arena *a = arena_new(gw_session_caches(s)->arena, "slot");
	struct gw_slot_use *u = NEW(a, struct gw_slot_use);

	u->arena = a;
	u->session = s;
	gw_owner_init(
	    &u->owner, gw_session_worker(s), a, gw_session_info(s).pid);
	return u;
}

/* The link to it if it is one of the session's temporary slots, or NULL. */
static struct gw_slot_use **
find_kept(struct gw_session *s, uint32_t id)
{
	struct gw_slot_use **at = &gw_session_caches(s)->slots;

	while (*at && (*at)->id != id)
		at = &(*at)->next;
	return *at ? at : NULL;
}

static void
use_free(struct gw_slot_use *u)
{
	struct gw_slot_use **kept = find_kept(u->session, u->id);

	if (kept && *kept == u)
		*kept = u->next;
	gw_owner_release(&u->owner);
	arena_free(u->arena);
}

void
gw_slot_release(struct gw_slot_use *u)
{
	if (!find_kept(u->session, u->id))
		use_free(u);
}

static struct err *
lost_error(const struct gw_slot_use *u, struct arena *a, struct str why)
{
	return err_hint(
	    err_detail(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			   "cannot read from logical replication slot \"%.*s\"",
			   STR_FMT(u->slot.name)),
		"This slot has been invalidated. %.*s", STR_FMT(why)),
	    "Copy the tables again, with a new subscription or the snapshot of "
	    "a new slot. A new slot alone lacks the missed changes.");
}

struct err *
gw_slot_lose(
    struct gw_slot_use *u, struct arena *a, cl_stamp *position, const char *why)
{
	struct edit e = {.id = u->id, .lost = why, .lost_at = *position};

	TRY(invalidate(&u->owner, a, &e));
	if (!e.passed_to)
		return lost_error(u, a, str_c(why));
	*position = u->slot.position = e.passed_to;
	u->confirmed = cl_stamp_max(u->confirmed, e.passed_to);
	return NULL;
}

struct err *
gw_slot_check(struct gw_slot_use *u, struct arena *a)
{
	const struct cl_catalog *c = gw_catalog_now(u->owner.worker->catalog);
	const struct cl_object *o = cl_find(c, CL_REPLICATION_SLOT, u->id);

	if (!o)
		return cl_undefined(a, CL_REPLICATION_SLOT, u->slot.name);
	if (cl_slot_loss(c, &o->u.slot).len)
		return lost_error(u, a, cl_slot_loss(c, &o->u.slot));
	u->slot.journal_from = o->u.slot.journal_from;
	return gw_owner_check(&u->owner, a);
}

/* A holder that has reported since this wait began is alive. */
static struct err *
lock(struct gw_slot_use *u, struct arena *a, bool wait)
{
	struct world *w = u->owner.worker->world;
	uint64_t begun_us = world_mono_us(w);

	for (;;) {
		uint64_t waited_us = world_mono_us(w) - begun_us;
		struct gw_stream_reports all;
		struct arena *scratch;
		bool granted, alive;

		TRY(gw_owner_try(&u->owner, a, u->id, &granted));
		scratch = arena_new(a, "reports");
		all = gw_stream_reports(u->owner.worker, scratch);
		u->status = gw_stream_report(&all, u->id);
		u->status.gateway = u->status.error = STR_NONE;
		arena_free(scratch);
		if (granted)
			return NULL;
		alive = u->slot.temporary || (gw_stream_is_active(&u->status) &&
						 u->status.age_us < waited_us);
		if (!wait && waited_us > (alive ? LEAVING_US : LOCK_WAIT_US))
			return ERR(a, ERRCODE_OBJECT_IN_USE,
			    "replication slot \"%.*s\" is active for PID %u",
			    STR_FMT(u->slot.name), (unsigned)u->status.pid);
		(void)fiber_sleep(w, world_mono_us(w) + LOCK_POLL_US);
		TRY(gw_stmt_breathe(&u->owner.stmt, a));
	}
}

static struct err *
read_slot(struct gw_slot_use *u, struct arena *a, struct str name)
{
	const struct cl_object *o;

	TRY(gw_owner_catch_up(&u->owner, a));
	o = cl_find_name(u->owner.stmt.catalog, CL_REPLICATION_SLOT, 0, name);
	if (!o || (u->id && u->id != o->id))
		return cl_undefined(a, CL_REPLICATION_SLOT, name);
	u->id = o->id;
	u->slot = o->u.slot;
	u->slot.name = arena_str(u->arena, name);
	u->slot.plugin = arena_str(u->arena, o->u.slot.plugin);
	u->slot.lost = STR_NONE;
	u->confirmed = gw_slot_confirmed(&u->slot, &u->status);
	return NULL;
}

static struct err *
check_session(struct gw_session *s, struct arena *a)
{
	struct gw_worker *w = gw_session_worker(s);

	TRY(gw_slot_check_role(a, gw_catalog_now(w->catalog),
	    gw_session_info(s).role, "use replication slots"));
	TRY(gw_snapshots_check(w, a, "logical replication"));
	return gw_need(w, a, GW_NEED_REPLICATION);
}

static struct err *
take(struct gw_session *s, struct arena *a, struct str name, bool wait,
    struct gw_slot_use **out)
{
	struct gw_slot_use *u, **kept;
	struct err *e;

	TRY(check_session(s, a));
	*out = u = use_new(s);
	e = read_slot(u, a, name);
	kept = e ? NULL : find_kept(s, u->id);
	if (kept)
		*out = *kept;
	if (!e && !kept)
		e = lock(u, a, wait);
	/* The previous user may have moved or dropped it. */
	if (!e && !kept)
		e = read_slot(u, a, name);
	if (e || kept)
		use_free(u);
	return e;
}

struct err *
gw_slot_acquire(struct gw_session *s, struct arena *a, struct str name,
    struct gw_slot_use **out)
{
	struct err *e;

	TRY(take(s, a, name, false, out));
	if ((*out)->slot.database != gw_session_info(s).database)
		e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "replication slot \"%.*s\" was not created in this "
		    "database",
		    STR_FMT(name));
	else if ((*out)->slot.unfinished)
		e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the creation of replication slot \"%.*s\" has not "
		    "finished",
		    STR_FMT(name));
	else
		e = gw_slot_check(*out, a);
	if (e)
		gw_slot_release(*out);
	return e;
}

struct err *
gw_slot_drop(struct gw_session *s, struct arena *a, struct str name, bool wait)
{
	struct gw_slot_use *u;
	struct err *e;

	TRY(take(s, a, name, wait, &u));
	e = gw_slot_remove(&u->owner, a, u->id);
	use_free(u);
	return e;
}

void
gw_slot_keep_snapshot(struct gw_session *s, cl_stamp stamp)
{
	struct gw_session_caches *caches = gw_session_caches(s);

	gw_snapshot_unref(caches->exported);
	caches->exported = NULL;
	if (!stamp)
		return;
	caches->exported = gw_snapshot_new(caches->arena, gw_session_worker(s));
	gw_snapshot_fix(caches->exported, stamp);
}

/* After an error, a keeper drops the slot. */
void
gw_slots_end_session(struct gw_session *s)
{
	struct gw_slot_use *u;

	gw_slot_keep_snapshot(s, 0);
	while ((u = gw_session_caches(s)->slots)) {
		if (!gw_worker_stopping(u->owner.worker))
			(void)gw_slot_remove(&u->owner, u->arena, u->id);
		use_free(u);
	}
}

/* ---- creation ---- */

static struct err *
ignore_rows(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	(void)arg;
	(void)a;
	(void)page;
	return NULL;
}

struct err *
gw_journal_seal(struct gw_job *j, struct arena *a, cl_stamp stamp)
{
	struct gw_raw_table journal = {CL_TABLE_OUTCOMES, CL_PLACEMENT_DEFAULT};
	struct gw_copy c = {.until = stamp,
	    .start = cl_journal_bound(a, 0, 0),
	    .end = cl_journal_bound(a, 0, 1),
	    .tables = &journal,
	    .n_tables = 1,
	    .names = map_new(a)};

	return mutate("slot_start_unsealed")
		   ? NULL
		   : gw_copy_rows(j, a, &c, ignore_rows, NULL);
}

/* A leader with a slow clock could still commit at or below the stamp. It does
 * not once it has served a read as of that stamp. For an unreachable table,
 * the caller instead waits until all clocks have passed the stamp. */
struct err *
gw_slot_seal(struct gw_slot_use *u, struct arena *a, cl_stamp stamp)
{
	struct gw_job *j = &(struct gw_job){
	    .stmt = gw_owner_stmt(&u->owner), .status.archive = true};
	struct gw_copy c = {.since = stamp - 1,
	    .until = stamp,
	    .names = map_new(a),
	    .catalog =
		cl_catalog_ref(gw_catalog_now(u->owner.worker->catalog))};
	struct world *w = u->owner.worker->world;
	struct map *seen = map_new(a);
	uint32_t n;

	cl_catalog_keep(c.catalog, a);
	c.tables = gw_raw_tables(a, c.catalog, &n);
	for (uint32_t i = 0; i < n; i++) {
		/* Only the hashed tables of a placement have the same groups.
		 */
		if (!cl_rows_are_ordered(c.catalog, c.tables[i].id) ||
		    mutate("slot_seals_one_table")) {
			if (map_get(seen, MAP_KEY(&c.tables[i].placement)))
				continue;
			map_put(seen, MAP_KEY(&c.tables[i].placement), seen);
		}
		c.tables[c.n_tables++] = c.tables[i];
	}
	if (mutate("slot_start_unsealed"))
		return NULL;
	gw_copy_allow_partial(j, a, &c);
	TRY(gw_copy_rows(j, a, &c, ignore_rows, NULL));
	if (c.omitted.n)
		(void)fiber_sleep(w, world_mono_us(w) + SKEW_US);
	return gw_stmt_breathe(j->stmt, a);
}

static struct err *
check_room(struct arena *a, const struct cl_catalog *c, struct str name)
{
	if (cl_find_name(c, CL_REPLICATION_SLOT, 0, name))
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "replication slot \"%.*s\" already exists", STR_FMT(name));
	if (cl_kind_count(c, CL_REPLICATION_SLOT) < GW_SLOTS_MAX)
		return NULL;
	return err_hint(ERR(a, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
			    "all replication slots are in use"),
	    "Drop one. A cluster can have %u.", GW_SLOTS_MAX);
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct gw_slot_use *u = arg;
	struct cl_object o = {.kind = CL_REPLICATION_SLOT, .u.slot = u->slot};

	TRY(check_room(ch->arena, ch->catalog, u->slot.name));
	if (!cl_find(ch->catalog, CL_DATABASE, u->slot.database))
		return ERR(ch->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "the database was dropped while the statement ran");
	u->id = o.id = cl_ddl_ids(ch->ddl, 1);
	o.u.slot.cluster = cl_cluster_tag(ch->catalog);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static void
no_note(void *arg, struct buf *note)
{
	(void)arg;
	(void)note;
}

/* The creation must not wait for its own transaction. */
static struct err *
check_no_writes(struct gw_session *s, struct arena *a, struct str name)
{
	const struct gw_stmt *stmt = gw_session_stmt(s);
	bool journaled = !gw_slot_wants_net_changes(stmt->worker, name);
	bool waits = gw_txn_eludes_slot(s, journaled);

	if (journaled)
		waits = (waits || (stmt->view && stmt->view->txn)) &&
			!cl_journal_fence(gw_catalog_now(stmt->worker->catalog),
			    gw_session_info(s).database, UINT32_MAX);
	if (!waits || !gw_has_level(stmt, CL_FEATURE_JOURNAL))
		return NULL;
	return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
	    "cannot create logical replication slot in transaction that has "
	    "performed writes");
}

static struct err *
repeat_step(struct gw_slot_use *u, struct arena *a,
    struct err *(*step)(struct gw_owner *, struct arena *, uint32_t, bool *))
{
	struct world *w = u->owner.worker->world;
	struct arena *scratch = arena_new(a, "journal");
	struct gw_stmt *running = gw_session_stmt(u->session);
	bool waits;

	for (uint64_t pause_us = START_POLL_US;; arena_reset(scratch)) {
		TRY(step(&u->owner, scratch, u->id, &waits));
		if (!waits)
			return read_slot(u, a, u->slot.name);
		(void)fiber_sleep(w, world_mono_us(w) + pause_us);
		if (pause_us < LOCK_POLL_US)
			pause_us *= 2;
		TRY(gw_stmt_breathe(running, a));
	}
}

/* The slot begins after the transactions that it has waited for. */
static struct err *
start_with_versions(struct gw_slot_use *u, struct gw_job *j, struct arena *a)
{
	struct edit e = {
	    .id = u->id, .position = u->slot.position, .finish = true};

	TRY(repeat_step(u, a, gw_journal_fence_versions));
	j->stmt = gw_owner_stmt(&u->owner);
	if (!mutate("net_slot_starts_early"))
		TRY(gw_job_take_stamp(j, a, e.position, &e.position));
	TRY(gw_owner_catch_up(&u->owner, a));
	TRY(gw_slot_seal(u, a, e.position));
	gw_stmt_saw(gw_owner_stmt(&u->owner), e.position);
	TRY(gw_change_run(gw_owner_stmt(&u->owner), a, decide_edit, &e));
	return read_slot(u, a, u->slot.name);
}

/* An unreachable shard cannot log the fence. The slot then begins with row
 * versions, and a keeper takes the remaining steps later. */
static struct err *
start_without_journal(
    struct gw_slot_use *u, struct gw_job *j, struct arena *a, struct err *why)
{
	const struct cl_object *o = cl_find(
	    gw_owner_stmt(&u->owner)->catalog, CL_REPLICATION_SLOT, u->id);

	if (!o || !o->u.slot.fence || o->u.slot.journal_from ||
	    !err_is(why, ERRCODE_CANNOT_CONNECT_NOW))
		return why;
	return start_with_versions(u, j, a);
}

/* Its lock tells the keepers that an unfinished slot is not abandoned. */
static struct err *
finish(struct gw_slot_use *u, struct gw_job *j, struct arena *a)
{
	struct err *e = repeat_step(u, a, gw_journal_start);
	bool cancelled;

	if (e)
		e = start_without_journal(u, j, a, e);
	else if (!u->slot.journaled)
		e = start_with_versions(u, j, a);
	if (!e)
		e = gw_slot_check(u, a);
	cancelled = fiber_cancelled(fiber_self());
	if (!e || gw_worker_stopping(u->owner.worker))
		return e;
	fiber_uncancel(fiber_self());
	(void)gw_slot_remove(&u->owner, a, u->id);
	if (cancelled)
		fiber_cancel(fiber_self());
	return e;
}

static struct err *
establish(struct gw_slot_use *u, struct gw_job *j, struct arena *a)
{
	bool granted = true;

	TRY(gw_owner_catch_up(&u->owner, a));
	TRY(check_room(a, u->owner.stmt.catalog, u->slot.name));
	TRY(gw_job_take_stamp(j, a, 0, &u->slot.position));
	TRY(gw_owner_catch_up(&u->owner, a));
	u->slot.unfinished = gw_has_level(&u->owner.stmt, CL_FEATURE_JOURNAL);
	u->slot.journaled =
	    u->slot.unfinished &&
	    !gw_slot_wants_net_changes(u->owner.worker, u->slot.name);
	u->slot.omits_values =
	    u->slot.journaled &&
	    gw_has_level(&u->owner.stmt, CL_FEATURE_SLOT_OMITS_VALUES);
	TRY(u->slot.unfinished ? gw_ddl_default_slots(&u->owner.stmt, a)
			       : gw_slot_seal(u, a, u->slot.position));
	u->confirmed = u->slot.position;
	gw_stmt_saw(gw_owner_stmt(&u->owner), u->confirmed);
	TRY(gw_change_run(&u->owner.stmt, a, decide_create, u));
	if (u->slot.temporary || u->slot.unfinished)
		TRY(gw_owner_try(&u->owner, a, u->id, &granted));
	if (!granted)
		return ERR(a, ERRCODE_OBJECT_IN_USE,
		    "another session has taken the new replication slot");
	return u->slot.unfinished ? finish(u, j, a) : NULL;
}

struct err *
gw_slot_create(struct gw_session *s, struct arena *a, struct str name,
    struct str plugin, bool temporary, cl_stamp *position)
{
	const struct gw_plugin *known;
	struct gw_slot_use *u;
	struct gw_job *j;
	struct err *e;

	TRY(check_session(s, a));
	TRY(gw_slot_check_name(a, name));
	TRY(gw_plugin_find(a, plugin, &known));
	TRY(check_no_writes(s, a, name));
	/* The fence waits for prepared parts. */
	gw_stream_stop(gw_txn_info(s).overlay);
	u = use_new(s);
	u->slot = (struct cl_replication_slot){
	    .database = gw_session_info(s).database,
	    .name = arena_str(u->arena, name),
	    .plugin = str_c(known->name),
	    .temporary = temporary};
	j = gw_job_start(u->owner.worker, u->arena, "", true, CREATION_HOLD_US);
	j->describe = no_note;
	j->stmt = &u->owner.stmt;
	e = establish(u, j, a);
	gw_job_end(j, GW_BACKUP_STOPPED);
	*position = u->confirmed;
	if (e || !temporary) {
		use_free(u);
		return e;
	}
	u->next = gw_session_caches(s)->slots;
	gw_session_caches(s)->slots = u;
	return NULL;
}
