/* The table source of statements that run speculatively. */
#include "gateway/txn/guess_int.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "expr/exclusion/footprint.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"
#include "gateway/lock/tablelock.h"
#include "gateway/txn/ahead.h"
#include "sql/access/usage.h"

/* These limit the size of a request, and the work that may be wasted. */
#define ROWS_MAX      4096u
#define KEY_BYTES_MAX (256u << 10)
#define PASS_US       1000000u

struct gw_guesses *
gw_guesses_new(struct arena *a, const struct gw_stmt *s,
    const struct cl_catalog *catalog, struct gw_snapshot *fixed)
{
	struct gw_guesses *g = NEW(a, struct gw_guesses);

	g->arena = a;
	g->outer = s;
	g->catalog = catalog;
	g->fixed = fixed;
	g->rows = map_new(a);
	g->ranges = map_new(a);
	g->name = NEW(a, struct buf);
	buf_init(g->name, a);
	return g;
}

/* The snapshot is freed with the arena. */
void
gw_guesses_read_once(struct gw_guesses *g)
{
	struct gw_worker *w = g->outer->worker;

	ASSERT(!g->fixed && !g->pass);
	if (!gw_has_level(g->outer, CL_FEATURE_FREE_PERIODS))
		return;
	g->own = gw_snapshot_new(g->arena, w);
	g->own->lazy = true;
	g->own_us = world_mono_us(w->world);
}

void
gw_guesses_must_validate(struct gw_guesses *g)
{
	if (g && !mutate("guess_never_validated"))
		g->own = NULL;
}

void
gw_guesses_begin(struct gw_guesses *g, uint32_t fetches)
{
	g->pass++;
	g->fetches = fetches;
	g->until_us = world_mono_us(g->outer->worker->world) + PASS_US;
	g->state = (struct gw_guess_state){.round_trips = g->state.round_trips};
	g->n_used_rows = g->n_used_ranges = g->n_changes = g->n_locked = 0;
	g->key_bytes = 0;
}

const struct gw_guess_state *
gw_guesses_state(const struct gw_guesses *g)
{
	return &g->state;
}

struct err *
gw_guesses_abandon(struct gw_guesses *g, struct arena *a)
{
	g->state.abandoned = true;
	return ERR(a, ERRCODE_INTERNAL_ERROR, "speculation was abandoned");
}

struct err *
gw_guesses_reject(struct gw_guesses *g, struct arena *a)
{
	g->state.rejected |= !g->state.doubtful && !g->state.abandoned;
	return gw_guesses_abandon(g, a);
}

struct err *
gw_guesses_check(struct gw_guesses *g, struct arena *a)
{
	if (g->state.abandoned || g->n_used_rows > ROWS_MAX ||
	    g->n_used_ranges > CL_RANGES_MAX || g->key_bytes > KEY_BYTES_MAX ||
	    world_mono_us(g->outer->worker->world) > g->until_us)
		return gw_guesses_abandon(g, a);
	return NULL;
}

/* The other kinds of table send requests that bypass this source. */
static bool
is_supported(const struct cl_table *t)
{
	return !t->open && !t->series.window_us && !ex_is_exclusion(t);
}

static struct str
row_name(const struct gw_guesses *g, uint32_t table, struct str key)
{
	g->name->len = 0;
	buf_be32(g->name, table);
	buf_str(g->name, key);
	return buf_view(g->name);
}

struct err *
gw_guesses_admit(
    struct gw_guesses *g, struct arena *a, const struct sql_write *w, size_t n)
{
	for (size_t i = 0; g && i < n; i++) {
		struct gw_guess_row *r =
		    map_get(g->rows, row_name(g, w[i].table->id, w[i].key));

		if (!is_supported(w[i].table) || w[i].leaves ||
		    w[i].moves_to.len)
			return gw_guesses_reject(g, a);
		if (r)
			r->use.writes = true;
		/* The transaction has locked this row earlier. An INSERT of its
		 * key may have passed that lock since the snapshot began. */
		if (w[i].kind != SQL_INSERT &&
		    (!r || r->use.pass != g->pass || !r->use.lock))
			gw_guesses_must_validate(g);
	}
	return NULL;
}

/* Returns the table of a request in g->catalog, or NULL if the request cannot
 * be answered here. A block takes its snapshot with its first query. */
static const struct cl_table *
table_of(
    struct gw_guesses *g, const struct gw_stmt *s, const struct sql_read *what)
{
	const struct cl_table *t =
	    cl_catalog_table(g->catalog, what->table->id);

