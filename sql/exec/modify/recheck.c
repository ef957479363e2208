#include "sql/exec/modify/recheck.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/system_column.h"
#include "expr/scalar/tid.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/vanished.h"
#include "sql/exec/partition/route.h"
#include "sql/trigger/fire.h"

/* A statement follows one row through at most so many transactions. */
#define HOPS_MAX 64

enum sql_lock_order
sql_given_order(struct sql_exec *x, struct arena *a)
{
	return sql_written_for(a, x->env, SQL_RELEASE_11) ? SQL_BACKING_OFF
							  : SQL_IN_GIVEN_ORDER;
}

/* The rows whose newest version is not known yet. */
struct pending {
	struct sql_exec *x;
	struct arena *arena;
	const struct sql_get_req *req;
	struct sql_recheck **rows;
	size_t n;
	/* A row is followed only if the lock shows that another has its key. */
	bool trusts_keys;
};

static struct pending
all_pending(struct sql_exec *x, struct arena *a, const struct sql_get_req *req,
    struct sql_recheck *rows, size_t n)
{
	struct pending p = {
	    x, a, req, NEW_N(a, struct sql_recheck *, n + 1), .n = n};

	for (size_t i = 0; i < n; i++)
		p.rows[i] = &rows[i];
	return p;
}

/* Returns the request for a caller that wants only the rows that it has read.
 */
static struct sql_get_req
for_rows_read(const struct pending *p)
{
	struct sql_get_req req = *p->req;
	cl_stamp newest = 0;

	for (size_t i = 0; i < p->n; i++) {
		if (!p->rows[i]->stamp)
			return req;
		newest = cl_stamp_max(newest, p->rows[i]->stamp);
	}
	if (p->x->src->repeatable)
		req.lock.unchanged = true;
	else if (req.lock.wait != SQL_ROW_SKIP)
		req.lock.read = newest;
	return req;
}

/* Locks and reads each distinct key once. */
static struct err *
lock_keys(const struct pending *p, const struct sql_get_req *req)
{
	struct sql_row *got = NEW_N(p->arena, struct sql_row, p->n);
	struct str *keys = NEW_N(p->arena, struct str, p->n);
	bool *found = NEW_N(p->arena, bool, p->n);
	size_t *which = NEW_N(p->arena, size_t, p->n), n = 0;
	struct map *seen = p->n > 1 ? map_new(p->arena) : NULL;

	for (size_t i = 0; i < p->n; i++) {
		struct str key = p->rows[i]->key;
		const size_t *first = seen ? map_get(seen, key) : NULL;

		TRY(sql_check_unshadowed(p->arena, p->rows[i]->stamp));
		which[i] = first ? *first : n;
		if (first)
			continue;
		if (seen)
			map_put(seen, key, &which[i]);
		keys[n++] = key;
	}
	TRY(sql_get_rows(p->x, p->arena, req, keys, n, got, found));
	for (size_t i = 0; i < p->n; i++) {
		p->rows[i]->found = found[which[i]];
		p->rows[i]->row = got[which[i]];
	}
	return NULL;
}

/* A row that has moved was locked during the statement, so SKIP LOCKED may omit
 * it. But that lock may have ended long before a cursor's FETCH. */
static bool
skips_moved_rows(const struct pending *p)
{
	const struct sql_exec *x = p->x;

	while (x->parent)
		x = x->parent;
	return p->req->lock.wait == SQL_ROW_SKIP && !x->is_cursor;
}

/* Whether the key may have lost the row that was read. A changed row may be
 * another one, which has taken over the key. */
static bool
is_in_doubt(const struct pending *p, const struct sql_recheck *r)
{
	if (r->found && (!r->stamp || r->row.stamp == r->stamp))
		return false;
	if (p->x->src->repeatable)
		return true;
	if (p->trusts_keys)
		return r->found && r->row.occupant == CL_OCCUPANT_OTHER;
	return !skips_moved_rows(p) && !mutate("moved_row_skipped");
}

static struct sql_row_trace
trace_of(const struct pending *p, const struct sql_recheck *r)
{
	struct sql_row_trace t = {.table = p->req->table,
	    .key = r->key,
	    .stamp = r->stamp,
	    .occupied = r->found};

	if (t.table->partitioning.strategy) {
		t.table = cl_catalog_table(
		    p->x->env->catalog, sql_routed_table(r->key));
		t.key = sql_routed_rest(r->key);
	}
	return t;
}

