/* The table source that remembers what is read through it. */
#include "gateway/kv/key_share.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"
#include "gateway/txn/reads_int.h"
#include "gateway/txn/reads_schema.h"
#include "gateway/worker/view.h"

#include "cluster/row.h"
#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "expr/pushdown/program.h"

struct reads_source {
	struct gw_source src; /* first: what serves any source serves it */
	struct sql_source *below;
	struct gw_reads *reads;
};

static struct reads_source *
reads_source_of(struct sql_source *s)
{
	return CONTAINER(gw_source_of(s), struct reads_source, src);
}

static const uint32_t *
id_of(const struct cl_table *t)
{
	return t->index ? &t->index->table : &t->id;
}

static void
note_query(struct gw_reads *r, const struct sql_read *what)
{
	if (what->in_snapshot)
		map_put(r->queried, MAP_KEY(id_of(what->table)), r);
}

bool
gw_reads_queried(const struct gw_reads *r, const struct cl_table *t)
{
	return map_get(r->queried, MAP_KEY(id_of(t))) != NULL;
}

/* Records a scan of which not all rows come. Without an order, nothing tells
 * how far its reader gets. */
static struct gw_read_range *
note_partial(struct reads_source *rs, const struct sql_scan_req *what)
{
	struct gw_read_range *r = gw_reads_range(rs->reads, what);

	if (!r)
		return NULL;
	r->omitted = 1 + gw_source_table_rows(rs->below, what->table);
	r->whole = r->summarized = !what->ordered;
	return r;
}

/* Whether COMMIT can compare the rows of t with those in the snapshot. */
static bool
is_comparable(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->snapshot && s->snapshot->catalog && !t->open &&
	       !t->series.window_us;
}

/* Records a scan of all of t. COMMIT cannot read the snapshot of a table that
 * the transaction has created or altered, so its digest is taken now. */
static struct err *
note_table(struct reads_source *rs, struct arena *a, const struct cl_table *t)
{
	const struct sql_scan_req what = {.table = t, .in_snapshot = true};
	const bool own = gw_is_own_change(rs->src.stmt, a, t->id);
	struct gw_read_range *all;
	uint64_t digest = 0;

	if (own)
		TRY(gw_scan_digest(rs->below, a, &what, &digest));
	all = note_partial(rs, &what);
	if (!all)
		return NULL;
	if (own) {
		all->digest = digest;
		all->n = all->omitted;
		all->omitted = 0;
		all->exact = true;
	}
	map_put(rs->reads->escalated, MAP_KEY(&t->id), all);
	return NULL;
}

/* Once the read set is at its limit, a read from the snapshot counts as one of
 * its whole table. *covered: it thus needs no entry of its own. May yield. */
static struct err *
escalate(struct reads_source *rs, struct arena *a, const struct sql_read *what,
    bool *covered)
{
	const struct gw_stmt *s = rs->src.stmt;
	const uint32_t *id = id_of(what->table);
	struct gw_reads *r = rs->reads;
	const struct cl_table *t;

	*covered = false;
	if (!what->in_snapshot || !is_comparable(s, what->table))
		return NULL;
	r->escalates = true;
	if (r->full || r->n_rows + r->n_ranges < r->max)
		return NULL;
	t = cl_catalog_table(s->catalog, *id);
	if (!map_get(r->escalated, MAP_KEY(id)) && t && is_comparable(s, t))
		TRY(note_table(rs, a, t));
	*covered = map_get(r->escalated, MAP_KEY(id)) != NULL;
	return NULL;
}

/* A writer's lookup of its row's entry during a build. The backfill may change
 * the answer, and the write has its own precondition. */
static bool
races_backfill(const struct sql_get_req *what)
{
	const struct cl_index *x = what->table->index;

	return x && x->state == CL_INDEX_BUILDING && !what->lock.strength &&
	       !what->in_snapshot;
}

/* DO NOTHING relies only on the presence of the key that it has found. Without
 * a snapshot, only the version shows that the key was there throughout. */
static bool
needs_only_key(const struct gw_stmt *s, const struct sql_get_req *what)
{
	return (what->lock.wait == SQL_ROW_WRITERS ||
		   what->lock.wait == SQL_ROW_PEEK) &&
	       !what->table->index && s->snapshot && s->snapshot->lasting;
}