	if (s->snapshot && s->snapshot->lasting && !g->fixed) {
		if (map_count(g->rows) || map_count(g->ranges))
			return NULL;
		g->fixed = s->snapshot;
		g->own = NULL;
	}
	if (!t || t->version != what->table->version || !is_supported(t) ||
	    s->consistency != CL_QUORUM)
		return NULL;
	return t;
}

static bool
needs_newest(const struct gw_guesses *g, const struct gw_stmt *s,
    const struct sql_read *what)
{
	return !g->fixed || !what->in_snapshot || s->snapshot != g->fixed;
}

/* Returns whether an unknown read is to be fetched now. After a guess the pass
 * will probably be repeated, and may be reading the wrong keys. */
static bool
may_fetch(struct gw_guesses *g)
{
	if (!g->fetches || g->state.doubtful)
		return false;
	g->fetches--;
	return true;
}

/* ---- rows by key ---- */

struct gw_guess_row *
gw_guess_row(struct gw_guesses *g, const struct cl_table *t, struct str key)
{
	struct str name = row_name(g, t->id, key);
	struct gw_guess_row *r = map_get(g->rows, name);

	if (r)
		return r;
	r = NEW(g->arena, struct gw_guess_row);
	r->table = t;
	r->key = arena_str(g->arena, key);
	map_put(g->rows, name, r);
	return r;
}

static struct gw_guess_row *
use_row(struct gw_guesses *g, const struct cl_table *t, struct str key)
{
	struct gw_guess_row *r = gw_guess_row(g, t, key);

	if (r->use.pass == g->pass)
		return r;
	r->use = (struct gw_row_use){.pass = g->pass};
	g->used_rows = arena_more(g->arena, g->used_rows, g->n_used_rows,
	    &g->cap_used_rows, sizeof(struct gw_guess_row *));
	g->used_rows[g->n_used_rows++] = r;
	g->key_bytes += key.len;
	g->state.keys++;
	return r;
}

bool
gw_guesses_expect(
    struct gw_guesses *g, const struct cl_table *of, struct str key)
{
	const struct cl_table *t = cl_catalog_table(g->catalog, of->id);
	struct gw_guess_row *r;

	if (!t || t->version != of->version || !is_supported(t) ||
	    cl_id_is_temp(t->id) || key.len > CL_KEY_MAX - CL_KEY_PREFIX)
		return false;
	r = use_row(g, t, key);
	r->use.guess = r->use.absent = true;
	return true;
}

void
gw_guesses_doubt(struct gw_guesses *g)
{
	g->state.doubtful = true;
}

enum sql_row_lock
gw_guesses_lock(const struct gw_guesses *g, uint32_t table, struct str key)
{
	const struct gw_guess_row *r =
	    g ? map_get(g->rows, row_name(g, table, key)) : NULL;

	return r && r->use.pass == g->pass ? r->use.lock : SQL_ROW_FREE;
}

static void
record_lock(
    struct gw_guesses *g, struct gw_guess_row *r, enum sql_row_lock lock)
{
	if (lock <= r->use.lock)
		return;
	g->changes = arena_more(g->arena, g->changes, g->n_changes,
	    &g->cap_changes, sizeof *g->changes);
	g->changes[g->n_changes++] = (struct gw_lock_change){r, r->use.lock};
	r->use.lock = lock;
}

uint32_t
gw_guesses_mark(const struct gw_guesses *g)
{
	return g->n_changes;
}

void
gw_guesses_unlock(struct gw_guesses *g, uint32_t mark)
{
	while (g->n_changes > mark) {
		const struct gw_lock_change *c = &g->changes[--g->n_changes];

		c->row->use.lock = c->was;
	}
}

/* Above READ COMMITTED, such a check also needs the parent's version. */
static bool
is_parent_check(const struct gw_guesses *g, const struct sql_get_req *what)
{
	return !g->fixed && what->lock.stays && what->lock.strength &&
	       !what->n_columns;
}

/* Whether the answer is all but certain: a parent exists, and the key of a new
 * row is free. The reply to the lock request checks it. */
static bool
is_assumed(const struct gw_guesses *g, const struct sql_get_req *what)
{
	return is_parent_check(g, what) ||
	       (what->lock.strength && what->lock.wait == SQL_ROW_WAIT &&
		   !what->lock.stays && !what->n_columns &&
		   !what->in_snapshot && !what->fresh);
}

