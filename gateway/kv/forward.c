#include "gateway/kv/forward.h"

#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/pending.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/source_large.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/route.h"
#include "gateway/worker/worker.h"

/* The time for a commit without records. A suspension lasts for two or three
 * times as long, which covers the error of the gateway's cluster time. */
#define COMMIT_US  UINT64_C(60000000)
#define CATALOG_US UINT64_C(1000000)
/* A statement restarts rather than read more of a row's history. */
#define UPDATES_MAX 64u

static bool
records_have_shards(const struct gw_stmt *s)
{
	struct gw_route to;

	return gw_route_slot(
	    gw_catalog_now(s->worker->catalog), ex_outcomes.placement, 0, &to);
}

/* Reads the newest records. An absent one has stamp 0. */
static struct err *
read_records(struct gw_stmt *s, struct arena *a, const struct str *keys,
    size_t n, struct sql_row *out)
{
	const struct cl_column columns[] = {ex_outcomes.columns[0],
	    {.id = GW_FORWARD_COLUMN, .type = EX_BYTEA, .typmod = -1}};
	struct cl_table t = ex_outcomes;
	const struct sql_get_req what = {
	    .table = &t, .columns = &columns[1].id, .n_columns = 1};
	enum cl_consistency consistency = s->consistency;
	uint32_t role = s->as_role;
	bool *found = NEW_N(a, bool, n);
	struct err *e;

	/* The default placement gets its shards only when it is first used. */
	if (!records_have_shards(s) &&
	    gw_catalog_confirm(s->worker->catalog, s->deadline_us) &&
	    !records_have_shards(s))
		return NULL;
	t.columns = columns;
	t.next_column = GW_FORWARD_COLUMN + 1;
	s->as_role = 0;
	s->consistency = CL_QUORUM;
	e = gw_source_get(gw_source_new(a, s), a, &what, keys, n, out, found);
	s->as_role = role;
	s->consistency = consistency;
	return e;
}

/* A hidden key never changes, and no other row gets it. */
static bool
may_have_moved(const struct sql_row_trace *r)
{
	return cl_table_has_key(r->table) ||
	       (r->table->partitioning.parent && !r->occupied);
}

/* The row was under its key at `since`, so older records are of other rows. A
 * newer record may have overwritten the one that concerns this row. */
static void
decide(struct sql_row_trace *r, cl_stamp since, const struct sql_row *of_table,
    const struct sql_row *of_row)
{
	struct gw_forward f;

	if (r->occupied && mutate("forward_occupant_trusted"))
		return;
	if (of_table->stamp > since && !mutate("forward_table_ignored"))
		r->fate = SQL_FATE_UNKNOWN;
	if (of_table->stamp > since || of_row->stamp <= since)
		return;
	f = gw_forward_parse(
	    of_row->vals[0].null ? STR("") : of_row->vals[0].u.s);
	r->fate = SQL_FATE_UNKNOWN;
	if (f.origin != gw_forward_origin(r->table->id, r->key))
		return;
	if (f.fate != SQL_FATE_LEFT && (!r->stamp || f.version != r->stamp) &&
	    !mutate("forward_any_version"))
		return;
	r->fate = f.fate;
	r->key = f.key;
	r->stamp = of_row->stamp;
}

/* A transaction that changes the partitions moves rows with DELETE and INSERT,
 * which leave no record. The statement then needs a new plan. Such a
 * transaction holds a partition until its new version is published. */
static void
check_repartitioned(
    struct gw_stmt *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct gw_catalog *catalog = s->worker->catalog;
	bool asked = false, current = false;

	for (struct sql_row_trace *r = rows; r < rows + n; r++) {
		const struct cl_table *t;
		struct cl_hold h;

		if (r->fate != SQL_FATE_STAYED || r->occupied ||
		    !r->table->partitioning.parent)
			continue;
		if (!asked)
			current = gw_catalog_confirm(catalog, s->deadline_us);
		asked = true;
		t = cl_catalog_table(gw_catalog_now(catalog), r->table->id);
		if (!current || !t || t->version != r->table->version ||
		    (cl_hold_read(a,
			 cl_find(gw_catalog_now(catalog), CL_HOLD, t->id),
			 &h) &&
			!h.passive))
			r->fate = SQL_FATE_UNKNOWN;
	}
}

