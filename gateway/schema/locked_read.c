#include "gateway/schema/locked_read.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/row.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_versions.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending_int.h"
#include "sql/access/need.h"
#include "sql/bind/compatibility.h"
#include "sql/partition/tree.h"

struct gw_locked_table {
	struct gw_locked_table *next;
	uint32_t id;
	enum cl_table_mode mode; /* of the first lock */
	/* The oldest snapshot that has read it under the lock, or NULL. */
	struct gw_snapshot *read;
	bool followed; /* a query with another snapshot has run since */
};

static struct gw_locked_table *
find(const struct gw_pending *p, uint32_t id)
{
	struct gw_locked_table *l = p->locked;

	while (l && l->id != id)
		l = l->next;
	return l;
}

void
gw_locked_read_begin(
    struct gw_stmt *s, const struct cl_table *t, enum cl_table_mode mode)
{
	struct gw_pending *p = s->pending;
	struct gw_locked_table *l;

	if (!p || t->partitioning.strategy || gw_pending_has_locked(s, t->id) ||
	    !gw_has_level(s, CL_FEATURE_CATALOG_FRESHNESS))
		return;
	if (!p->undo_arena)
		p->undo_arena = arena_new(p->arena, "schema undo");
	l = find(p, t->id);
	if (!l) {
		l = NEW(p->undo_arena, struct gw_locked_table);
		*l = (struct gw_locked_table){.next = p->locked, .id = t->id};
		p->locked = l;
	}
	gw_snapshot_unref(l->read);
	l->read = NULL;
	l->followed = false;
	l->mode = mode;
}

bool
gw_locked_read_needs_leader(const struct gw_stmt *s)
{
	const struct gw_pending *p = s->pending;

	if (!p || mutate("locked_read_stale"))
		return false;
	/* ROLLBACK TO may have released a lock. */
	for (const struct gw_locked_table *l = p->locked; l; l = l->next)
		if (gw_pending_has_locked(s, l->id))
			return true;
	return p->n_undo > 0;
}

/* A timestamp that one leader chooses could be below another group's commits
 * from before the lock, so the snapshot is taken here. */
static struct err *
note_table(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	struct gw_locked_table *l = find(s->pending, id);
	struct gw_snapshot *snap = s->snapshot;

	if (!l || !gw_pending_has_locked(s, id))
		return NULL;
	if (!snap->kept.stamp)
		TRY(gw_snapshot_take(snap, s, a, 0));
	if (l->read && l->read->kept.stamp <= snap->kept.stamp)
		return NULL;
	gw_snapshot_unref(l->read);
	l->read = gw_snapshot_new(s->pending->undo_arena, s->worker);
	gw_snapshot_fix(l->read, snap->kept.stamp);
	return NULL;
}

struct err *
gw_locked_read_note(
    struct gw_stmt *s, struct arena *a, const struct sql_prepared *query)
{
	if (!s->pending || !s->pending->locked || !s->snapshot ||
	    s->snapshot->past)
		return NULL;
	for (struct gw_locked_table *l = s->pending->locked; l; l = l->next)
		l->followed |=
		    l->read && l->read->kept.stamp != s->snapshot->kept.stamp;
	for (const struct sql_need *n = query->needs; n; n = n->next) {
		const struct cl_table *t = cl_catalog_table(s->catalog, n->id);
		const struct cl_table **all;
		uint32_t count;

		if (!t || n->system || n->privileges == CL_INSERT)
			continue;
		all = cl_descendants(a, s->catalog, t, &count);
		for (uint32_t i = 0; i < count; i++)
			TRY(note_table(s, a, all[i]->id));
	}
	return NULL;
}

/* ---- COMMIT ---- */

/* Of the keys and columns of rows, whatever their order and timestamps. */
struct digest {
	uint64_t rows, sum;
	bool complete;
};

static struct err *
scan_digest(struct gw_stmt *s, struct arena *a, struct gw_raw_request what,
    struct digest *out)
{
	struct gw_raw_scan *scan;
	struct gw_raw_page page;

	*out = (struct digest){0};
	TRY(gw_raw_open(s, a, &what, &scan));
	do {
		TRY(gw_raw_next(scan, a, &page));
		out->rows += page.n_rows;
		for (uint32_t i = 0; i < page.n_rows; i++) {
			const struct cl_row *r = &page.rows[i];
			struct str columns = str_skip(r->value, CL_ROW_HEADER);

			out->sum += XXH3_64bits_withSeed(columns.p, columns.len,
			    XXH3_64bits(r->key.p, r->key.len));
		}
	} while (page.status == GW_RAW_ROWS);
	out->complete = page.status == GW_RAW_END;
	gw_raw_close(scan);
	return NULL;
}

