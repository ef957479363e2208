/* Walks over the keys and stamps of the journal's pieces. */
#include "base/mutate.h"
#include "cluster/journal.h"
#include "cluster/publication.h"
#include "expr/outcome_row.h"
#include "gateway/kv/batch.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/replication/journal.h"

#define BATCH_ROWS    512u
#define PURGE_BATCHES 128u /* of one call */
#define SAMPLE_PIECES 128u
#define STEP_PIECES   16384u
/* Time limits of the reads that give up. */
#define GLANCE_US  1000000u
#define STEP_US    10000000u
#define EARLIER_US 200000u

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
	return lowest == UINT64_MAX ? lowest : lowest + 1;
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
	buf_set(from, next);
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

/* ---- reads that give up soon ---- */

struct glance {
	struct arena *arena;
	struct gw_owner owner;
	struct gw_snapshot *snapshot;
};

static struct gw_stmt *
glance_for(struct glance *g, uint64_t us)
{
	struct gw_stmt *s = gw_owner_stmt(&g->owner);

	gw_stmt_end_by(s, world_mono_us(s->worker->world) + us);
	s->snapshot = g->snapshot;
	return s;
}

/* Returns false without a snapshot. It must be ended all the same. */
static bool
glance_begin(struct glance *g, struct gw_worker *w, struct arena *parent)
{
	g->arena = arena_new(parent, "journal");
	g->snapshot = gw_snapshot_new(g->arena, w);
	gw_owner_init(&g->owner, w, g->arena, 0);
	return !gw_snapshot_take(
	    g->snapshot, glance_for(g, GLANCE_US), g->arena, 0);
}

static void
glance_end(struct glance *g)
{
	gw_snapshot_unref(g->snapshot);
	arena_free(g->arena);
}

bool
gw_journal_probe(struct gw_worker *w, struct arena *a, bool *has_pieces)
{
	const struct cl_placement *p = cl_catalog_placement(
	    gw_catalog_now(w->catalog), CL_PLACEMENT_DEFAULT);
	struct glance g;
	uint32_t n = 0;
	bool known;

	*has_pieces = false;
	if (!p || !p->n_slots)
		return true;
	known = glance_begin(&g, w, a) &&
		!read_pieces(&g.owner.stmt, g.arena,
		    (struct cl_key_range){CL_JOURNAL_FROM, STR_NONE},
		    NEW_N(g.arena, struct piece, BATCH_ROWS), &n);
	glance_end(&g);
	*has_pieces = n > 0;
	return known;
}

struct tally {
	uint32_t database;
	cl_stamp since, until;
	uint64_t bytes;
	/* The pieces that may be compressed, and a reservoir sample of them. */
	uint64_t n_large, large_bytes;
	struct cl_journal_key *sample; /* NULL: none is wanted */
};

static void
add_piece(struct world *w, struct tally *t, const struct cl_journal_key *key)
{
	uint64_t at = t->n_large;

	t->bytes += CL_JOURNAL_KEY_BYTES + key->size;
	if (!t->sample || key->size < CL_JOURNAL_COMPRESS_MIN)
		return;
	t->large_bytes += key->size;
	if (++t->n_large > SAMPLE_PIECES)
		at = world_random_below(w, t->n_large);
	if (at < SAMPLE_PIECES)
		t->sample[at] = *key;
}

/* Subtracts what compression has saved, in the proportion of the sample. */
static struct err *
subtract_savings(struct gw_stmt *s, struct arena *a, struct tally *t)
{
	const struct cl_column columns[] = {
	    ex_outcomes.columns[0], {.id = CL_JOURNAL_COMPRESSED_COLUMN,
					.type = EX_BYTEA,
					.typmod = -1}};
	struct cl_table pieces = ex_outcomes;
	const struct sql_get_req what = {.table = &pieces,
	    .columns = &columns[1].id,
	    .n_columns = 1,
	    .in_snapshot = true};
	uint32_t n =
	    t->n_large < SAMPLE_PIECES ? (uint32_t)t->n_large : SAMPLE_PIECES;
	struct sql_source *src = gw_source_new(a, s);
	struct sql_row *rows = NEW_N(a, struct sql_row, n);
	struct str *keys = NEW_N(a, struct str, n);
	bool *found = NEW_N(a, bool, n);
	uint64_t plain = 0, saved = 0;

	pieces.columns = columns;
	pieces.next_column = CL_JOURNAL_COMPRESSED_COLUMN + 1;
	for (uint32_t i = 0; i < n; i++) {
		struct buf key;

		buf_init(&key, a);
		cl_journal_key_put(&key, &t->sample[i]);
		keys[i] = buf_view(&key);
		plain += t->sample[i].size;
	}
	TRY(src->ops->get(src, a, &what, keys, n, rows, found));
	for (uint32_t i = 0; i < n; i++)
		if (found[i] && !rows[i].vals[0].null &&
		    rows[i].vals[0].u.s.len < t->sample[i].size)
			saved += t->sample[i].size - rows[i].vals[0].u.s.len;
	t->bytes -=
	    (uint64_t)((double)t->large_bytes * (double)saved / (double)plain);
	return NULL;
}

