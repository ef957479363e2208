/* skaidb.jobs, skaidb.finished_jobs, skaidb.cancel_job(), and the progress
 * views that have rows. A job is a task (gateway/task/task.h), or an index
 * build without a statement. */
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/entry_table.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "cluster/site.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/identity.h"
#include "gateway/system/caller.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/task/ended.h"
#include "gateway/task/index_texts.h"
#include "gateway/task/stored.h"

/* How long the list waits for the worker's catalog to catch up. */
#define FETCH_US  3000000u
#define ABANDONED STR("waiting for a gateway")

static const char *const kinds[] = {[CL_TASK_REPAIR] = "repair",
    [CL_TASK_INDEX] = "index",
    [CL_TASK_REWRITE] = "rewrite",
    [CL_TASK_BACKUP] = "backup",
    [CL_TASK_RESTORE] = "restore",
    [CL_TASK_VALIDATION] = "validation",
    [CL_TASK_SCHEDULED] = "scheduled",
    [CL_TASK_LOAD] = "load"};

/* ---- the list ---- */

/* Nodes finish an index whose gateway has died, and build entry tables. */
static void
add_build(struct arena *a, const struct cl_catalog *c,
    const struct cl_object *o, const struct cl_index *def, struct cl_tasks *all)
{
	const struct cl_table *t = cl_catalog_table(c, def->table);
	uint32_t cap = all->n_items;

	for (uint32_t i = 0; i < all->n_items; i++)
		if (all->items[i].index == def->id)
			return;
	if (!t)
		return;
	all->items =
	    arena_more(a, all->items, all->n_items, &cap, sizeof *all->items);
	all->items[all->n_items++] = (struct cl_task_info){.id = def->id,
	    .kind = CL_TASK_INDEX,
	    .database = t->database,
	    .role = t->owner,
	    .relation = cl_table_oid(t),
	    .index = def->id,
	    .started = cl_stamp_us(o->stamp),
	    .phase = def->ordered ? STR("building entry table") : GW_BUILDING,
	    .detail = def->name};
}

static void
add_abandoned(struct arena *a, const struct cl_catalog *c,
    const struct cl_object *o, struct cl_tasks *all)
{
	uint32_t cap = all->n_items;
	struct cl_stored_task t;

	if (!cl_stored_task_read(o, &t) || gw_tasks_have(all, t.id) ||
	    cl_stored_task_is_foreign(c, &t) || cl_catalog_is_read_only(c))
		return;
	all->items =
	    arena_more(a, all->items, all->n_items, &cap, sizeof *all->items);
	all->items[all->n_items++] = (struct cl_task_info){.id = t.id,
	    .kind = (uint8_t)t.kind,
	    .database = t.relation ? t.database : 0,
	    .role = t.role,
	    .relation = t.relation,
	    .started = t.started,
	    .phase = ABANDONED,
	    .detail = t.detail};
}

static struct err *
list_jobs(struct gw_stmt *s, struct arena *a, struct cl_tasks *all)
{
	const struct cl_catalog *c;
	const struct cl_object *o;
	uint64_t until;

	TRY(gw_tasks_ask(s, a, 0, all));
	/* No lease covers the start or end of a build. The reply came from the
	 * catalog leader, and has shown the newest version. */
	until = world_mono_us(s->worker->world) + FETCH_US;
	(void)gw_catalog_wait(s->worker->catalog,
	    gw_catalog_shown(s->worker->catalog),
	    until < s->deadline_us ? until : s->deadline_us);
	c = gw_catalog_now(s->worker->catalog);
	cl_catalog_keep(cl_catalog_ref(gw_catalog_now(s->worker->catalog)), a);
	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_INDEX_STATE, CL_INDEX_BUILDING, &at));)
		add_build(a, c, o, &o->u.index, all);
	for (size_t at = 0; (o = cl_each(c, CL_ENTRY_TABLE, &at));)
		if (o->u.entry_table.state == CL_ENTRIES_BUILDING)
			add_build(a, c, o, &o->u.entry_table.def, all);
	for (size_t at = 0; (o = cl_each(c, CL_TASK, &at));)
		add_abandoned(a, c, o, all);
	return NULL;
}

