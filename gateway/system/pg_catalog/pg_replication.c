/* The views of replication slots and subscriptions. */
#include "cluster/hierarchy.h"
#include "cluster/publication.h"
#include "expr/scalar/lsn.h"
#include "gateway/replication/lag.h"
#include "gateway/replication/progress.h"
#include "gateway/replication/sender.h"
#include "gateway/replication/slot.h"
#include "gateway/system/caller.h"

/* One object, with what its sender or worker has reported. */
struct shown {
	const struct cl_object *object;
	struct gw_stream_status status;
	bool active;
	uint64_t now_us;
};

typedef struct err *row_fn(struct gw_fill *f, const struct shown *x);

static struct err *
fill_with(struct gw_fill *f, enum cl_kind kind, row_fn *row)
{
	struct gw_worker *w = gw_session_worker(f->session);
	struct gw_stream_reports all = {0};
	struct shown x;

	if (cl_kind_count(f->catalog, kind))
		all = gw_stream_reports(w, f->arena);
	x.now_us = world_wall_us(w->world);
	for (size_t at = 0; (x.object = cl_each(f->catalog, kind, &at));) {
		x.status = gw_stream_report(&all, x.object->id);
		x.active = gw_stream_is_active(&x.status);
		if (!x.object->unnamed)
			TRY(row(f, &x));
	}
	return NULL;
}