/* Adds the pieces whose keys have a time from `first` to below `end`. */
static struct err *
add_pieces(struct gw_stmt *s, struct arena *a, struct tally *t, cl_stamp first,
    cl_stamp end)
{
	struct sql_source *src = gw_source_new(a, s);
	const struct sql_scan_req what = {.table = &ex_outcomes,
	    .in_snapshot = true,
	    .start = cl_journal_bound(a, t->database, first),
	    .end = cl_journal_bound(a, t->database, end),
	    .all_at_once = true};
	struct arena *scratch = arena_new(a, "piece");
	struct cl_journal_key key;
	struct sql_scan *scan;
	struct sql_row row;
	struct err *e;
	bool more;

	TRY(src->ops->scan_open(src, a, &what, &scan));
	while (!(e = src->ops->scan_next(scan, scratch, &row, &more)) && more &&
	       !(e = gw_stmt_breathe(s, scratch))) {
		if (row.stamp > t->since && row.stamp <= t->until &&
		    cl_journal_key_get(row.key, &key))
			add_piece(s->worker->world, t, &key);
		arena_reset(scratch);
	}
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(scan);
	return e;
}

/* Only a commit that was in flight at `since` has earlier keys. Another slot
 * may retain very many of those, so the search for it is short and optional. */
bool
gw_journal_count(struct gw_worker *w, struct arena *a, uint32_t database,
    cl_stamp since, cl_stamp until, uint64_t *bytes)
{
	struct tally t = {database, since, .until = cl_stamp_ceil(until)};
	struct glance g;
	bool complete =
	    glance_begin(&g, w, a) &&
	    !add_pieces(&g.owner.stmt, g.arena, &t, t.since, t.until);

	if (complete)
		(void)add_pieces(
		    glance_for(&g, EARLIER_US), g.arena, &t, 0, t.since);
	glance_end(&g);
	*bytes = t.bytes;
	return complete;
}

static struct str
key_after_last(struct arena *a, const struct gw_journal_usage *u)
{
	struct buf b;

	if (u->last.database != u->database)
		return cl_journal_bound(a, u->database, 0);
	buf_init(&b, a);
	cl_journal_key_put(&b, &u->last);
	return cl_key_after(a, buf_view(&b));
}

/* Ends early between two pieces, so that even a slow step makes progress. */
static struct err *
walk_on(struct gw_stmt *s, struct arena *a, struct gw_journal_usage *u,
    struct tally *confirmed, struct tally *unconfirmed)
{
	struct world *w = s->worker->world;
	struct sql_source *src = gw_source_new(a, s);
	const struct sql_scan_req what = {.table = &ex_outcomes,
	    .in_snapshot = true,
	    .start = key_after_last(a, u),
	    .end = cl_journal_bound(a, u->database, u->until),
	    .ordered = true,
	    .all_at_once = true};
	struct arena *scratch = arena_new(a, "piece");
	uint64_t end_us = WORLD_FOREVER;
	struct cl_journal_key key;
	struct sql_scan *scan;
	struct sql_row row;
	struct err *e = NULL;
	bool more = true;

	TRY(src->ops->scan_open(src, a, &what, &scan));
	for (uint32_t n = 0;
	     n < STEP_PIECES && world_mono_us(w) < end_us &&
	     !(e = src->ops->scan_next(scan, scratch, &row, &more)) && more &&
	     !(e = gw_stmt_breathe(s, scratch));
	     n++, arena_reset(scratch)) {
		if (!n)
			end_us = world_mono_us(w) + GLANCE_US;
		if (!cl_journal_key_get(row.key, &key))
			continue;
		u->last = key;
		if (row.stamp <= u->stored || row.stamp > u->until)
			continue;
		add_piece(w, row.stamp > u->confirmed ? unconfirmed : confirmed,
		    &key);
		if (row.stamp > u->newest)
			u->newest = row.stamp;
	}
	u->done = !more;
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(scan);
	return e;
}

bool
gw_journal_usage_step(
    struct gw_worker *w, struct arena *a, struct gw_journal_usage *u)
{
	struct gw_journal_usage next = *u;
	struct tally parts[2] = {{0}};
	struct glance g;
	bool ok = glance_begin(&g, w, a);

	for (struct tally *t = parts; t < parts + 2; t++)
		t->sample =
		    NEW_N(g.arena, struct cl_journal_key, SAMPLE_PIECES);
	ok = ok && !walk_on(glance_for(&g, STEP_US), g.arena, &next, &parts[0],
		       &parts[1]);
	for (struct tally *t = parts; ok && t < parts + 2; t++)
		ok = !t->n_large ||
		     !subtract_savings(glance_for(&g, STEP_US), g.arena, t);
	glance_end(&g);
	next.confirmed_bytes += parts[0].bytes;
	next.unconfirmed_bytes += parts[1].bytes;
	if (ok)
		*u = next;
	return ok;
}