static void
count_backfill(struct gw_stmt *s, struct arena *a, struct cl_task_info *x)
{
	const struct cl_backfill_get get = {x->index};
	const struct gw_question q = {
	    CL_MSG_BACKFILL_GET, CL_MSG_BACKFILL, &get, gw_facts_deadline(s)};
	const struct gw_asked *asked;
	uint32_t n;

	if (!x->index || !gw_has_level(s, CL_FEATURE_TASKS))
		return;
	asked = gw_facts_ask(s->worker, a, &q, &n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_backfill *in = asked[i].call.reply;

		if (!gw_facts_answered(&asked[i], &q))
			continue;
		x->rows += in->done;
		x->rows_total += in->total;
	}
}

/* Only superusers have the role 0. */
static bool
is_own(struct gw_session *s, const struct cl_task_info *x)
{
	return gw_session_info(s).superuser ||
	       (x->role && gw_identity_has(s, x->role));
}

static bool
may_see(struct gw_session *s, const struct cl_task_info *x)
{
	return is_own(s, x) || gw_identity_has(s, CL_ROLE_READ_ALL_STATS);
}

/* ---- the views ---- */

typedef void job_row(struct gw_fill *f, const struct cl_task_info *x);

/* Returns the kind whose progress view shows the task. */
static enum cl_task_kind
shown_as(const struct cl_task_info *x)
{
	return x->kind == CL_TASK_REWRITE &&
		       (str_eq(x->detail, GW_REWRITE_FOR_INDEX) ||
			   str_eq(x->detail, GW_REWRITE_FOR_REINDEX) ||
			   str_eq(x->detail, GW_REWRITE_FOR_KEY))
		   ? CL_TASK_INDEX
		   : (enum cl_task_kind)x->kind;
}

/* As in PostgreSQL, a progress view shows whose work it is to every role. */
static struct err *
fill_kind(struct gw_fill *f, enum cl_task_kind kind, job_row *details)
{
	struct gw_stmt *s = gw_session_stmt(f->session);
	struct cl_tasks all;

	TRY(list_jobs(s, f->arena, &all));
	for (struct cl_task_info *x = all.items; x < all.items + all.n_items;
	     x++) {
		const struct cl_object *database =
		    cl_find(f->catalog, CL_DATABASE, x->database);

		if (kind ? shown_as(x) != kind || !x->pid
			 : !may_see(f->session, x))
			continue;
		if (x->pid)
			gw_set_int(f, "pid", x->pid);
		if (database && kind != CL_TASK_BACKUP) {
			gw_set_int(f, "datid", x->database);
			gw_set_str(f, "datname", database->u.database.name);
		}
		if (may_see(f->session, x)) {
			count_backfill(s, f->scratch, x);
			details(f, x);
		}
		TRY(gw_emit(f));
	}
	return NULL;
}

static void
job_details(struct gw_fill *f, const struct cl_task_info *x)
{
	const struct cl_object *o = cl_relation_by_oid(f->catalog, x->relation);
	double done = x->rows_total ? (double)x->rows / (double)x->rows_total
		      : x->units    ? (double)x->units_done / x->units
				    : -1;

	/* The rows are those of one partition. */
	if (x->kind == CL_TASK_INDEX && x->units && x->rows_total)
		done = (x->units_done + done) / x->units;
	gw_set_int(f, "id", (int64_t)x->id);
	if (x->kind < sizeof kinds / sizeof *kinds)
		gw_set_text(f, "kind", kinds[x->kind]);
	if (x->relation)
		gw_set_int(f, "relid", x->relation);
	if (o)
		gw_set_str(f, "relname", cl_object_label(o));
	gw_set_nonempty(f, "detail", x->detail);
	gw_set_nonempty(f, "phase", x->phase);
	if (done >= 0)
		gw_set(
		    f, "progress", val_double(EX_FLOAT8, done < 1 ? done : 1));
	gw_set_int(f, "rows_done", (int64_t)x->rows);
	if (x->rows_total)
		gw_set_int(f, "rows_total", (int64_t)x->rows_total);
	gw_set_int(f, "bytes_done", (int64_t)x->bytes);
	gw_set_int(f, "retries", (int64_t)x->retries);
	gw_set_int(f, "started", gw_timestamp_of(x->started));
	gw_set_nonempty(f, "gateway", x->gateway);
}

