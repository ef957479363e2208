#include "gateway/session/txn/txn_travel.h"

#include "cluster/token.h"
#include "expr/datetime/datetime.h"
#include "gateway/kv/snapshot.h"
#include "gateway/session/session_int.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/retry.h"
#include "sql/system_time.h"

#define LEAD_WARNED_S 3 /* more than right clocks can cause */
#define UNIX_EPOCH_US (DT_UNIX_DAYS * DT_DAY)
/* Followers have usually applied what is older than this. */
#define SETTLED_US 200000
/* History that is kept for this much longer outlasts the wait for a hold. */
#define HOLD_MARGIN_US 10000000

static bool
has_isolation(const struct gw_session *s, const char *level)
{
	return !strcmp(
	    gw_setting_get(s->settings, "transaction_isolation"), level);
}

/* Whether all statements of the block share one snapshot. */
static bool
is_repeatable(const struct gw_session *s)
{
	return s->txn != GW_TXN_IDLE && (has_isolation(s, "repeatable read") ||
					    has_isolation(s, "serializable"));
}

static void
new_snapshot(struct gw_session *s, struct gw_portal *p)
{
	gw_snapshot_unref(p->run->snapshot);
	p->stmt.snapshot = NULL;
	p->run->snapshot = gw_snapshot_new(s->txn_arena, s->w);
	p->run->snapshot->lasting = p->run->snapshot->past = true;
}

/* Gives the portal a snapshot, and takes its stamp from the nodes. *now is
 * cluster time, and at or above every acknowledged commit. */
static struct err *
begin_snapshot(struct gw_session *s, struct gw_portal *p, cl_stamp *now)
{
	new_snapshot(s, p);
	TRY(gw_snapshot_take(p->run->snapshot, &p->stmt, p->arena, 0));
	*now =
	    gw_clock_now(gw_peers_clock(s->w->peers), world_mono_us(s->world));
	if (*now < p->run->snapshot->kept.stamp)
		*now = p->run->snapshot->kept.stamp;
	return NULL;
}

static struct err *
check_first(struct gw_session *s, struct arena *a, const char *what)
{
	if (!s->queried && !s->snapshot && !s->n_savepoints)
		return NULL;
	return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
	    "%s must be called before any query", what);
}

static void
give_to_block(struct gw_session *s, struct gw_portal *p)
{
	s->snapshot = p->run->snapshot;
	p->stmt.snapshot = p->run->snapshot = NULL;
	s->queried = true;
}

/* ---- AS OF SYSTEM TIME ---- */

static const char *
time_text(struct gw_portal *p, int64_t time)
{
	struct buf text;

	if (time != INT64_MIN && time != INT64_MAX && !dt_ts_ok(time))
		return "out of range";
	buf_init(&text, p->arena);
	ex_out(&text, &p->ex, (struct val){EX_TIMESTAMPTZ, .u.i = time});
	return buf_cstr(&text);
}

/* A time up to the gateway's own clock is not in the future, so that now() can
 * be used, unless that clock is ahead by more than the nodes accept. */
static struct err *
check_time(struct gw_portal *p, int64_t time, int64_t now)
{
	int64_t latest = p->ex.clock_us(p->ex.arg);
	int64_t tolerated = now + CL_MAX_CLOCK_SKEW_MS * 1000 / 2;
	int64_t earliest = now - (int64_t)p->run->snapshot->retention_us;

	if (time > now && (time > latest || time > tolerated))
		return err_hint(
		    err_detail(
			ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "AS OF SYSTEM TIME must not be in the future"),
			"The requested time is %s, and the cluster's time is "
			"%s.",
			time_text(p, time), time_text(p, now)),
		    "An interval must be negative, such as '-10s'. A timestamp "
		    "needs a date.");
	if (time >= earliest)
		return NULL;
	return err_hint(
	    err_detail(
		ERR(p->arena, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		"The requested time is %s, and row versions are kept back to "
		"%s.",
		time_text(p, time), time_text(p, earliest)),
	    "Use a later time, or restore from an archive. To keep more "
	    "history, raise storage.history_retention on every node.");
}

static struct err *
check_read_only(struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	const char *verb = p->plan->prepared->verb;

	if (verb)
		return err_hint(
		    ERR(p->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
			"cannot execute %s with AS OF SYSTEM TIME", verb),
		    "To write old rows back, COPY them to a file first.");
	if ((stmt->kind == SQL_STMT_TRANSACTION &&
		stmt->u.txn.modes.access == SQL_READ_WRITE) ||
	    (stmt->kind == SQL_STMT_SET &&
		stmt->u.set.modes.access == SQL_READ_WRITE))
		return ERR(p->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "a transaction with AS OF SYSTEM TIME cannot be READ "
		    "WRITE");
	return NULL;
}