#define FILL(name, kind)                                                       \
	static struct err *fill_##name(struct gw_fill *f)                      \
	{                                                                      \
		return fill_with(f, kind, name##_row);                         \
	}

/* These two leave the column NULL for 0. */
static void
set_lsn(struct gw_fill *f, const char *column, uint64_t lsn)
{
	if (lsn)
		gw_set(f, column, ex_lsn(f->scratch, lsn));
}

static void
set_interval(struct gw_fill *f, const char *column, uint64_t us)
{
	gw_set(f, column,
	    (struct val){
		EX_INTERVAL, .u.iv = {.us = (int64_t)(us & INT64_MAX)}});
}

static void
set_database(struct gw_fill *f, uint32_t id)
{
	const struct cl_object *o = cl_find(f->catalog, CL_DATABASE, id);

	if (o)
		gw_set_str(f, "database", o->u.database.name);
}

/* The columns that the two views of schema skaidb share. */
static void
set_process(struct gw_fill *f, const struct shown *x, const char *otherwise)
{
	static const char *const states[] = {[GW_STREAM_STARTING] = "startup",
	    [GW_STREAM_COPYING] = "copying",
	    [GW_STREAM_CATCHUP] = "catchup",
	    [GW_STREAM_STREAMING] = "streaming"};

	gw_set_text(
	    f, "state", otherwise ? otherwise : states[x->status.state]);
	if (x->active) {
		gw_set_int(f, "pid", (int64_t)x->status.pid);
		gw_set_str(f, "gateway", x->status.gateway);
	}
	gw_set_int(f, "transactions", (int64_t)x->status.transactions);
	gw_set_int(f, "rows", (int64_t)x->status.rows);
	gw_set_int(f, "bytes", (int64_t)x->status.bytes);
}

/* ---- slots ---- */

/* Whether the journal has the slot's changes from this LSN on. */
static bool
is_journaled(
    const struct gw_fill *f, const struct cl_replication_slot *s, uint64_t lsn)
{
	return s->journal_from && lsn > s->journal_from &&
	       !cl_slot_loss(f->catalog, s).len;
}

static void
set_position(struct gw_fill *f, const struct cl_replication_slot *s,
    const char *column, uint64_t lsn)
{
	if (is_journaled(f, s, lsn) && gw_wants(f, column))
		gw_set(f, column,
		    gw_lag_lsn(f->env->ex, f->scratch, s->database, lsn));
	else
		set_lsn(f, column, lsn);
}

static struct err *
set_lag_bytes(
    struct gw_fill *f, const struct cl_replication_slot *s, uint64_t confirmed)
{
	struct gw_stmt *stmt = gw_session_stmt(f->session);
	uint64_t current;

	if (!gw_wants(f, "lag_bytes") || !is_journaled(f, s, confirmed))
		return NULL;
	TRY(gw_current_lsn(stmt, f->arena, &current));
	gw_set_int(f, "lag_bytes",
	    (int64_t)gw_lag_bytes(
		stmt->worker, f->arena, s->database, confirmed, current));
	gw_stmt_progress(stmt);
	return NULL;
}

static struct err *
pg_slot_row(struct gw_fill *f, const struct shown *x)
{
	const struct cl_replication_slot *s = &x->object->u.slot;
	bool lost = cl_slot_loss(f->catalog, s).len;
	cl_stamp confirmed = gw_slot_confirmed(s, &x->status);

	gw_set_str(f, "slot_name", s->name);
	gw_set_str(f, "plugin", s->plugin);
	gw_set_text(f, "slot_type", "logical");
	gw_set_int(f, "datoid", s->database);
	set_database(f, s->database);
	gw_set_bool(f, "temporary", s->temporary);
	gw_set_bool(f, "active", x->active || s->temporary);
	if (x->active)
		gw_set_int(f, "active_pid", (int64_t)x->status.pid);
	set_position(f, s, "restart_lsn", lost ? 0 : gw_lsn_after(s->position));
	set_position(f, s, "confirmed_flush_lsn",
	    s->unfinished ? 0 : gw_lsn_after(confirmed));
	gw_set_text(f, "wal_status", lost ? "lost" : "reserved");
	gw_set_bool(f, "two_phase", false);
	gw_set_bool(f, "conflicting", false);
	gw_set_bool(f, "failover", false);
	gw_set_bool(f, "synced", false);
	return gw_emit(f);
}
FILL(pg_slot, CL_REPLICATION_SLOT)

static struct err *
slot_row(struct gw_fill *f, const struct shown *x)
{
	const struct cl_replication_slot *s = &x->object->u.slot;
	cl_stamp confirmed = gw_slot_confirmed(s, &x->status);
	struct str loss = cl_slot_loss(f->catalog, s);
	bool current = x->active && x->status.state == GW_STREAM_STREAMING &&
		       x->status.sent <= gw_lsn_after(confirmed);

	gw_set_str(f, "name", s->name);
	set_database(f, s->database);
	gw_set_str(f, "plugin", s->plugin);
	set_process(f, x, loss.len ? "lost" : x->active ? NULL : "inactive");
	set_position(f, s, "sent_lsn", x->status.sent);
	set_position(f, s, "write_lsn", x->status.written);
	set_position(f, s, "confirmed_lsn", gw_lsn_after(confirmed));
	set_position(f, s, "replay_lsn", x->status.applied);
	set_interval(f, "lag",
	    current || cl_stamp_us(confirmed) > x->now_us
		? 0
		: x->now_us - cl_stamp_us(confirmed));
	gw_set_time(f, "reply_time", x->status.heard_us);
	if (loss.len)
		gw_set_str(f, "error", loss);
	TRY(set_lag_bytes(f, s, gw_lsn_after(confirmed)));
	return gw_emit(f);
}
FILL(slot, CL_REPLICATION_SLOT)

/* ---- subscriptions ---- */

static struct err *
pg_subscription_row(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_subscription *s = &o->u.subscription;

	gw_set_int(f, "oid", o->id);
	gw_set_int(f, "subdbid", s->database);
	gw_set(f, "subskiplsn", ex_lsn(f->scratch, s->skip_lsn));
	gw_set_str(f, "subname", s->name);
	gw_set_int(f, "subowner", s->owner);
	gw_set_bool(f, "subenabled", cl_subscription_runs(f->catalog, s));
	gw_set_bool(f, "subbinary", s->binary);
	if (f->system->version >= 17)
		gw_set_char(f, "substream", s->streaming ? 't' : 'f');
	else
		gw_set_bool(f, "substream", s->streaming);
	gw_set_bool(f, "subpasswordrequired", true);
	gw_set_bool(f, "subrunasowner", s->run_as_owner);
	gw_set_text(f, "suborigin", s->only_local ? "none" : "any");
	gw_set_char(f, "subtwophasestate", 'd');
	gw_set_bool(f, "subdisableonerr", s->disable_on_error);
	gw_set_str(f, "subconninfo", s->conninfo);
	if (s->slot.len)
		gw_set_str(f, "subslotname", s->slot);
	gw_set_str(f, "subsynccommit", s->synchronous_commit);
	gw_set_strs(f, "subpublications", s->publications, s->n_publications);
	return gw_emit(f);
}

static struct err *
fill_pg_subscription(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_SUBSCRIPTION, &at));)
		TRY(pg_subscription_row(f, o));
	return NULL;
}

static struct err *
read_progress(struct gw_fill *f, const struct shown *x, struct gw_progress *out)
{
	struct str unused;

	return gw_progress_read(
	    gw_session_stmt(f->session), f->arena, x->object->id, out, &unused);
}