static void
set_zeros(struct gw_fill *f, const char *const *columns)
{
	while (*columns)
		gw_set_int(f, *columns++, 0);
}

static const char *
index_command(const struct cl_task_info *x, const struct cl_index *def)
{
	bool concurrently = str_eq(x->phase, GW_BUILDING_CONCURRENTLY);

	if (x->kind == CL_TASK_REWRITE
		? str_eq(x->detail, GW_REWRITE_FOR_REINDEX)
		: def && def->copy_of)
		return concurrently ? "REINDEX CONCURRENTLY" : "REINDEX";
	return concurrently ? "CREATE INDEX CONCURRENTLY" : "CREATE INDEX";
}

/* Returns the nearest of PostgreSQL's phases. */
static const char *
index_phase(const struct cl_task_info *x)
{
	if (str_eq(x->phase, STR("initializing")) ||
	    (x->kind == CL_TASK_INDEX && !x->index))
		return "initializing";
	if (str_eq(x->phase, STR("waiting for writers")))
		return x->rows ? "waiting for writers before validation"
			       : "waiting for writers before build";
	if (str_has_prefix(x->phase, STR("catching up")))
		return "index validation: scanning table";
	return str_eq(x->phase, STR("swapping tables")) ||
		       (x->index && x->rows_total && x->rows >= x->rows_total)
		   ? "building index: loading tuples in tree"
		   : "building index: scanning table";
}

static void
index_details(struct gw_fill *f, const struct cl_task_info *x)
{
	const struct cl_index *def = cl_catalog_index(
	    gw_catalog_now(gw_session_worker(f->session)->catalog), x->index);

	gw_set_int(f, "relid", x->relation);
	gw_set_int(f, "index_relid", def ? cl_index_original(def) : 0);
	gw_set_text(f, "command", index_command(x, def));
	gw_set_text(f, "phase", index_phase(x));
	gw_set_int(f, "tuples_total", (int64_t)x->rows_total);
	gw_set_int(f, "tuples_done", (int64_t)x->rows);
	gw_set_int(
	    f, "partitions_total", x->kind == CL_TASK_INDEX ? x->units : 0);
	gw_set_int(
	    f, "partitions_done", x->kind == CL_TASK_INDEX ? x->units_done : 0);
	set_zeros(
	    f, (const char *const[]){"lockers_total", "lockers_done",
		   "current_locker_pid", "blocks_total", "blocks_done", NULL});
}

static void
rewrite_details(struct gw_fill *f, const struct cl_task_info *x)
{
	gw_set_int(f, "relid", x->relation);
	gw_set_str(f, "command", x->detail);
	gw_set_str(f, "phase", x->phase);
	gw_set_int(f, "heap_tuples_scanned", (int64_t)x->rows);
	gw_set_int(f, "heap_tuples_written", (int64_t)x->rows);
	set_zeros(
	    f, (const char *const[]){"cluster_index_relid", "heap_blks_total",
		   "heap_blks_scanned", "index_rebuild_count", NULL});
}

static void
backup_details(struct gw_fill *f, const struct cl_task_info *x)
{
	gw_set_str(f, "phase", x->phase);
	gw_set_int(f, "backup_streamed", (int64_t)x->bytes);
	set_zeros(f, (const char *const[]){
			 "tablespaces_total", "tablespaces_streamed", NULL});
}

