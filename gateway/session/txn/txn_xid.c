#include "gateway/session/txn/txn_xid.h"

#include <inttypes.h>

#include "base/guard.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/xmin.h"
#include "gateway/schema/ddl.h"
#include "gateway/session/activity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/session_io.h"
#include "gateway/session/speculate.h"
#include "gateway/session/tid_handles.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/temp.h"
#include "gateway/txn/xid.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/new_refusal.h"

#define UNIX_US_AT_2000 INT64_C(946684800000000)
/* The most that an id can be ahead of a gateway's clock. */
#define AHEAD_MAX (2 * CL_MAX_CLOCK_SKEW_MS * CL_XIDS_PER_MS)
/* The significant bits of an age. */
#define AGE_BITS 24

struct gw_txn_xid {
	struct gw_xid id;
	bool prepared; /* the write set ends the registration */
};

static bool
is_registered(const struct gw_session *s)
{
	return s->xid && s->xid->id.stamp;
}

uint64_t
gw_txn_xid(struct gw_session *s)
{
	return is_registered(s) ? cl_xid_of_stamp(s->xid->id.stamp)
				: gw_activity_xid(s, false);
}

static bool
has_changed_rows(const struct gw_portal *p)
{
	for (; p; p = p->inner)
		if ((p->source && p->source->wrote) ||
		    (p->run->taken && p->plan->prepared->locks))
			return true;
	return false;
}

bool
gw_txn_xid_is_due(const struct gw_session *s)
{
	for (const struct gw_portal *p = s->nesting.portal; p;
	     p = p->run->outer)
		if (has_changed_rows(p))
			return true;
	return s->has_written;
}

void
gw_txn_xid_note(struct gw_session *s, const struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;

	s->has_written =
	    s->has_written || has_changed_rows(p) ||
	    (p->done && stmt->kind != SQL_STMT_COPY && gw_utility_writes(stmt));
}

static bool
is_for_release_11(struct gw_session *s, struct arena *a)
{
	struct gw_env room;

	return sql_session_is_for_11(a, gw_env_now(s, &room));
}

/* Makes the id the transaction's xmin, unless the client may have seen another.
 * At compatibility level 11 it may have, in a temporary table, without a trace.
 */
static void
adopt_as_xmin(struct gw_session *s, struct arena *a)
{
	if (s->ops.stores_xmin && s->ops.xmin) {
		gw_session_warn(s, a, ERRCODE_WARNING,
		    "the xmin of this transaction's rows differs from its id, "
		    "because it was read first");
		return;
	}
	if (s->ops.xmin && !is_for_release_11(s, a))
		gw_temp_replace_xmin(s->temp, s->ops.xmin, gw_txn_xid(s));
	s->ops.xmin = gw_txn_xid(s);
	s->ops.stores_xmin = true;
}

struct err *
gw_txn_xid_assign(struct gw_session *s, struct arena *a)
{
	if (gw_txn_xid(s))
		return NULL;
	if (gw_level(s->w) < CL_FEATURE_SYSTEM_COLUMNS) {
		(void)gw_activity_xid(s, true);
		return NULL;
	}
	TRY(gw_nested_block(s, a));
	TRY(gw_ddl_default_slots(s->stmt, a));
	if (!s->xid)
		s->xid = NEW(s->arena, struct gw_txn_xid);
	TRY(gw_xid_register(s->stmt, a, s->locks, &s->xid->id));
	adopt_as_xmin(s, a);
	return NULL;
}

/* An id costs a commit, which a single statement is spared because no later one
 * can ask. For a program of release 0.5.0 that commit would be a new wait. */
struct err *
gw_txn_xid_before_xmin(struct gw_session *s, struct arena *a)
{
	struct guard_frame *guard;
	struct err *e;

	if (s->txn == GW_TXN_IDLE || s->ops.stores_xmin || gw_txn_xid(s) ||
	    is_for_release_11(s, a))
		return NULL;
	TRY(gw_speculation_refuse(s, a));
	guard = guard_suspend();
	e = gw_txn_xid_assign(s, a);
	guard_resume(guard);
	return e;
}

struct err *
gw_txn_xid_prepare(struct gw_session *s, struct arena *a)
{
	if (!is_registered(s) || !gw_overlay_bytes(s->overlay))
		return NULL;
	s->xid->prepared = true;
	gw_overlay_capture(s->overlay)->xid = gw_txn_xid(s);
	return gw_xid_put(s->w, a, s->overlay, &s->xid->id);
}

