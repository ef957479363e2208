/* Walks over the keys and stamps of the journal's pieces. */
#include "base/mutate.h"
#include "cluster/journal.h"
#include "cluster/publication.h"
#include "expr/outcome_row.h"
#include "gateway/kv/batch.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/slot.h"
#include "gateway/system/skaidb/counts.h"

#define BATCH_ROWS    512u
#define PURGE_BATCHES 128u /* of one call */
/* A view looks at no more pieces, and for no longer. */
#define IDLE_ROWS 20000u
#define IDLE_US   1000000u

struct piece {
	struct cl_journal_key key;
	struct str pk;
	cl_stamp stamp;
};

/* Reads up to BATCH_ROWS pieces in key order, in the statement's snapshot. */
static struct err *
read_pieces(struct gw_stmt *s, struct arena *a, struct cl_key_range range,
    struct piece *out, uint32_t *n)
{
	struct sql_source *src = gw_source_new(a, s);
	const struct sql_scan_req what = {.table = &ex_outcomes,
	    .in_snapshot = true,
	    .start = range.start,
	    .end = range.end,
	    .ordered = true,
	    .limit = BATCH_ROWS};
	struct sql_scan *scan;
	struct sql_row row;
	struct err *e = NULL;
	bool more;

	*n = 0;
	gw_stmt_progress(s);
	TRY(src->ops->scan_open(src, a, &what, &scan));
	while (*n < BATCH_ROWS &&
	       !(e = src->ops->scan_next(scan, a, &row, &more)) && more) {
		out[*n] = (struct piece){
		    .pk = arena_str(a, row.key), .stamp = row.stamp};
		*n += cl_journal_key_get(row.key, &out[*n].key);
	}
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(scan);
	return e;
}

/* ---- removal ---- */

/* Only stored positions count, since the nodes can lose a slot's report. */
static cl_stamp
needed_from(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o;
	cl_stamp lowest = UINT64_MAX;

	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));)
		if (o->u.slot.database == database &&
		    !cl_slot_loss(c, &o->u.slot).len &&
		    (lowest == UINT64_MAX || !mutate("journal_purged_early")))
			lowest = cl_stamp_min(lowest, o->u.slot.position);
	return lowest == UINT64_MAX
		   ? lowest
		   : (lowest + 1) / GW_LSNS_PER_STAMP * GW_LSNS_PER_STAMP;
}

/* All pieces of a record have the same stamp, so one decides for the rest. */
static struct str
after_record(struct arena *a, struct cl_journal_key key)
{
	struct buf b;

	key.number = UINT32_MAX;
	buf_init(&b, a);
	cl_journal_key_put(&b, &key);
	return buf_view(&b);
}

/* Moves *from on, and empties it at the end of the journal. */
static struct err *
purge_batch(struct gw_stmt *s, struct arena *a, struct buf *from)
{
	struct piece *pieces = NEW_N(a, struct piece, BATCH_ROWS);
	struct gw_batch_row *rows = NEW_N(a, struct gw_batch_row, BATCH_ROWS);
	struct str next = STR_NONE;
	uint32_t n, n_rows = 0;

	TRY(read_pieces(
	    s, a, (struct cl_key_range){buf_view(from), STR_NONE}, pieces, &n));
	if (n == BATCH_ROWS)
		next = cl_key_after(a, pieces[n - 1].pk);
	for (const struct piece *p = pieces; p < pieces + n; p++) {
		cl_stamp needed = needed_from(s->catalog, p->key.database);

		if (p->stamp < needed)
			rows[n_rows++] = (struct gw_batch_row){
			    .table = &ex_outcomes, .pk = p->pk};
		else if (p->key.time >= needed && p == pieces + BATCH_ROWS - 1)
			next = cl_journal_bound(a, p->key.database + 1, 0);
		else if (p == pieces + BATCH_ROWS - 1)
			next = after_record(a, p->key);
	}
	from->len = 0;
	buf_str(from, next);
	return n_rows ? gw_batch_rows_write(s, a, rows, n_rows) : NULL;
}

/* The catalog is newer than the snapshot. So a slot that it lacks will begin
 * above every piece that the snapshot has. */