/* A query may name the time that its block has already. */
static struct err *
check_query(struct gw_session *s, struct gw_portal *p, cl_stamp stamp)
{
	if (s->snapshot && s->snapshot->travels &&
	    s->snapshot->kept.stamp == stamp)
		return NULL;
	if (is_repeatable(s) && (!s->implicit || gw_travel_active(s)))
		return err_hint(
		    ERR(p->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
			"AS OF SYSTEM TIME conflicts with the snapshot of the "
			"transaction"),
		    "Run the query outside this transaction block, or use "
		    "BEGIN AS OF SYSTEM TIME.");
	return NULL;
}

static int64_t
time_after(cl_stamp stamp)
{
	return (int64_t)cl_stamp_us(stamp) + 1 - UNIX_EPOCH_US;
}

struct err *
gw_travel_time(struct gw_portal *p, int64_t now, int64_t *time)
{
	int64_t lead_s = (now + UNIX_EPOCH_US -
			     (int64_t)world_wall_us(p->stmt.worker->world)) /
			 1000000;
	int64_t lead_until =
	    cl_catalog_cluster(gw_catalog_now(p->stmt.worker->catalog))
		->lead_until_us;
	bool absolute;

	TRY(sql_system_time(p->arena, &p->env, p->plan->prepared, p->params,
	    now, time, &absolute));
	if (absolute && lead_s >= LEAD_WARNED_S)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "commit timestamps are %lld s ahead of the gateway's "
		    "clock, "
		    "so this time may show an earlier state",
		    (long long)lead_s);
	else if (absolute && lead_until && *time < lead_until - UNIX_EPOCH_US)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "commit timestamps were ahead of the nodes' clocks at or "
		    "after this time, so it may show an earlier state");
	return NULL;
}

/* Evaluates the clause, and gives the portal a snapshot. Only a time near the
 * present or near the end of the retention needs a round. */
static struct err *
choose_time(struct gw_session *s, struct gw_portal *p, int64_t *time)
{
	const struct sql_prepared *pr = p->plan->prepared;
	int64_t now = time_after(gw_peers_latest(s->w->peers));
	int64_t kept = (int64_t)gw_snapshots_retention_us(s->w);
	bool settled, absolute;
	cl_stamp newest;

	TRY(gw_travel_time(p, now, time));
	settled = gw_snapshots_are_local(s->w) && *time <= now - SETTLED_US;
	if (settled && *time >= now - kept + HOLD_MARGIN_US) {
		new_snapshot(s, p);
		p->run->snapshot->retained = true;
	} else {
		TRY(begin_snapshot(s, p, &newest));
		now = time_after(newest);
		TRY(sql_system_time(
		    p->arena, &p->env, pr, p->params, now, time, &absolute));
		TRY(check_time(p, *time, now));
	}
	p->run->snapshot->nearest =
	    settled && gw_peers_span_regions(s->w->peers);
	return NULL;
}

struct err *
gw_travel_open(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	cl_stamp stamp;
	int64_t time;

	/* A cursor's query has a portal of its own, and RESTORE reads files. */
	if (!pr->as_of || p->st->stmt->kind == SQL_STMT_DECLARE ||
	    p->st->stmt->kind == SQL_STMT_RESTORE)
		return NULL;
	TRY(gw_snapshots_check(s->w, p->arena, "AS OF SYSTEM TIME"));
	TRY(check_read_only(p));
	TRY(choose_time(s, p, &time));
	stamp = cl_stamp_of_us((uint64_t)(time + UNIX_EPOCH_US));
	if (!pr->utility)
		TRY(check_query(s, p, stamp));
	gw_snapshot_fix(p->run->snapshot, stamp);
	p->run->snapshot->travels = true;
	p->stmt.snapshot = p->run->snapshot;
	if (p->stmt.consistency == CL_ONE)
		p->stmt.consistency = CL_QUORUM;
	return NULL;
}

struct sql_source *
gw_travel_source(struct gw_session *s, struct gw_portal *p)
{
	if (s->overlay)
		s->queried = p->run->kept = true;
	return gw_temp_source(
	    p->arena, &p->stmt, gw_source_new(p->arena, &p->stmt), &p->env);
}