void
gw_txn_xid_end(struct gw_session *s, struct gw_portal *p, bool committed)
{
	s->has_written = false;
	s->ops.xmin = 0;
	s->ops.stores_xmin = false;
	gw_tid_handles_end_txn(s->tids);
	if (!is_registered(s))
		return;
	if (!committed || !s->xid->prepared)
		gw_xid_release(&p->stmt, p->arena, &s->xid->id, committed);
	s->xid->id.stamp = 0;
	s->xid->prepared = false;
}

static struct err *
open_registry(struct gw_session *s, struct arena *a, const char *what)
{
	TRY(gw_snapshots_check(s->w, a, what));
	TRY(gw_need_for(s->w, a, GW_NEED_TRANSACTION_ID, what));
	return gw_ddl_default_slots(s->stmt, a);
}

static struct err *
describe(struct gw_stmt *stmt, struct arena *a, struct ex_xid_snapshot *out)
{
	TRY(gw_snapshot_seal(stmt, a));
	if (!stmt->snapshot->kept.stamp)
		TRY(gw_snapshot_take(stmt->snapshot, stmt, a, 0));
	return gw_xid_snapshot(stmt, a, out);
}

struct err *
gw_txn_xid_snapshot(
    struct gw_session *s, struct arena *a, struct ex_xid_snapshot *out)
{
	struct gw_stmt stmt = *s->stmt;
	struct gw_snapshot *snap = stmt.snapshot ? stmt.snapshot : s->snapshot;
	struct err *e;

	TRY(open_registry(s, a, "pg_current_snapshot()"));
	if (!snap && stmt.consistency == CL_ONE)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "pg_current_snapshot() is not supported at CONSISTENCY "
		    "ONE");
	stmt.snapshot = snap ? gw_snapshot_ref(snap) : gw_snapshot_new(a, s->w);
	e = describe(&stmt, a, out);
	gw_snapshot_unref(stmt.snapshot);
	return e;
}

struct err *
gw_txn_xid_status(
    struct gw_session *s, struct arena *a, uint64_t xid, const char **out)
{
	uint64_t now = gw_xid_now(s->w);
	enum gw_outcome outcome;

	/* 1 and 2 are PostgreSQL's bootstrap and frozen ids. */
	*out = xid == 1 || xid == 2 ? "committed" : NULL;
	TRY(open_registry(s, a, "pg_xact_status()"));
	TRY(gw_xid_status(s->stmt, a, xid, &outcome));
	if (outcome != GW_OUTCOME_NONE)
		*out =
		    outcome == GW_OUTCOME_RUNNING ? "in progress" : "committed";
	else if (xid > now + AHEAD_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "transaction ID %" PRIu64 " is in the future", xid);
	else if (xid + GW_OUTCOME_RETENTION_MS * CL_XIDS_PER_MS >
		 now + AHEAD_MAX)
		*out = "aborted";
	return NULL;
}

/* Roughly microseconds, compressed like a floating-point number so that the
 * order of any two ages survives in 31 bits. */
int32_t
gw_txn_xmin_age(struct gw_session *s, int64_t now_us, uint64_t xmin)
{
	cl_stamp stamp = cl_stamp_of_us((uint64_t)(now_us + UNIX_US_AT_2000));
	uint64_t now = cl_xid_of_stamp(stamp) + AHEAD_MAX;
	uint64_t age = ((now > xmin ? now - xmin : xmin - now) >> 10) + 1;
	uint64_t exponent = 0;

	if (xmin && xmin == s->ops.xmin)
		return 0;
	for (; age >> AGE_BITS; age >>= 1)
		exponent++;
	age += exponent << (AGE_BITS - 1);
	return now > xmin ? (int32_t)age : -(int32_t)age;
}

void
gw_txn_explain_xmin(struct gw_session *s, struct arena *a)
{
	struct gw_env room;
	struct err *e;

	if (s->xmin_explained ||
	    sql_written_for(a, gw_env_now(s, &room), SQL_RELEASE_10))
		return;
	e = err_hint(ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
			 "values of xmin have no order"),
	    "Compare them only for equality. To find changed rows, store "
	    "pg_current_xact_id() in a column, or use logical replication.");
	e->severity = ERR_NOTICE;
	s->xmin_explained = gw_session_try_notice(s, e);
}

bool
gw_txn_is_own_xid(const struct gw_session *s, uint32_t xid)
{
	return s->ops.xmin && xid == (uint32_t)s->ops.xmin;
}