static struct err *
purge(struct gw_owner *o, struct arena *a, struct gw_snapshot *snap, bool *more)
{
	struct arena *batch = arena_new(a, "pieces");
	const struct cl_placement *p;
	struct buf from;

	TRY(gw_snapshot_take(snap, gw_owner_stmt(o), a, 0));
	TRY(gw_owner_catch_up(o, a));
	p = cl_catalog_placement(o->stmt.catalog, CL_PLACEMENT_DEFAULT);
	o->stmt.snapshot = snap;
	buf_init(&from, a);
	if (p && p->n_slots)
		buf_str(&from, CL_JOURNAL_FROM);
	for (uint32_t i = 0; from.len && i < PURGE_BATCHES; i++) {
		arena_reset(batch);
		TRY(purge_batch(&o->stmt, batch, &from));
	}
	*more = from.len > 0;
	return NULL;
}

struct err *
gw_journal_purge(struct gw_owner *o, struct arena *a, bool *more)
{
	struct gw_snapshot *snap = gw_snapshot_new(a, o->worker);
	struct err *e = purge(o, a, snap, more);

	o->stmt.snapshot = NULL;
	gw_snapshot_unref(snap);
	return e;
}

uint64_t
gw_journal_bytes(struct gw_owner *o, struct arena *a)
{
	struct gw_table_count *counts;
	uint32_t n, missing = 0;

	if (gw_counts_for(
		gw_owner_stmt(o), a, CL_TABLE_OUTCOMES, &counts, &n, &missing))
		return 0;
	for (uint32_t i = 0; i < n; i++)
		if (counts[i].table == CL_TABLE_OUTCOMES)
			return counts[i].bytes;
	return 0;
}

/* ---- the lag ---- */

/* Lowers *position to just below the first commit above `confirmed`. Returns
 * false if it cannot tell. */
static bool
find_unconfirmed(struct gw_stmt *s, struct arena *a, uint32_t database,
    cl_stamp confirmed, cl_stamp *position)
{
	struct piece *pieces = NEW_N(a, struct piece, BATCH_ROWS);
	struct str from = cl_journal_bound(a, database, 0);
	uint64_t at_position = 0; /* commits that share its stamp */

	for (uint32_t seen = 0, n; seen < IDLE_ROWS; seen += n) {
		struct str end = cl_journal_bound(a, database, *position + 1);

		if (str_cmp(from, end) >= 0)
			return true;
		if (read_pieces(
			s, a, (struct cl_key_range){from, end}, pieces, &n))
			return false;
		for (uint32_t i = 0; i < n; i++)
			if (pieces[i].stamp > confirmed)
				*position = cl_stamp_min(
				    *position, pieces[i].stamp - 1);
			else if (!pieces[i].key.number &&
				 pieces[i].stamp + GW_SECOND_COMMIT >
				     confirmed &&
				 ++at_position > 1)
				return false;
		if (n < BATCH_ROWS)
			return true;
		from = cl_key_after(a, pieces[n - 1].pk);
	}
	return false;
}

cl_stamp
gw_journal_skip_idle(struct gw_worker *w, struct arena *parent,
    const struct cl_replication_slot *slot, cl_stamp confirmed, bool *current)
{
	struct arena *a;
	struct gw_snapshot *snap;
	struct gw_owner o;
	cl_stamp position = 0;

	*current = false;
	if (!slot->journal_from || confirmed < slot->journal_from)
		return confirmed;
	a = arena_new(parent, "journal");
	snap = gw_snapshot_new(a, w);
	gw_owner_init(&o, w, a, 0);
	gw_stmt_end_by(gw_owner_stmt(&o), world_mono_us(w->world) + IDLE_US);
	if (!gw_snapshot_take(snap, &o.stmt, a, 0)) {
		o.stmt.snapshot = snap;
		position = snap->kept.stamp;
		if (!find_unconfirmed(
			&o.stmt, a, slot->database, confirmed, &position))
			position = 0;
		*current = position == snap->kept.stamp;
	}
	gw_snapshot_unref(snap);
	arena_free(a);
	return cl_stamp_max(position, confirmed);
}