/* ---- without records ---- */

/* Replaces *stamp by that of the key's version at that time. *kept is false if
 * the key had no row or had just passed to another row, or if the history is
 * lost. */
static struct err *
read_version(struct gw_stmt *s, struct arena *a, const struct sql_row_trace *r,
    cl_stamp *stamp, bool *kept)
{
	struct arena *scratch = arena_new(a, "row version");
	struct gw_snapshot *own = s->snapshot;
	enum cl_consistency consistency = s->consistency;
	struct cl_row_head head = {0};
	struct str row;
	struct err *e;

	s->snapshot = gw_snapshot_new(scratch, s->worker);
	s->consistency = CL_QUORUM;
	gw_snapshot_fix(s->snapshot, *stamp);
	e = gw_get_stored(s, scratch, r->table, true, &r->key, 1, &row);
	s->snapshot = own;
	s->consistency = consistency;
	*kept = !e && cl_row_head(row, &head) &&
		(head.stamp == r->stamp || !cl_row_is_newcomer(row));
	*stamp = head.stamp;
	e = e && !err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) ? err_copy(a, e) : NULL;
	arena_free(scratch);
	return e;
}

struct err *
gw_forward_same_row(struct gw_stmt *s, struct arena *a,
    const struct sql_row_trace *r, cl_stamp stamp, uint64_t updates_max,
    bool *same)
{
	/* Without snapshots, a row is identified by its key alone. */
	*same = true;
	if (stamp == r->stamp || !gw_snapshots_possible(s->worker))
		return NULL;
	for (uint64_t n = 0; n <= updates_max && stamp >= r->stamp;
	     n++, stamp--) {
		TRY(read_version(s, a, r, &stamp, same));
		gw_stmt_progress(s);
		if (!*same || stamp == r->stamp)
			return NULL;
	}
	*same = false;
	return NULL;
}

/* The key's history shows whether the row has stayed, but not where it went. */
static struct err *
trace_by_history(struct gw_stmt *s, struct arena *a, struct sql_row_trace *r)
{
	struct cl_row_head newest;
	struct str row = STR_NONE;
	bool same = false;

	if (r->occupied && r->stamp)
		TRY(gw_get_stored(s, a, r->table, false, &r->key, 1, &row));
	if (cl_row_head(row, &newest) && newest.stamp > r->stamp)
		TRY(gw_forward_same_row(
		    s, a, r, newest.stamp, UPDATES_MAX, &same));
	if (!same)
		r->fate = SQL_FATE_UNKNOWN;
	return NULL;
}

static struct err *
without_records(
    struct gw_stmt *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	gw_stmt_progress(s);
	for (struct sql_row_trace *r = rows; r < rows + n; r++)
		if (may_have_moved(r))
			TRY(trace_by_history(s, a, r));
	return NULL;
}

static cl_stamp
suspended_until(const struct gw_worker *w)
{
	return (cl_stamp)cl_catalog_cluster(gw_catalog_now(w->catalog))
	    ->unforwarded_until;
}

/* Whether a commit since the statement's snapshot may have left no records. */
static bool
may_lack_records(struct gw_stmt *s, cl_stamp snapshot)
{
	struct gw_worker *w = s->worker;
	uint64_t now_us = world_mono_us(w->world);

	if (!w->relay || gw_level(w) < CL_FEATURE_UNFORWARDED_KEYS ||
	    mutate("forward_suspension_ignored"))
		return false;
	if (!snapshot)
		snapshot = cl_stamp_of_us(
		    gw_peers_time_us(w->peers) - (now_us - s->begun_us));
	return !gw_relay_await_catalog(w->relay, 0) ||
	       snapshot < suspended_until(w);
}