static struct err *
fill_jobs(struct gw_fill *f)
{
	return fill_kind(f, 0, job_details);
}

static struct err *
emit_finished(struct gw_fill *f, const struct cl_ended_task *x)
{
	const struct cl_object *database =
	    cl_find(f->catalog, CL_DATABASE, x->database);
	const struct cl_object *o = cl_relation_by_oid(f->catalog, x->relation);

	gw_set_int(f, "id", (int64_t)x->id);
	if (x->kind < sizeof kinds / sizeof *kinds)
		gw_set_text(f, "kind", kinds[x->kind]);
	if (database)
		gw_set_str(f, "datname", database->u.database.name);
	if (o)
		gw_set_str(f, "relname", cl_object_label(o));
	gw_set_nonempty(f, "detail", x->detail);
	gw_set_int(f, "rows_done", (int64_t)x->rows);
	gw_set_int(f, "bytes_done", (int64_t)x->bytes);
	gw_set_int(f, "started", gw_timestamp_of(x->started));
	gw_set_int(f, "finished", gw_timestamp_of(x->ended));
	gw_set_nonempty(f, "sqlstate", x->sqlstate);
	gw_set_nonempty(f, "error", x->message);
	gw_set_nonempty(f, "gateway", x->gateway);
	return gw_emit(f);
}

static struct err *
fill_finished(struct gw_fill *f)
{
	struct cl_ended_tasks all;

	TRY(gw_need(
	    gw_session_worker(f->session), f->arena, GW_NEED_FINISHED_JOBS));
	TRY(gw_ended_collect(gw_session_stmt(f->session), f->arena, &all));
	for (uint32_t i = 0; i < all.n_items; i++)
		if (may_see(f->session,
			&(struct cl_task_info){.role = all.items[i].role}))
			TRY(emit_finished(f, &all.items[i]));
	return NULL;
}

static struct err *
fill_indexes(struct gw_fill *f)
{
	return fill_kind(f, CL_TASK_INDEX, index_details);
}

static struct err *
fill_rewrites(struct gw_fill *f)
{
	return fill_kind(f, CL_TASK_REWRITE, rewrite_details);
}

static struct err *
fill_backups(struct gw_fill *f)
{
	return fill_kind(f, CL_TASK_BACKUP, backup_details);
}

static const struct gw_relation relations[] = {
    {.oid = 12317,
	.name = "pg_stat_progress_basebackup",
	.fill = fill_backups,
	.columns = "pid int4, phase text, backup_total int8, "
		   "backup_streamed int8, tablespaces_total int8, "
		   "tablespaces_streamed int8"},
    {.oid = 12307,
	.name = "pg_stat_progress_cluster",
	.fill = fill_rewrites,
	.columns = "pid int4, datid oid, datname name, relid oid, "
		   "command text, phase text, cluster_index_relid oid, "
		   "heap_tuples_scanned int8, heap_tuples_written int8, "
		   "heap_blks_total int8, heap_blks_scanned int8, "
		   "index_rebuild_count int8"},
    {.oid = 12312,
	.name = "pg_stat_progress_create_index",
	.fill = fill_indexes,
	.columns = "pid int4, datid oid, datname name, relid oid, "
		   "index_relid oid, command text, phase text, "
		   "lockers_total int8, lockers_done int8, "
		   "current_locker_pid int8, blocks_total int8, "
		   "blocks_done int8, tuples_total int8, tuples_done int8, "
		   "partitions_total int8, partitions_done int8"},
    {.oid = 14764,
	.schema = "skaidb",
	.name = "jobs",
	.fill = fill_jobs,
	.rows = 5,
	.columns = "id int8, kind text, pid int4, datid oid, datname name, "
		   "relid oid, relname name, detail text, phase text, "
		   "progress float8, rows_done int8, rows_total int8, "
		   "bytes_done int8, retries int8, started timestamptz, "
		   "gateway text"},
    {.oid = 14787,
	.schema = "skaidb",
	.name = "finished_jobs",
	.fill = fill_finished,
	.rows = 50,
	.columns = "id int8, kind text, datname name, relname name, "
		   "detail text, rows_done int8, bytes_done int8, "
		   "started timestamptz, finished timestamptz, sqlstate text, "
		   "error text, gateway text"},
};
GW_RELATIONS(progress);