/* Normally there is no newer version. But a touch, as by FOR UPDATE, gives a
 * row a new timestamp without changing it, so then the contents decide. */
static struct err *
compare(struct gw_stmt *s, struct arena *a, struct gw_raw_table t,
    cl_stamp then, bool *same)
{
	struct gw_snapshot *snap = gw_snapshot_new(a, s->worker);
	struct digest was, is;
	cl_stamp now;

	*same = false;
	snap->uncapped = true;
	TRY(gw_snapshot_take(snap, s, a, then));
	for (uint32_t i = 0; i < snap->n_uncovered; i++)
		if (snap->uncovered[i] == t.placement)
			return NULL;
	now = snap->kept.stamp;
	TRY(scan_digest(s, a,
	    (struct gw_raw_request){.table = t, .until = now, .since = then},
	    &is));
	*same = is.complete && !is.rows;
	if (*same)
		return NULL;
	TRY(scan_digest(
	    s, a, (struct gw_raw_request){.table = t, .until = then}, &was));
	TRY(scan_digest(
	    s, a, (struct gw_raw_request){.table = t, .until = now}, &is));
	*same = was.complete && is.complete && was.rows == is.rows &&
		was.sum == is.sum;
	return NULL;
}

/* Whether no copy can take the place of `was`, which is `is` for the
 * transaction.
 */
static bool
stays(const struct gw_stmt *s, const struct cl_table *was,
    const struct cl_table *is, bool wrote)
{
	const struct cl_object *named = cl_find_relation(
	    gw_view_now(s->view, s->worker), was->schema, was->name);

	return is && (named ? named->id == is->id
			    : !wrote && !s->pending->loads &&
				  !s->pending->has_loaded);
}

/* A table that is discarded must get no further writes either. The
 * transaction's hold stops them once it has been announced. */
static struct err *
validate(struct gw_stmt *s, struct arena *a, const struct gw_locked_table *l,
    bool wrote)
{
	const struct cl_table *was =
	    cl_catalog_table(gw_catalog_now(s->worker->catalog), l->id);
	const struct cl_table *is =
	    cl_catalog_table(gw_view_now(s->view, s->worker), l->id);
	/* The announcement must not count as a write of the statement. */
	struct gw_stmt own = *s;
	struct gw_raw_table t;
	const char *name;
	bool same = false;

	if (!was || gw_pending_is_new(s, l->id))
		return NULL;
	t = (struct gw_raw_table){was->id, was->placement};
	name = arena_cstr(a, was->name);
	if (stays(s, was, is, wrote))
		TRY(gw_table_lock_confirm(&own, a, l->id, l->mode, &same));
	else
		TRY(gw_await_old_writes(&own, a, l->id));
	if (!same)
		TRY(compare(&own, a, t, l->read->kept.stamp, &same));
	gw_stmt_progress(s);
	if (same)
		return NULL;
	return err_hint(
	    err_detail(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			   "table \"%s\" may have changed since the "
			   "transaction read it",
			   name),
		"A node was unreachable or restarted while the table was "
		"locked, or the snapshot is older than the lock."),
	    "Retry the transaction.");
}

/* A transaction that has changed nothing is consistent if it has used one
 * snapshot. Programs of 0.5.0 expect no scan at the COMMIT of any other. */
static bool
reader_relies(
    struct arena *a, const struct sql_env *env, const struct gw_locked_table *l)
{
	return l->followed && !sql_written_for(a, env, SQL_RELEASE_11) &&
	       !mutate("reader_trusts_table_lock");
}

struct err *
gw_locked_read_validate(
    struct gw_stmt *s, struct arena *a, const struct sql_env *env, bool wrote)
{
	const struct gw_pending *p = s->pending;

	if (mutate("table_lock_trusted"))
		return NULL;
	for (const struct gw_locked_table *l = p->locked; l; l = l->next)
		if (l->read && gw_pending_has_locked(s, l->id) &&
		    (wrote || p->n_undo || reader_relies(a, env, l)))
			TRY(validate(s, a, l, wrote));
	return NULL;
}