static void
note_columns(struct gw_row_use *use, const struct sql_get_req *what)
{
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (what->columns[i] < 64)
			use->columns |= (uint64_t)1 << what->columns[i];
		else
			use->exact = true;
}

static struct err *
answer(struct gw_source *src, struct arena *a, const struct sql_get_req *what,
    struct gw_guess_row *r, struct sql_row *out, bool *found)
{
	struct gw_guesses *g = src->stmt->ops->guesses;
	bool parent = is_parent_check(g, what);
	bool present = r->known ? r->value.len > 0 : parent;

	r->use.present |= present;
	r->use.absent |= !present;
	r->use.read |= !parent;
	r->use.newest |= needs_newest(g, src->stmt, &what->read);
	r->use.guess |= !r->known && !is_assumed(g, what);
	r->use.writes |= what->lock.strength >= SQL_ROW_NO_KEY_UPDATE &&
			 !gw_table_only_locks(src->stmt, what);
	g->state.doubtful |= r->use.guess;
	if (present || what->lock.wait == SQL_ROW_WAIT)
		record_lock(g, r, what->lock.strength);
	if (!r->known) {
		*out = (struct sql_row){.key = r->key};
		*found = present;
		return NULL;
	}
	r->use.exact |=
	    g->fixed || (what->lock.strength && !parent) || what->rewrites;
	note_columns(&r->use, what);
	if (present && cl_row_is_large(r->value))
		return gw_guesses_abandon(g, a);
	return gw_source_row(src, a,
	    &(struct gw_row_in){
		&what->read, r->key, r->value, .filter = what->filter},
	    out, found);
}

static struct err *
guess_get(struct sql_source *s, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	struct gw_source *src = gw_source_of(s);
	struct gw_guesses *g = src->stmt->ops->guesses;
	const struct cl_table *t = table_of(g, src->stmt, &what->read);
	struct gw_guess_row **used, **unknown;
	uint32_t n_unknown = 0, changes = g->n_changes;

	if (!t || n > ROWS_MAX || what->conflicts ||
	    (what->lock.strength && what->lock.wait != SQL_ROW_WAIT &&
		what->lock.wait != SQL_ROW_THERE))
		return gw_guesses_reject(g, a);
	if (gw_ahead_knows(src->stmt, what, keys, n))
		return gw_ahead_get(s, a, what, keys, n, rows, found);
	used = NEW_N(a, struct gw_guess_row *, 2 * n + 1);
	unknown = used + n;
	for (size_t i = 0; i < n; i++) {
		used[i] = use_row(g, t, keys[i]);
		if (!used[i]->known && !is_assumed(g, what))
			unknown[n_unknown++] = used[i];
	}
	TRY(gw_guesses_check(g, a));
	if (n_unknown && may_fetch(g) &&
	    !gw_guess_fetch_rows(g, unknown, n_unknown))
		return gw_guesses_abandon(g, a);
	for (size_t i = 0; i < n; i++)
		TRY(answer(src, a, what, used[i], &rows[i], &found[i]));
	g->state.requests += !is_assumed(g, what) || g->n_changes > changes;
	return NULL;
}

/* ---- scans ---- */

struct sql_scan {
	struct gw_source *src;
	const struct sql_scan_req *what;
	struct gw_guess_range **ranges;
	uint32_t n_ranges;
	uint32_t range, row; /* how many of each are done */
	uint64_t emitted;
};

static struct gw_guess_range *
use_range(struct gw_guesses *g, const struct cl_table *t,
    const struct cl_index *index, struct cl_key_range keys)
{
	struct gw_guess_range *r;

	(void)row_name(g, t->id, STR_NONE);
	buf_be32(g->name, index ? index->id : 0);
	buf_be32(g->name, (uint32_t)keys.start.len);
	buf_str(g->name, keys.start);
	buf_str(g->name, keys.end);
	r = map_get(g->ranges, buf_view(g->name));
	if (!r) {
		r = NEW(g->arena, struct gw_guess_range);
		r->table = t;
		r->index = index;
		r->keys.start = arena_str(g->arena, keys.start);
		r->keys.end = arena_str(g->arena, keys.end);
		map_put(g->ranges, buf_view(g->name), r);
	}
	if (r->pass == g->pass)
		return r;
	r->pass = g->pass;
	r->guess = r->newest = false;
	g->used_ranges = arena_more(g->arena, g->used_ranges, g->n_used_ranges,
	    &g->cap_used_ranges, sizeof(struct gw_guess_range *));
	g->used_ranges[g->n_used_ranges++] = r;
	g->key_bytes += keys.start.len + keys.end.len;
	g->state.keys++;
	return r;
}

