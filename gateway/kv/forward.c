#include "gateway/kv/forward.h"

#include "base/mutate.h"
#include "cluster/pending.h"
#include "expr/outcome_row.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_int.h"
#include "gateway/worker/route.h"
#include "gateway/worker/worker.h"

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

/* While the default placement has no quorum, the statement restarts instead. */
static struct err *
without_records(struct sql_row_trace *rows, size_t n, struct err *e)
{
	if (!err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return e;
	for (struct sql_row_trace *r = rows; r < rows + n; r++)
		if (may_have_moved(r))
			r->fate = SQL_FATE_UNKNOWN;
	return NULL;
}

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
		return without_records(rows, n, e);
	t = NULL;
	for (struct sql_row_trace *r = rows; r < rows + n; r++) {
		if (!may_have_moved(r))
			continue;
		if (t != r->table)
			of_table = got++;
		t = r->table;
		decide(r, r->stamp && r->stamp < snapshot ? snapshot : r->stamp,
		    of_table, got++);
	}
	check_repartitioned(stmt, a, rows, n);
	return NULL;
}
