/* The table source that remembers what is read through it. */
#include "gateway/kv/source_int.h"
#include "gateway/txn/reads_int.h"

#include "cluster/row.h"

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
note_query(struct gw_reads *r, const struct sql_scan_req *what)
{
	if (what->in_snapshot)
		map_put(r->queried, MAP_KEY(id_of(what->table)), r);
}

bool
gw_reads_queried(const struct gw_reads *r, const struct cl_table *t)
{
	return map_get(r->queried, MAP_KEY(id_of(t))) != NULL;
}

/* A writer's lookup of its row's entry during a build. The backfill may change
 * the answer, and the write has its own precondition. */
static bool
races_backfill(const struct sql_scan_req *what)
{
	const struct cl_index *x = what->table->index;

	return x && x->state == CL_INDEX_BUILDING && !what->lock &&
	       !what->in_snapshot;
}

static struct err *
reads_get(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct reads_source *rs = reads_source_of(s);

	note_query(rs->reads, what);
	/* A row that the filter rejects is not found, and has its stamp. */
	for (size_t i = 0; i < n; i++)
		rows[i].stamp = 0;
	TRY(rs->below->ops->get(rs->below, a, what, keys, n, rows, found));
	if (races_backfill(what))
		return NULL;
	for (size_t i = 0; i < n; i++) {
		/* Whether it is there was not looked at. */
		if ((what->lock_wait == SQL_ROW_SKIP ||
			what->lock_wait == SQL_ROW_PEEK) &&
		    !found[i])
			continue;
		/* ON CONFLICT DO NOTHING looks again before it relies on a row.
		 */
		if (found[i] && what->rewrites && !what->lock &&
		    !what->in_snapshot)
			continue;
		if (what->in_snapshot && !what->lock && !what->rewrites)
			TRY(gw_reads_values(rs->reads, a, what, keys[i],
			    rows[i].stamp, found[i] ? rows[i].vals : NULL));
		else
			TRY(gw_reads_row(
			    rs->reads, a, what->table, keys[i], rows[i].stamp));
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

static struct err *
reads_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct reads_source *rs = reads_source_of(s);
	struct arena *own = arena_new(a, "remembered scan");
	struct sql_scan *sc = NEW(own, struct sql_scan);
	struct err *e;

	*out = NULL;
	note_query(rs->reads, what);
	sc->rs = rs;
	sc->arena = own;
	sc->req = *what;
	/* Its reader may stop anywhere: the first rows are some that can be
	 * asked for again. */
	sc->req.ordered = true;
	sc->req.skip = 0;
	sc->req.candidates = NULL;
	sc->req.n_candidates = 0;
	sc->req.hints = 0;
	e = rs->below->ops->scan_open(rs->below, a, &sc->req, &sc->below);
	if (e) {
		reads_scan_close(sc);
		return e;
	}
	sc->range = gw_reads_range(rs->reads, &sc->req);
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
	} else if (*more) {
		note_key(r, sc->rs->reads->arena, row->key);
		r->n++;
		r->digest += cl_row_digest(row->key, 0, row->stamp);
		r->last.len = 0;
		buf_str(&r->last, row->order);
	} else {
		r->whole = !limit || r->n < limit;
	}
	return e;
}

/* How many there are, and which, has to be of one scan: so rows come here. */
static struct err *
reads_scan_count(struct sql_source *s, struct arena *a,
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