static struct err *
reads_get(struct sql_source *s, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	struct reads_source *rs = reads_source_of(s);
	bool covered = false;
	bool exact =
	    !what->in_snapshot || what->rewrites ||
	    (what->lock.strength && !gw_key_share_applies(rs->src.stmt, what));

	note_query(rs->reads, &what->read);
	/* A row that the filter rejects is not found, and has its stamp. */
	for (size_t i = 0; i < n; i++)
		rows[i].stamp = 0;
	TRY(rs->below->ops->get(rs->below, a, what, keys, n, rows, found));
	/* gw_conflict_parents records the outcome of a foreign key check. */
	if (races_backfill(what) || what->lock.stays || what->lock.unrecorded)
		return NULL;
	for (size_t i = 0; i < n; i++) {
		/* Whether it is there was not looked at. */
		if ((what->lock.wait == SQL_ROW_SKIP ||
			what->lock.wait == SQL_ROW_PEEK) &&
		    !found[i])
			continue;
		/* ON CONFLICT DO NOTHING looks again before it relies on a row.
		 */
		if (found[i] && what->rewrites && !what->lock.strength &&
		    !what->in_snapshot)
			continue;
		if (exact) {
			TRY((needs_only_key(rs->src.stmt, what) ? gw_reads_key
								: gw_reads_row)(
			    rs->reads, a, what->table, keys[i], rows[i].stamp));
			continue;
		}
		if (!what->lock.strength)
			TRY(escalate(rs, a, &what->read, &covered));
		if (!covered)
			TRY(gw_reads_values(rs->reads, a, what, keys[i],
			    rows[i].stamp, found[i] ? rows[i].vals : NULL));
	}
	return NULL;
}

/* ---- scans ---- */

struct sql_scan {
	struct reads_source *rs;
	struct arena *arena;
	struct sql_scan_req req;
	struct sql_scan *below;
	struct gw_read_range *range; /* NULL: not remembered */
};

static void
reads_scan_close(struct sql_scan *sc)
{
	if (sc->below)
		sc->rs->below->ops->scan_close(sc->below);
	arena_free(sc->arena);
}

/* COMMIT must be able to repeat the scan in the transaction's snapshot. */
bool
gw_reads_may_omit(const struct gw_stmt *s, const struct cl_table *t)
{
	return is_comparable(s, t) && !s->ops->guesses &&
	       !(s->view && s->view->txn) && !t->index;
}

static bool
may_omit(const struct reads_source *rs, const struct sql_scan_req *what)
{
	return what->in_snapshot &&
	       gw_reads_may_omit(rs->src.stmt, what->table);
}

/* A leader can validate a short range of an index if it gets the rows' keys. */
static bool
may_summarize(const struct reads_source *rs, const struct sql_scan_req *what)
{
	return may_omit(rs, what) &&
	       (!what->index || what->hints & CL_HINT_MANY);
}

/* Removes from a request what could not be validated. Returns whether the nodes
 * may still omit rows. */
static bool
restrict_request(const struct reads_source *rs, struct sql_scan_req *req)
{
	if (!may_summarize(rs, req) ||
	    (req->program && req->program->join.table))
		req->program = NULL;
	/* The end of such a scan would count as a read of its whole range. */
	if (req->skip && !cl_skip_unpack(req->skip).columns && !req->n_among) {
		req->skip = 0;
		req->few = true;
	}
	if (may_omit(rs, req) &&
	    (req->program || req->skip || req->n_candidates))
		return true;
	/* Its reader may stop anywhere: the first rows are some that can be
	 * asked for again. */
	req->ordered = true;
	req->skip = 0;
	req->candidates = NULL;
	req->n_candidates = 0;
	req->hints -= req->hints % CL_HINT_PAGE_UNIT;
	return false;
}

static struct err *
reads_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct reads_source *rs = reads_source_of(s);
	struct arena *own = arena_new(a, "remembered scan");
	struct sql_scan *sc = NEW(own, struct sql_scan);
	struct err *e;
	bool partial, covered;

	*out = NULL;
	note_query(rs->reads, &what->read);
	sc->rs = rs;
	sc->arena = own;
	sc->req = *what;
	partial = restrict_request(rs, &sc->req);
	e = escalate(rs, a, &what->read, &covered);
	if (!e)
		e = rs->below->ops->scan_open(
		    rs->below, a, &sc->req, &sc->below);
	if (e) {
		reads_scan_close(sc);
		return e;
	}
	if (!covered)
		sc->range = partial ? note_partial(rs, &sc->req)
				    : gw_reads_range(rs->reads, &sc->req);
	*out = sc;
	return NULL;
}