static struct err *
table_row(struct gw_fill *f, const struct shown *x)
{
	const struct cl_subscription *s = &x->object->u.subscription;
	struct gw_progress progress;

	if (s->database != f->env->database)
		return NULL;
	TRY(read_progress(f, x, &progress));
	for (uint32_t i = 0; i < s->n_tables; i++) {
		uint64_t lsn;
		bool ready = gw_progress_table(&progress, &s->tables[i], &lsn);

		if (!cl_table_by_oid(f->catalog, s->tables[i].table))
			continue;
		gw_set_int(f, "srsubid", x->object->id);
		gw_set_int(f, "srrelid", s->tables[i].table);
		gw_set_char(f, "srsubstate",
		    ready                                               ? 'r'
		    : x->active && x->status.state == GW_STREAM_COPYING ? 'd'
									: 'i');
		set_lsn(f, "srsublsn", lsn);
		TRY(gw_emit(f));
	}
	return NULL;
}
FILL(table, CL_SUBSCRIPTION)

static struct err *
worker_row(struct gw_fill *f, const struct shown *x)
{
	gw_set_int(f, "subid", x->object->id);
	gw_set_str(f, "subname", x->object->u.subscription.name);
	if (x->active && x->status.pid) {
		gw_set_text(f, "worker_type", "apply");
		gw_set_int(f, "pid", (int64_t)x->status.pid);
		set_lsn(f, "received_lsn", x->status.sent);
		gw_set_time(f, "last_msg_send_time", x->status.sent_us);
		gw_set_time(f, "last_msg_receipt_time", x->status.heard_us);
		set_lsn(f, "latest_end_lsn", x->status.applied);
		gw_set_time(f, "latest_end_time", x->status.current_us);
	}
	return gw_emit(f);
}
FILL(worker, CL_SUBSCRIPTION)

static struct err *
errors_row(struct gw_fill *f, const struct shown *x)
{
	gw_set_int(f, "subid", x->object->id);
	gw_set_str(f, "subname", x->object->u.subscription.name);
	gw_set_int(f, "apply_error_count", (int64_t)x->status.apply_errors);
	gw_set_int(f, "sync_error_count", (int64_t)x->status.sync_errors);
	return gw_emit(f);
}
FILL(errors, CL_SUBSCRIPTION)

/* An error can quote the values of any row. */
static struct err *
subscription_row(struct gw_fill *f, const struct shown *x)
{
	const struct cl_subscription *s = &x->object->u.subscription;
	bool runs = cl_subscription_runs(f->catalog, s);
	uint32_t tables = 0, ready = 0;
	struct gw_progress progress;
	uint64_t unused;

	TRY(read_progress(f, x, &progress));
	for (uint32_t i = 0; i < s->n_tables; i++) {
		if (!cl_table_by_oid(f->catalog, s->tables[i].table))
			continue;
		tables++;
		ready += gw_progress_table(&progress, &s->tables[i], &unused);
	}
	gw_set_str(f, "name", s->name);
	set_database(f, s->database);
	set_process(f, x,
	    !runs                 ? "disabled"
	    : x->status.error.len ? "failed"
	    : x->active           ? NULL
				  : "startup");
	gw_set_int(f, "tables", tables);
	gw_set_int(f, "tables_copied", ready);
	set_lsn(f, "applied_lsn",
	    progress.lsn > x->status.applied ? progress.lsn
					     : x->status.applied);
	if (x->status.current_us)
		set_interval(f, "lag", gw_stream_lag_us(&x->status, x->now_us));
	set_lsn(f, "failed_lsn", x->status.failed_lsn);
	if (x->status.error.len)
		gw_set_str(f, "error",
		    f->env->role ? STR("<insufficient privilege>")
				 : x->status.error);
	return gw_emit(f);
}
FILL(subscription, CL_SUBSCRIPTION)

#define PROCESS                                                                \
	"state text, pid int4, gateway text, transactions int8, rows int8, "   \
	"bytes int8, "