struct err *
gw_travel_block(struct gw_session *s, struct gw_portal *p)
{
	struct sql_txn_modes modes = {.access = SQL_READ_ONLY};

	if (!p->run->snapshot || !p->plan->prepared->as_of ||
	    s->txn == GW_TXN_IDLE)
		return NULL;
	TRY(check_first(s, p->arena, "SET TRANSACTION AS OF SYSTEM TIME"));
	if (!is_repeatable(s))
		modes.isolation = SQL_REPEATABLE_READ;
	TRY(gw_txn_modes(s, p->arena, &modes));
	give_to_block(s, p);
	return NULL;
}

bool
gw_travel_active(const struct gw_session *s)
{
	return (s->snapshot && s->snapshot->travels) ||
	       (s->stmt && s->stmt->snapshot && s->stmt->snapshot->travels);
}

/* ---- exported snapshots ---- */

/* An identifier holds all that the importer needs, so that any gateway accepts
 * it: "stamp-database-flags-checksum", in hexadecimal. The checksum includes
 * the cluster's id. */
struct exported {
	uint64_t stamp, database, flags;
};
#define EXPORTED_SERIALIZABLE 1u
#define EXPORTED_READ_ONLY    2u
#define EXPORTED_STRICT       4u /* an acknowledged commit may be above the stamp */
/* The level 10 release may say by how much, in the higher bits. */
#define EXPORTED_CEILING_SHIFT 8u

static struct str
identifier(struct gw_session *s, struct arena *a, const struct exported *x)
{
	const struct cl_cluster *cluster =
	    cl_catalog_cluster(gw_catalog_now(s->w->catalog));
	const char *fields =
	    arena_printf(a, "%016llX-%08llX-%llX", (unsigned long long)x->stamp,
		(unsigned long long)x->database, (unsigned long long)x->flags);
	struct buf summed;

	buf_init(&summed, a);
	buf_put(&summed, cluster->id, sizeof cluster->id);
	buf_str(&summed, str_c(fields));
	return str_c(arena_printf(
	    a, "%s-%08X", fields, (uint32_t)cl_token(buf_view(&summed))));
}

/* Consumes one field and the byte after it. */
static uint64_t
take_field(struct str *text)
{
	uint64_t n = 0;

	while (text->len) {
		char c = text->p[0];

		*text = str_skip(*text, 1);
		if (c == '-')
			break;
		n = n << 4 |
		    (uint64_t)((c <= '9' ? c - '0' : c - 'A' + 10) & 15);
	}
	return n;
}

static struct err *
invalid_identifier(struct arena *a, struct str id)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid snapshot identifier: \"%.*s\"", STR_FMT(id));
}

static struct err *
read_identifier(
    struct gw_session *s, struct arena *a, struct str id, struct exported *x)
{
	struct str rest = id;

	x->stamp = take_field(&rest);
	x->database = take_field(&rest);
	x->flags = take_field(&rest);
	return x->stamp > CL_SNAPSHOT_NEW && str_eq(identifier(s, a, x), id)
		   ? NULL
		   : invalid_identifier(a, id);
}

/* A round skips the nodes whose connections failed, however long ago, and only
 * starts to connect to them. So one that misses a quorum is repeated. */
static struct err *
take_covering(struct gw_session *s, struct arena *a, cl_stamp *stamp)
{
	static const char why[] = "A snapshot for export needs a quorum of "
				  "every shard, and clocks that agree.";
	uint64_t deadline_us = s->stmt->deadline_us;

	for (unsigned attempt = 1;; attempt++) {
		struct gw_snapshot *snap = gw_snapshot_new(s->txn_arena, s->w);
		struct err *e = gw_snapshot_take(snap, s->stmt, a, 0);
		bool covers = !snap->n_uncovered;

		*stamp = snap->kept.stamp;
		if (!e && snap->capped)
			e = gw_stmt_unreached(s->stmt, a, why);
		gw_snapshot_unref(snap);
		if (e || covers)
			return e;
		/* The answers of the other nodes were no progress. */
		s->stmt->deadline_us = deadline_us;
		TRY(gw_retry(s->stmt, a, attempt, why));
	}
}

/* At READ COMMITTED no snapshot outlasts its statement. This takes a new one,
 * and holds it until the block ends. */
static struct err *
take_for_export(struct gw_session *s, struct arena *a, cl_stamp *stamp)
{
	struct err *e = take_covering(s, a, stamp);
	struct gw_kept *kept;

	if (e || !s->overlay)
		return e;
	kept = NEW(gw_overlay_arena(s->overlay), struct gw_kept);
	kept->stamp = *stamp;
	gw_hold_keep(s->w, kept, false);
	arena_cleanup(gw_overlay_arena(s->overlay), gw_hold_drop_ev, kept);
	return NULL;
}