/* Leaves the rows that have another key by now pending, under that key. */
static struct err *
follow(struct pending *p)
{
	struct sql_source *src = p->x->src;
	bool routed = p->req->table->partitioning.strategy;
	struct sql_row_trace *ts = NULL;
	uint32_t n = 0, cap = 0;

	for (size_t i = 0; src->ops->trace && i < p->n; i++) {
		if (!is_in_doubt(p, p->rows[i]))
			continue;
		ts = arena_more(p->arena, ts, n, &cap, sizeof *ts);
		ts[n] = trace_of(p, p->rows[i]);
		if (ts[n].table)
			p->rows[n++] = p->rows[i];
	}
	p->n = 0;
	if (n)
		TRY(src->ops->trace(src, p->arena, ts, n));
	for (uint32_t i = 0; i < n; i++) {
		struct sql_recheck *r = p->rows[i];

		/* SKIP LOCKED does not fail for a row that it cannot follow: an
		 * absent one may merely be locked. */
		if (p->req->lock.wait == SQL_ROW_SKIP && !src->repeatable &&
		    (ts[i].fate == SQL_FATE_LEFT ||
			ts[i].fate == SQL_FATE_UNKNOWN))
			continue;
		switch (ts[i].fate) {
		case SQL_FATE_STAYED:
			break;
		case SQL_FATE_DELETED:
			r->found = false;
			break;
		case SQL_FATE_REKEYED:
			r->key = routed ? sql_routed_key(
					      p->arena, ts[i].table, ts[i].key)
					: ts[i].key;
			r->stamp = ts[i].stamp;
			p->rows[p->n++] = r;
			break;
		case SQL_FATE_LEFT:
			return sql_moved_error(p->x->arena, routed && r->stamp);
		case SQL_FATE_UNKNOWN:
			return sql_vanished_error(p->x->arena, r->stamp != 0);
		}
	}
	return NULL;
}

/* A row that was followed to the key of a deleted one looks like the newest
 * version of both. `read` has the keys under which the rows were read. */
static struct err *
check_distinct(const struct pending *p, const struct sql_recheck *rows,
    struct str *read, size_t n)
{
	struct map *origins = map_new(p->arena);

	for (size_t i = 0; i < n; i++) {
		const struct str *other = map_get(origins, rows[i].key);

		if (!rows[i].found)
			continue;
		if (other && !str_eq(*other, read[i]))
			return sql_vanished_error(p->x->arena, true);
		map_put(origins, rows[i].key, &read[i]);
	}
	return NULL;
}

static struct err *
recheck(struct pending p, struct sql_recheck *rows)
{
	struct sql_exec *x = p.x;
	const size_t n = p.n;
	struct str *read = NEW_N(p.arena, struct str, n + 1);
	int hops = 0;

	for (size_t i = 0; i < n; i++)
		read[i] = rows[i].key;
	for (; p.n; hops++) {
		const struct sql_get_req req = for_rows_read(&p);

		if (hops == HOPS_MAX)
			return sql_lost_race(x->arena);
		TRY(lock_keys(&p, &req));
		if (mutate("recheck_conflicts") && is_in_doubt(&p, p.rows[0]))
			return sql_lost_race(x->arena);
		TRY(follow(&p));
		p.trusts_keys = false;
	}
	return hops > 1 ? check_distinct(&p, rows, read, n) : NULL;
}

struct err *
sql_recheck_rows(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, struct sql_recheck *rows, size_t n)
{
	return recheck(all_pending(x, a, req, rows, n), rows);
}