static const struct gw_relation relations[] = {
    {GW_TABLE(6100, "pg_subscription", 6101, 10112), .shared = true,
	.fill = fill_pg_subscription, .rows = 5, .secret = "subconninfo",
	.columns = "oid oid!, subdbid oid!, subskiplsn pg_lsn!, "
		   "subname name!, subowner oid!, subenabled bool!, "
		   "subbinary bool!, substream bool!, "
		   "subtwophasestate char!, subdisableonerr bool!, "
		   "subconninfo text!, subslotname name, "
		   "subsynccommit text!, subpublications text[]!"},
    {GW_TABLE(6102, "pg_subscription_rel", 10114, 10113), .fill = fill_table,
	.rows = 20,
	.columns =
	    "srsubid oid!, srrelid oid!, srsubstate char!, srsublsn pg_lsn"},
    {.oid = 12244,
	.name = "pg_stat_subscription",
	.fill = fill_worker,
	.rows = 5,
	.columns = "subid oid, subname name, pid int4, relid oid, "
		   "received_lsn pg_lsn, last_msg_send_time timestamptz, "
		   "last_msg_receipt_time timestamptz, "
		   "latest_end_lsn pg_lsn, latest_end_time timestamptz"},
    {.oid = 12336,
	.name = "pg_stat_subscription_stats",
	.fill = fill_errors,
	.rows = 5,
	.columns = "subid oid, subname name, apply_error_count int8, "
		   "sync_error_count int8, stats_reset timestamptz"},
    {.oid = 12257,
	.name = "pg_replication_slots",
	.fill = fill_pg_slot,
	.rows = 5,
	.columns = "slot_name name, plugin name, slot_type text, "
		   "datoid oid, database name, temporary bool, active bool, "
		   "active_pid int4, xmin xid, catalog_xmin xid, "
		   "restart_lsn pg_lsn, confirmed_flush_lsn pg_lsn, "
		   "wal_status text, safe_wal_size int8, two_phase bool"},
    {.oid = 12262,
	.name = "pg_stat_replication_slots",
	.columns = "slot_name text, spill_txns int8, spill_count int8, "
		   "spill_bytes int8, stream_txns int8, stream_count int8, "
		   "stream_bytes int8, total_txns int8, total_bytes int8, "
		   "stats_reset timestamptz",
	.query =
	    "SELECT name::text AS slot_name, 0::int8 AS spill_txns, 0::int8 AS "
	    "spill_count, "
	    "0::int8 AS spill_bytes, 0::int8 AS stream_txns, 0::int8 AS "
	    "stream_count, "
	    "0::int8 AS stream_bytes, transactions AS total_txns, bytes AS "
	    "total_bytes, "
	    "NULL::timestamptz AS stats_reset FROM skaidb.replication_slots"},
    {.oid = 12227,
	.name = "pg_stat_replication",
	.columns = "pid int4, usesysid oid, usename name, "
		   "application_name text, client_addr inet, "
		   "client_hostname text, client_port int4, "
		   "backend_start timestamptz, backend_xmin xid, "
		   "state text, sent_lsn pg_lsn, write_lsn pg_lsn, "
		   "flush_lsn pg_lsn, replay_lsn pg_lsn, "
		   "write_lag interval, flush_lag interval, "
		   "replay_lag interval, sync_priority int4, "
		   "sync_state text, reply_time timestamptz",
	.query =
	    "SELECT pid, usesysid, usename, application_name, client_addr, "
	    "client_hostname, client_port, backend_start, backend_xmin, "
	    "s.state, "
	    "sent_lsn, write_lsn, confirmed_lsn AS flush_lsn, replay_lsn, "
	    "lag AS write_lag, lag AS flush_lag, lag AS replay_lag, "
	    "0 AS sync_priority, 'async'::text AS sync_state, reply_time "
	    "FROM skaidb.replication_slots s JOIN pg_stat_activity USING "
	    "(pid) "
	    "UNION ALL SELECT NULL, NULL, NULL, name, NULL, NULL, NULL, NULL, "
	    "NULL, 'streaming', replay_lsn, replay_lsn, replay_lsn, "
	    "replay_lsn, lag, lag, lag, 0, 'async', reported "
	    "FROM (SELECT *, lag_ms * interval '1 ms' AS lag "
	    "FROM skaidb.standbys) s"},
    {.oid = 14750,
	.schema = "skaidb",
	.name = "replication_slots",
	.fill = fill_slot,
	.rows = 5,
	.columns = "name name, database name, plugin name, " PROCESS
		   "sent_lsn pg_lsn, write_lsn pg_lsn, confirmed_lsn pg_lsn, "
		   "replay_lsn pg_lsn, lag interval, reply_time timestamptz, "
		   "error text, lag_bytes int8"},
    {.oid = 14751,
	.schema = "skaidb",
	.name = "subscriptions",
	.fill = fill_subscription,
	.rows = 5,
	.columns = "name name, database name, " PROCESS
		   "tables int4, tables_copied int4, applied_lsn pg_lsn, "
		   "lag interval, failed_lsn pg_lsn, error text"},
};
GW_RELATIONS(replication);