struct err *
gw_travel_export(struct gw_session *s, struct arena *a, struct str *id)
{
	struct gw_snapshot *snap = s->stmt->snapshot;
	struct exported x = {.database = s->database};

	TRY(gw_snapshots_check(s->w, a, "pg_export_snapshot()"));
	if (s->n_savepoints)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "cannot export a snapshot from a subtransaction");
	if (snap && snap->lasting)
		x.stamp = snap->kept.stamp;
	else
		TRY(take_for_export(s, a, &x.stamp));
	if (snap && snap->lasting && gw_snapshot_in_doubt(snap))
		x.flags |= EXPORTED_STRICT;
	if (s->txn != GW_TXN_IDLE && has_isolation(s, "serializable"))
		x.flags |= EXPORTED_SERIALIZABLE;
	if (gw_settings_derived(s->settings)->read_only)
		x.flags |= EXPORTED_READ_ONLY;
	*id = identifier(s, a, &x);
	return NULL;
}

static struct err *
check_exporter(struct gw_session *s, struct arena *a, const struct exported *x)
{
	bool serializable = has_isolation(s, "serializable");

	if (serializable && !(x->flags & EXPORTED_SERIALIZABLE))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a serializable transaction cannot import a snapshot from "
		    "a non-serializable transaction");
	if (serializable && (x->flags & EXPORTED_READ_ONLY) &&
	    !gw_settings_derived(s->settings)->read_only)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a non-read-only serializable transaction cannot import a "
		    "snapshot from a read-only transaction");
	if (x->database != s->database)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot import a snapshot from a different database");
	return NULL;
}

struct err *
gw_travel_import(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_set *set = &p->st->stmt->u.set;
	struct str id = str_c(set->args.items[0]->u.text);
	struct arena *a = p->arena;
	struct exported x;
	cl_stamp now;

	if (set->is_local)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "SET LOCAL TRANSACTION SNAPSHOT is not implemented");
	TRY(gw_snapshots_check(s->w, a, "SET TRANSACTION SNAPSHOT"));
	if (s->txn == GW_TXN_IDLE)
		gw_session_warn(s, a, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "SET TRANSACTION can only be used in transaction blocks");
	else
		TRY(check_first(s, a, "SET TRANSACTION SNAPSHOT"));
	if (!is_repeatable(s))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a snapshot-importing transaction must have isolation "
		    "level SERIALIZABLE or REPEATABLE READ");
	TRY(read_identifier(s, a, id, &x));
	TRY(check_exporter(s, a, &x));
	TRY(begin_snapshot(s, p, &now));
	/* A gateway's cluster time lags while messages are delayed. */
	if (x.stamp > now + CL_STAMP_OF_MS(CL_MAX_CLOCK_SKEW_MS))
		return gw_stmt_unreached(&p->stmt, a,
		    "The snapshot is ahead of the cluster's time, as this "
		    "gateway has last heard it.");
	gw_snapshot_fix(p->run->snapshot, x.stamp);
	p->run->snapshot->capped = x.flags & EXPORTED_STRICT;
	if (x.flags >> EXPORTED_CEILING_SHIFT && gw_snapshots_are_local(s->w))
		p->run->snapshot->ceiling =
		    x.stamp + (x.flags >> EXPORTED_CEILING_SHIFT);
	give_to_block(s, p);
	return NULL;
}

/* ---- snapshots of replication slots ---- */

struct str
gw_travel_identifier(struct gw_session *s, struct arena *a, cl_stamp stamp)
{
	return identifier(
	    s, a, &(struct exported){stamp, s->database, EXPORTED_READ_ONLY});
}

struct err *
gw_travel_may_adopt(struct gw_session *s, struct arena *a, const char *what)
{
	if (s->txn == GW_TXN_IDLE || !has_isolation(s, "repeatable read"))
		return ERR(a, ERRCODE_INVALID_TRANSACTION_STATE,
		    "%s must be called in a REPEATABLE READ transaction", what);
	return check_first(s, a, what);
}

void
gw_travel_adopt(struct gw_session *s, cl_stamp stamp)
{
	ASSERT(!s->snapshot);
	s->snapshot = gw_snapshot_new(s->txn_arena, s->w);
	s->snapshot->lasting = s->snapshot->past = true;
	gw_snapshot_fix(s->snapshot, stamp);
	s->queried = true;
}