static void
extend_suspension(struct gw_worker *w, struct arena *a, cl_stamp until)
{
	struct cl_catalog *c = cl_catalog_ref(gw_catalog_now(w->catalog));
	struct cl_object o = *cl_find(c, CL_CLUSTER, 0);
	struct cl_ddl *d = cl_ddl_new(a, c);
	struct gw_proposal p = {.err = NULL};
	struct gw_stmt s = {.worker = w};
	struct gw_ops ops;

	cl_catalog_keep(c, a);
	gw_ops_init(&ops, w);
	gw_stmt_begin(&s, w, &ops, c, CATALOG_US);
	o.u.cluster.unforwarded_until = (int64_t)until;
	cl_ddl_replace(d, &o);
	if (!cl_ddl_propose(d, &p.msg))
		gw_propose_run(&s, a, &p, 1);
	/* Another session may have been faster. */
	(void)gw_catalog_confirm(w->catalog, s.end_us);
}

bool
gw_forward_suspend(struct gw_stmt *s, struct arena *a)
{
	struct gw_worker *w = s->worker;
	uint64_t end_us = world_mono_us(w->world) + COMMIT_US;
	uint64_t needed_us = gw_peers_time_us(w->peers) + 2 * COMMIT_US;

	if (!w->relay || gw_level(w) < CL_FEATURE_UNFORWARDED_KEYS ||
	    !gw_relay_await_catalog(w->relay, 0))
		return false;
	if (suspended_until(w) < cl_stamp_of_us(needed_us))
		extend_suspension(w, a, cl_stamp_of_us(needed_us + COMMIT_US));
	if (suspended_until(w) < cl_stamp_of_us(needed_us))
		return false;
	gw_relay_announce_catalog(w->relay);
	gw_stmt_end_by(s, end_us < s->end_us ? end_us : s->end_us);
	return true;
}

/* ---- both ways ---- */

struct err *
gw_forward_trace(
    struct sql_source *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	cl_stamp snapshot = stmt->snapshot ? stmt->snapshot->kept.stamp : 0;
	bool recorded = gw_has_level(stmt, CL_FEATURE_KEY_FORWARDING);
	struct str *keys = NEW_N(a, struct str, 2 * n + 1);
	const struct sql_row *of_table = NULL;
	const struct cl_table *t = NULL;
	struct sql_row *got;
	bool incomplete;
	struct err *e;
	size_t k = 0;

	for (struct sql_row_trace *r = rows; r < rows + n; r++) {
		if (!may_have_moved(r))
			continue;
		if (!recorded) {
			if (!r->occupied && r->stamp)
				r->fate = SQL_FATE_UNKNOWN;
			continue;
		}
		if (t != r->table)
			keys[k++] =
			    gw_forward_key(a, GW_FORWARD_TABLE, r->table->id);
		t = r->table;
		keys[k++] = gw_forward_key(
		    a, GW_FORWARD_ROW, gw_forward_origin(t->id, r->key));
	}
	if (!k)
		return NULL;
	got = NEW_N(a, struct sql_row, k);
	e = read_records(stmt, a, keys, k, got);
	if (e)
		return err_is(e, ERRCODE_CANNOT_CONNECT_NOW)
			   ? without_records(stmt, a, rows, n)
			   : e;
	incomplete = may_lack_records(stmt, snapshot);
	t = NULL;
	for (struct sql_row_trace *r = rows; r < rows + n; r++) {
		if (!may_have_moved(r))
			continue;
		if (t != r->table)
			of_table = got++;
		t = r->table;
		decide(r, r->stamp && r->stamp < snapshot ? snapshot : r->stamp,
		    of_table, got++);
		if (incomplete && r->fate == SQL_FATE_STAYED && r->stamp)
			TRY(trace_by_history(stmt, a, r));
	}
	check_repartitioned(stmt, a, rows, n);
	return NULL;
}