struct err *
sql_recheck_absent(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, const struct str *keys, const bool *found,
    size_t n)
{
	const struct sql_get_req snapshot = {
	    .table = req->table, .in_snapshot = true};
	struct sql_recheck *rows = NULL;
	uint32_t absent = 0, missed = 0, cap = 0;
	struct pending p;

	/* Above READ COMMITTED the get has compared with the snapshot. */
	if (!x->src->locks_rows || x->src->repeatable)
		return NULL;
	for (size_t i = 0; i < n; i++)
		if (!found[i]) {
			rows = arena_more(a, rows, absent, &cap, sizeof *rows);
			rows[absent++] = (struct sql_recheck){.key = keys[i]};
		}
	if (!absent)
		return NULL;
	p = all_pending(x, a, &snapshot, rows, absent);
	TRY(lock_keys(&p, &snapshot));
	for (uint32_t i = 0; i < absent; i++)
		if (rows[i].found) {
			rows[i].stamp = rows[i].row.stamp;
			rows[missed++] = rows[i];
		}
	TRY(sql_recheck_rows(x, a, req, rows, missed));
	for (uint32_t i = 0; i < missed; i++)
		if (rows[i].found)
			return sql_vanished_error(x->arena, true);
	return NULL;
}

/* ---- whole rows ---- */

/* What a get of whole rows asks for: visible columns, and where each of them
 * goes in a row by table column. */
static void
whole_row_req(struct arena *a, const struct cl_table *t,
    const struct sql_get_req *how, struct sql_get_req *req, const uint32_t **at)
{
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);
	uint32_t *pos = NEW_N(a, uint32_t, t->n_columns + 1);

	*req = (struct sql_get_req){.table = t,
	    .columns = ids,
	    .fresh = true,
	    .rewrites = true,
	    .untouched = how->untouched,
	    .lock = how->lock};
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i])) {
			ids[req->n_columns] = t->columns[i].id;
			pos[req->n_columns++] = i;
		}
	*at = pos;
	ids[req->n_columns] = CL_COLUMN_CTID; /* the caller may count it in */
}

enum following { FOLLOW_NONE, FOLLOW_REPLACED, FOLLOW_ALL };

static struct err *
lock_edits(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit *const *es, uint32_t n, const struct sql_get_req *how,
    enum following follows)
{
	struct sql_recheck *rows = NEW_N(a, struct sql_recheck, n);
	bool with_ctid = ((x->plan && x->plan->nested.system_columns) ||
			     sql_triggers_read_versions(x)) &&
			 !t->open && !t->series.window_us;
	struct sql_get_req req;
	struct ex_row_id id;
	struct pending p;
	const uint32_t *at;

	for (uint32_t i = 0; i < n; i++) {
		rows[i].key = es[i]->key;
		rows[i].stamp = es[i]->stamp;
	}
	whole_row_req(a, t, how, &req, &at);
	req.n_columns += with_ctid;
	p = all_pending(x, a, &req, rows, n);
	p.trusts_keys = follows == FOLLOW_REPLACED;
	TRY(follows == FOLLOW_NONE ? lock_keys(&p, &req) : recheck(p, rows));
	for (uint32_t i = 0; i < n; i++) {
		es[i]->old = NULL;
		if (!rows[i].found)
			continue;
		es[i]->key = rows[i].key;
		es[i]->stamp = rows[i].row.stamp;
		if (t->partitioning.strategy && rows[i].row.stored)
			es[i]->extra = rows[i].row.stored + req.n_columns;
		es[i]->old = NEW_N(a, struct val, t->n_columns + 1);
		for (uint32_t c = 0; c < t->n_columns; c++)
			es[i]->old[c] = val_null(t->columns[c].type);
		if (with_ctid &&
		    ex_tid_row(rows[i].row.stored[req.n_columns - 1], &id)) {
			es[i]->xmin = id.xmin;
			es[i]->revision = id.revision;
		}
		for (uint32_t c = 0; c + with_ctid < req.n_columns; c++)
			es[i]->old[at[c]] = rows[i].row.stored[c];
	}
	return NULL;
}

struct err *
sql_recheck_edits(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit *const *es, uint32_t n, const struct sql_get_req *how)
{
	return n ? lock_edits(x, t, a, es, n, how, FOLLOW_ALL) : NULL;
}

struct err *
sql_recheck_keys(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit *const *es, uint32_t n, const struct sql_get_req *how)
{
	return n ? lock_edits(x, t, a, es, n, how, FOLLOW_REPLACED) : NULL;
}

struct err *
sql_read_edits(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit *const *es, uint32_t n, const struct sql_get_req *how)
{
	return n ? lock_edits(x, t, a, es, n, how, FOLLOW_NONE) : NULL;
}