static void
note_key(struct gw_read_range *r, struct arena *a, struct str key)
{
	if (!r->index || r->n >= GW_RANGE_KEYS)
		return;
	r->keys = arena_more(
	    a, r->keys, (uint32_t)r->n, &r->cap_keys, sizeof *r->keys);
	r->keys[r->n] = arena_str(a, key);
}

static struct err *
reads_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	struct gw_read_range *r = sc->range;
	uint64_t limit = sc->req.limit;
	struct err *e = sc->rs->below->ops->scan_next(sc->below, a, row, more);

	if (!r)
		return e;
	if (e) {
		/* That tells of a row, too, and the transaction may go on. */
		if (gw_reads_filter_failed(&sc->req, e))
			r->failed = err_copy(sc->rs->reads->arena, e);
	} else if (r->summarized) {
		return NULL;
	} else if (*more) {
		note_key(r, sc->rs->reads->arena, row->key);
		r->exact = r->exact || r->omitted || r->n >= GW_RANGE_KEYS ||
			   !gw_scanned_row_digest(a, &sc->req, row, &r->values);
		r->n++;
		r->digest += cl_row_digest(row->key, 0, row->stamp);
		buf_set(&r->last, row->order);
	} else {
		r->whole = !limit || r->n < limit;
	}
	return e;
}

/* How many there are, and which, has to be of one scan: so rows come here. */
static struct err *
count_here(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	struct sql_scan_req req = *what;
	struct arena *row_arena = arena_new(a, "row");
	struct sql_scan *sc;
	struct sql_row row;
	bool more = true;
	struct err *e;

	*count = 0;
	req.count_only = false;
	TRY(reads_scan_open(s, a, &req, &sc));
	do {
		arena_reset(row_arena);
		e = reads_scan_next(sc, row_arena, &row, &more);
		*count += !e && more;
	} while (!e && more);
	if (e)
		e = err_copy(a, e);
	reads_scan_close(sc);
	arena_free(row_arena);
	return e;
}

static struct err *
reads_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	struct reads_source *rs = reads_source_of(s);
	struct sql_scan_req req = *what;
	bool covered;

	if (what->limit || !may_summarize(rs, what))
		return count_here(s, a, what, count);
	req.ordered = false;
	note_query(rs->reads, &what->read);
	TRY(escalate(rs, a, &what->read, &covered));
	if (!covered)
		note_partial(rs, &req);
	return rs->below->ops->scan_count(rs->below, a, what, count);
}

/* ---- the rest ---- */

/* Also of a table of which the plan then asks for nothing. */
static struct err *
reads_reach(
    struct sql_source *s, struct arena *a, const struct sql_bounds *what)
{
	(void)a;
	if (what->table->open)
		gw_reads_shape(reads_source_of(s)->reads, what->table);
	return NULL;
}

static struct err *
reads_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct sql_source *below = reads_source_of(s)->below;

	return below->ops->write(below, a, w, n);
}

static struct err *
reads_finish(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct sql_source *below = reads_source_of(s)->below;

	return below->ops->finish(below, a, w, n);
}

static void
reads_hidden_key(struct sql_source *s, const struct cl_table *t,
    uint64_t *block, uint32_t *counter)
{
	struct sql_source *below = reads_source_of(s)->below;

	below->ops->hidden_key(below, t, block, counter);
}

static struct err *
reads_check(struct sql_source *s, struct arena *a)
{
	struct sql_source *below = reads_source_of(s)->below;

	return below->ops->check(below, a);
}

static const struct sql_source_ops reads_ops = {
    .get = reads_get,
    .scan_open = reads_scan_open,
    .scan_next = reads_scan_next,
    .scan_close = reads_scan_close,
    .scan_count = reads_scan_count,
    .term_statistics = gw_source_statistics,
    .changes = gw_scan_changes,
    .write = reads_write,
    .finish = reads_finish,
    .hidden_key = reads_hidden_key,
    .reach = reads_reach,
    .check = reads_check,
};

static void
unref_ev(void *arg)
{
	gw_reads_unref(arg);
}

struct sql_source *
gw_reads_source(struct arena *a, struct sql_source *below, struct gw_reads *r)
{
	struct reads_source *rs = NEW(a, struct reads_source);

	rs->src = *gw_source_of(below);
	rs->src.base.ops = &reads_ops;
	rs->below = below;
	rs->reads = r;
	gw_reads_ref(r);
	arena_cleanup(a, unref_ev, r);
	return &rs->src.base;
}