/* Fills sc->ranges. Returns false unless each one has two bounds. */
static bool
use_ranges(struct gw_guesses *g, struct arena *a, struct sql_scan *sc)
{
	const struct sql_scan_req *what = sc->what;
	const struct cl_table *t = table_of(g, sc->src->stmt, &what->read);
	const struct cl_index *index =
	    what->index ? cl_catalog_index(g->catalog, what->index->id) : NULL;
	const struct cl_key_range whole = {what->start, what->end};

	if (!t || what->terms || (what->index && (!index || index->inverted)))
		return false;
	sc->n_ranges = what->n_among ? what->n_among : 1;
	sc->ranges = NEW_N(a, struct gw_guess_range *, sc->n_ranges);
	for (uint32_t i = 0; i < sc->n_ranges; i++) {
		struct cl_key_range keys =
		    what->n_among ? what->among[i] : whole;

		if (!keys.start.len || str_cmp(keys.start, keys.end) >= 0)
			return false;
		sc->ranges[i] = use_range(g, t, index, keys);
	}
	return true;
}

/* An unknown range is guessed to be empty. */
static struct err *
guess_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct sql_scan *sc = NEW(a, struct sql_scan);
	struct gw_guess_range **unknown;
	struct gw_guesses *g;
	uint32_t n_unknown = 0;

	*out = NULL;
	sc->src = gw_source_of(s);
	sc->what = what;
	g = sc->src->stmt->ops->guesses;
	if (!use_ranges(g, a, sc))
		return gw_guesses_reject(g, a);
	TRY(gw_guesses_check(g, a));
	unknown = NEW_N(a, struct gw_guess_range *, sc->n_ranges);
	for (uint32_t i = 0; i < sc->n_ranges; i++)
		if (!sc->ranges[i]->known)
			unknown[n_unknown++] = sc->ranges[i];
	if (n_unknown && may_fetch(g) &&
	    !gw_guess_fetch_ranges(g, unknown, n_unknown))
		return gw_guesses_abandon(g, a);
	for (uint32_t i = 0; i < sc->n_ranges; i++) {
		struct gw_guess_range *r = sc->ranges[i];

		r->newest |= needs_newest(g, sc->src->stmt, &what->read);
		r->guess |= !r->known;
		g->state.doubtful |= r->guess;
	}
	g->state.requests++;
	*out = sc;
	return NULL;
}

static const struct gw_scanned_row *
next_row(struct sql_scan *sc)
{
	bool reverse = sc->what->reverse;

	for (; sc->range < sc->n_ranges; sc->range++, sc->row = 0) {
		const struct gw_guess_range *r =
		    sc->ranges[reverse ? sc->n_ranges - 1 - sc->range
				       : sc->range];

		if (sc->row++ < r->n_rows)
			return &r->rows[reverse ? r->n_rows - sc->row
						: sc->row - 1];
	}
	return NULL;
}

static struct err *
guess_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	const struct sql_scan_req *what = sc->what;
	const struct gw_scanned_row *r;

	*more = false;
	if (what->limit && sc->emitted >= what->limit)
		return NULL;
	while (!*more && (r = next_row(sc))) {
		TRY(gw_source_row(sc->src, a,
		    &(struct gw_row_in){
			&what->read, r->key, r->value, .filter = what->filter},
		    row, more));
		row->order = r->order;
		/* The executor counts the rows that it gets. */
		sql_count_rows(&sc->src->base, what, !*more);
	}
	sc->emitted += *more;
	return NULL;
}

static void
guess_scan_close(struct sql_scan *sc)
{
	(void)sc;
}

static struct err *
guess_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	struct sql_scan *sc;
	struct sql_row row;
	bool more = true;

	TRY(guess_scan_open(s, a, what, &sc));
	for (*count = 0; more; *count += more)
		TRY(guess_scan_next(sc, a, &row, &more));
	return NULL;
}

struct sql_source *
gw_guess_source(struct arena *a, struct gw_stmt *s)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_source_ops *ops = arena_dup(a, src->ops, sizeof *ops);

	ops->get = guess_get;
	ops->scan_open = guess_scan_open;
	ops->scan_next = guess_scan_next;
	ops->scan_close = guess_scan_close;
	ops->scan_count = guess_scan_count;
	src->ops = ops;
	return src;
}