/* ---- cancelling ---- */

static struct err *
check_cancel(
    struct gw_session *s, struct arena *a, const struct cl_task_info *x)
{
	if (!is_own(s, x) &&
	    !(x->role && gw_identity_has(s, CL_ROLE_SIGNAL_BACKEND)))
		return err_detail(ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
				      "permission denied to cancel job"),
		    "Only superusers may cancel a superuser's job. Other jobs "
		    "need the privileges of their role or of "
		    "pg_signal_backend.");
	return NULL;
}

struct cancelling {
	uint32_t id;
	bool running;
};

/* The build fails as it does for a bad row, and the nodes clean up after it. */
static struct err *
decide_cancel(struct gw_change *ch, void *arg)
{
	struct cancelling *x = arg;
	const struct cl_object *index = cl_find(ch->catalog, CL_INDEX, x->id);
	struct cl_object o;

	x->running = cl_backfill_of(ch->catalog, x->id) != NULL;
	ch->nothing = !x->running;
	ch->unchecked = true; /* it waits for no writer of the table */
	if (ch->nothing)
		return NULL;
	o = index ? *index : *cl_find(ch->catalog, CL_ENTRY_TABLE, x->id);
	if (index) {
		o.u.index.state = CL_INDEX_FAILED;
		o.u.index.failure = STR(ERRCODE_QUERY_CANCELED
		    " canceling statement due to user request");
	} else {
		o.u.entry_table.state = CL_ENTRIES_FAILED;
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* Like any cancel, the change is no part of the caller's transaction. */
static struct err *
cancel_build(
    struct gw_session *s, struct arena *a, uint32_t id, struct val *out)
{
	struct gw_stmt own = *gw_session_stmt(s);
	struct cancelling x = {.id = id};

	own.settle = NULL;
	own.pending = NULL;
	own.event = NULL;
	own.as_role = 0;
	TRY(gw_change_run(&own, a, decide_cancel, &x));
	*out = val_bool(x.running);
	return NULL;
}

static struct err *
cancel_abandoned(struct gw_worker *w, struct arena *a, uint64_t id)
{
	const struct cl_object *o;
	struct cl_stored_task t;

	for (size_t at = 0;
	     (o = cl_each(gw_catalog_now(w->catalog), CL_TASK, &at));)
		if (cl_stored_task_read(o, &t) && t.id == id)
			return gw_stored_cancel(w, a, &t);
	return NULL;
}

BODY(cancel_job)
{
	uint64_t id = (uint64_t)args[0].u.i;
	struct gw_session *s;
	struct cl_tasks all;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	TRY(list_jobs(gw_session_stmt(s), ctx->arena, &all));
	*out = val_bool(false);
	for (uint32_t i = 0; i < all.n_items; i++) {
		if (all.items[i].id != id)
			continue;
		TRY(check_cancel(s, ctx->arena, &all.items[i]));
		if (id == all.items[i].index)
			return cancel_build(s, ctx->arena, (uint32_t)id, out);
		*out = val_bool(true);
		if (str_eq(all.items[i].phase, ABANDONED))
			TRY(cancel_abandoned(
			    gw_session_worker(s), ctx->arena, id));
		return gw_tasks_ask(gw_session_stmt(s), ctx->arena, id, &all);
	}
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(1000464, "skaidb.cancel_job", cancel_job, EX_BOOL, EX_INT8),
};
GW_FUNCTIONS(progress);
