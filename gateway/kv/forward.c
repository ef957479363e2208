#include "gateway/kv/forward.h"

#include "base/mutate.h"
#include "cluster/pending.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/source_large.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/route.h"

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

/* ---- the history of a key ---- */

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

/* What a row's own shard knows of it. */
struct finding {
	enum cl_occupant occupant;
	bool marked; /* a row may have left its key without a record */
	bool lost;   /* the key has a row, but no history that tells which */
};

static bool
has_history(const struct sql_row_trace *r)
{
	return r->stamp && may_have_moved(r) && !r->table->series.window_us;
}

/* The rows are of one table. */
static struct err *
ask_leaders(struct gw_stmt *s, struct arena *a,
    const struct sql_row_trace *rows, size_t n, struct finding *out)
{
	struct str *keys = NEW_N(a, struct str, 2 * n);
	cl_stamp *since = NEW_N(a, cl_stamp, 2 * n);
	struct sql_row *got = NEW_N(a, struct sql_row, 2 * n);
	size_t k = 0;

	for (const struct sql_row_trace *r = rows; r < rows + n; r++) {
		if (!has_history(r))
			continue;
		since[k] = since[k + 1] = r->stamp;
		if (r->occupied)
			keys[k++] = r->key;
		if (gw_forward_can_mark(r->key))
			keys[k++] = gw_forward_mark(a, r->key);
	}
	TRY(gw_source_occupants(s, a, rows->table, keys, since, k, got));
	for (size_t i = 0; i < n; i++) {
		if (!has_history(&rows[i]))
			continue;
		if (rows[i].occupied) {
			out[i].occupant = got++->occupant;
			out[i].lost = out[i].occupant == CL_OCCUPANT_UNKNOWN &&
				      !mutate("lost_history_trusted");
		}
		if (gw_forward_can_mark(rows[i].key))
			out[i].marked = got++->occupant != CL_OCCUPANT_SAME &&
					!mutate("forward_mark_ignored");
	}
	return NULL;
}

/* The same below CL_FEATURE_OCCUPANTS, where only the newest version counts. */
static struct err *
find_newcomers(struct gw_stmt *s, struct arena *a,
    const struct sql_row_trace *rows, size_t n, struct finding *out)
{
	struct str *keys = NEW_N(a, struct str, n),
		   *now = NEW_N(a, struct str, n);
	size_t *at = NEW_N(a, size_t, n), k = 0;

	for (size_t i = 0; i < n; i++) {
		const struct sql_row_trace *r = &rows[i];

		if (!r->occupied || !has_history(r))
			continue;
		if (s->locks &&
		    gw_rowlocks_value(s->locks, r->table, r->key, now) &&
		    !cl_row_is_newcomer(*now))
			continue;
		keys[k] = r->key;
		at[k++] = i;
	}
	if (k)
		TRY(gw_get_stored(s, a, rows->table, false, keys, k, now));
	while (k-- > 0) {
		struct cl_row_head head;

		if (cl_row_is_newcomer(now[k]) && cl_row_head(now[k], &head) &&
		    head.stamp > rows[at[k]].stamp)
			out[at[k]].occupant = CL_OCCUPANT_OTHER;
	}
	return NULL;
}

/* ---- tracing ---- */

static bool
needs_record(const struct sql_row_trace *r, const struct finding *f)
{
	return may_have_moved(r) && f->occupant != CL_OCCUPANT_SAME;
}

static struct err *
trace_by_records(struct gw_stmt *s, struct arena *a, struct sql_row_trace *rows,
    size_t n, const struct finding *found)
{
	cl_stamp snapshot = s->snapshot ? s->snapshot->kept.stamp : 0;
	struct str *keys = NEW_N(a, struct str, 2 * n + 1);
	const struct sql_row *of_table = NULL;
	const struct cl_table *t = NULL;
	struct sql_row *got;
	struct err *e;
	size_t k = 0;

	for (struct sql_row_trace *r = rows; r < rows + n; r++) {
		if (!needs_record(r, &found[r - rows]))
			continue;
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
	e = read_records(s, a, keys, k, got);
	if (e && !err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return e;
	gw_stmt_progress(s);
	t = NULL;
	for (struct sql_row_trace *r = rows; r < rows + n; r++) {
		if (!needs_record(r, &found[r - rows]))
			continue;
		if (e) {
			TRY(trace_by_history(s, a, r));
			continue;
		}
		if (t != r->table)
			of_table = got++;
		t = r->table;
		decide(r, r->stamp && r->stamp < snapshot ? snapshot : r->stamp,
		    of_table, got++);
	}
	return NULL;
}

struct err *
gw_forward_trace(
    struct sql_source *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	struct finding *found = NEW_N(a, struct finding, n + 1);

	if (!gw_has_level(stmt, CL_FEATURE_KEY_FORWARDING)) {
		for (struct sql_row_trace *r = rows; r < rows + n; r++)
			if (may_have_moved(r) && !r->occupied && r->stamp)
				r->fate = SQL_FATE_UNKNOWN;
		return NULL;
	}
	for (size_t from = 0, to = 0; from < n; from = to) {
		while (to < n && rows[to].table == rows[from].table)
			to++;
		TRY((gw_has_level(stmt, CL_FEATURE_OCCUPANTS) ? ask_leaders
							      : find_newcomers)(
		    stmt, a, rows + from, to - from, found + from));
	}
	TRY(trace_by_records(stmt, a, rows, n, found));
	for (size_t i = 0; i < n; i++) {
		if (rows[i].fate != SQL_FATE_STAYED ||
		    found[i].occupant == CL_OCCUPANT_SAME)
			continue;
		if (found[i].marked || found[i].lost)
			rows[i].fate = SQL_FATE_UNKNOWN;
		else if (found[i].occupant == CL_OCCUPANT_OTHER)
			rows[i].fate = SQL_FATE_DELETED;
	}
	check_repartitioned(stmt, a, rows, n);
	return NULL;
}
