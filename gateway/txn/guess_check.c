/* The requests that check what guess.c has answered. */
#include "gateway/txn/guess_int.h"

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_entries.h"
#include "gateway/kv/source_large.h"
#include "gateway/lock/rowlocks.h"

#include <stdlib.h>

#define SCANNED_MAX     4096u
#define VALUE_BYTES_MAX (8u << 20)

/* The requests neither wait for table locks nor outlast a failed node: the
 * statements do that themselves when they run again. Their privileges were
 * checked when they ran. */
static struct gw_stmt
stmt_for(const struct gw_guesses *g, struct gw_snapshot *snapshot)
{
	struct gw_stmt s = *g->outer;
	uint64_t end =
	    world_mono_us(s.worker->world) + s.worker->conf->answer_us;

	s.catalog = g->catalog;
	s.snapshot = snapshot;
	s.consistency = CL_QUORUM;
	s.as_role = 0;
	s.lock_timeout_us = 1;
	if (end < s.end_us)
		gw_stmt_end_by(&s, end);
	return s;
}

static bool
has_room(struct gw_guesses *g, struct str value)
{
	g->value_bytes += value.len;
	return g->value_bytes <= VALUE_BYTES_MAX;
}

static struct gw_stmt
stmt_for_fetch(const struct gw_guesses *g)
{
	return stmt_for(g, g->own ? g->own : g->fixed);
}

/* A leader may have refused the batch's own snapshot. Returns whether the fetch
 * is to be repeated without it, within the same deadline. */
static bool
drop_own_snapshot(struct gw_guesses *g, struct gw_stmt *s)
{
	if (!g->own || world_mono_us(s->worker->world) >= s->end_us)
		return false;
	g->own = s->snapshot = NULL;
	return true;
}

/* ---- rows by key ---- */

static struct gw_point *
points_of(struct arena *a, struct gw_guess_row *const *rows, uint32_t n)
{
	struct gw_point *points = NEW_N(a, struct gw_point, n);

	for (uint32_t i = 0; i < n; i++)
		points[i] = (struct gw_point){rows[i]->table, rows[i]->key,
		    rows[i]->use.lock,
		    .lock_only = rows[i]->use.lock >= SQL_ROW_NO_KEY_UPDATE &&
				 !rows[i]->use.writes};
	return points;
}

bool
gw_guess_fetch_rows(
    struct gw_guesses *g, struct gw_guess_row **rows, uint32_t n)
{
	struct gw_point *points = points_of(g->arena, rows, n);
	struct gw_stmt s = stmt_for_fetch(g);

	g->state.round_trips++;
	while (!gw_points_read(&s, g->arena, points, n, NULL))
		if (!drop_own_snapshot(g, &s))
			return false;
	for (uint32_t i = 0; i < n; i++) {
		rows[i]->known = true;
		rows[i]->value = points[i].value;
		if (!has_room(g, points[i].value))
			return false;
	}
	return true;
}

static bool
same_bits(struct val x, struct val y)
{
	if (x.null || y.null)
		return x.null == y.null;
	if (val_has_bytes(x.type))
		return str_eq(x.u.s, y.u.s);
	if (x.type == EX_BOOL)
		return x.u.b == y.u.b;
	/* Of the other types, only these fill more than eight bytes. */
	return (x.type != EX_INTERVAL && x.type != EX_TIMETZ) && x.u.i == y.u.i;
}

static bool
same_columns(struct arena *a, const struct gw_guess_row *r, struct str now)
{
	struct val was[64], is[64];
	uint32_t ids[64], n = 0;

	for (uint32_t id = 0; id < 64; id++)
		if (r->use.columns >> id & 1)
			ids[n++] = id;
	if (cl_row_is_large(now) ||
	    ex_table_read(a, r->table, r->key, r->value, ids, n, was) ||
	    ex_table_read(a, r->table, r->key, now, ids, n, is))
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (!same_bits(was[i], is[i]))
			return false;
	return true;
}

/* Whether the pass would have done the same if the row had been `now`. */
static bool
row_holds(struct gw_guesses *g, const struct gw_guess_row *r, struct str now)
{
	if (now.len ? r->use.absent : r->use.present)
		return false;
	if (!now.len || !r->known ||
	    gw_row_stamp(now) == gw_row_stamp(r->value))
		return true;
	return !r->use.exact && same_columns(g->arena, r, now);
}

/* Keeps the newer rows for the next pass. */
static bool
rows_hold(struct gw_guesses *g, struct gw_guess_row **rows,
    const struct gw_point *now, uint32_t n)
{
	bool all = true;

	for (uint32_t i = 0; i < n; i++) {
		gw_stmt_saw(g->outer, gw_row_stamp(now[i].value));
		if (row_holds(g, rows[i], now[i].value))
			continue;
		rows[i]->known = true;
		rows[i]->value = now[i].value;
		g->own = NULL;
		all = false;
	}
	return all;
}

/* ---- ranges ---- */

static int
by_index_and_start(const void *left, const void *right)
{
	const struct gw_guess_range *x = *(struct gw_guess_range *const *)left;
	const struct gw_guess_range *y = *(struct gw_guess_range *const *)right;
	uint32_t of_x = x->index ? x->index->id : 0;
	uint32_t of_y = y->index ? y->index->id : 0;

	if (x->table->id != y->table->id)
		return x->table->id < y->table->id ? -1 : 1;
	if (of_x != of_y)
		return of_x < of_y ? -1 : 1;
	return str_cmp(x->keys.start, y->keys.start);
}

/* One ordered scan for whole rows in n sorted ranges of the same index. */
static struct sql_scan_req
request_for(struct arena *a, struct gw_guess_range *const *ranges, uint32_t n)
{
	struct cl_key_range *among = NEW_N(a, struct cl_key_range, n);
	uint32_t k = 0;

	for (uint32_t i = 0; i < n; i++) {
		struct cl_key_range keys = ranges[i]->keys;

		if (!k || str_cmp(keys.start, among[k - 1].end) > 0)
			among[k++] = keys;
		else if (str_cmp(keys.end, among[k - 1].end) > 0)
			among[k - 1].end = keys.end;
	}
	return (struct sql_scan_req){.table = ranges[0]->table,
	    .index = ranges[0]->index,
	    .columns = gw_stored_row,
	    .start = among[0].start,
	    .end = among[k - 1].end,
	    .among = among,
	    .n_among = k > 1 ? k : 0,
	    .limit = SCANNED_MAX + 1,
	    .all_at_once = true,
	    .ordered = true,
	    .in_snapshot = true};
}

struct scanned {
	struct gw_scanned_row *rows;
	uint32_t n, cap;
};

static bool
scan(struct gw_guesses *g, struct gw_stmt *s, const struct sql_scan_req *what,
    struct scanned *out)
{
	struct arena *a = g->arena;
	bool more = true, failed = false;
	struct sql_scan *sc;

	g->state.round_trips++;
	if (gw_scan_open_best(gw_source_new(a, s), a, what, &sc))
		return false;
	while (!failed) {
		struct sql_row row;

		failed = gw_scan_next(sc, a, &row, &more) != NULL;
		if (failed || !more)
			break;
		out->rows = arena_more(
		    a, out->rows, out->n, &out->cap, sizeof *out->rows);
		out->rows[out->n++] =
		    (struct gw_scanned_row){row.order, row.key, row.vals->u.s};
		failed = out->n > SCANNED_MAX || !has_room(g, row.vals->u.s) ||
			 cl_row_is_large(row.vals->u.s);
	}
	gw_scan_close(sc);
	return !failed;
}

/* Returns the number of rows below the key. */
static uint32_t
rank(const struct scanned *all, struct str key)
{
	return order_rank(
	    &key, all->rows, all->n, sizeof *all->rows, order_str);
}

/* Gives the range its part of the rows, and returns whether it had the same. */
static bool
update_range(struct gw_guess_range *r, const struct scanned *all)
{
	uint32_t first = rank(all, r->keys.start);
	uint32_t n = rank(all, r->keys.end) - first;
	const struct gw_scanned_row *rows = n ? all->rows + first : NULL;
	bool same = n == r->n_rows;

	for (uint32_t i = 0; same && i < n; i++)
		same = str_eq(rows[i].key, r->rows[i].key) &&
		       gw_row_stamp(rows[i].value) ==
			   gw_row_stamp(r->rows[i].value);
	r->known = true;
	r->rows = rows;
	r->n_rows = n;
	return same;
}

/* A statement that changes the rows of a scan next locks them by key. */
static void
share_rows(
    struct gw_guesses *g, const struct cl_table *t, const struct scanned *all)
{
	for (uint32_t i = 0; i < all->n; i++) {
		struct gw_guess_row *r = gw_guess_row(g, t, all->rows[i].key);

		if (!r->known)
			r->value = all->rows[i].value;
		r->known = true;
	}
}

static enum gw_verdict
read_ranges(struct gw_guesses *g, struct gw_stmt *s,
    struct gw_guess_range **ranges, uint32_t n)
{
	bool same = true;

	qsort(ranges, n, sizeof(struct gw_guess_range *), by_index_and_start);
	for (uint32_t k; n; ranges += k, n -= k) {
		struct scanned all = {0};
		struct sql_scan_req what;

		for (k = 1; k < n && ranges[k]->table == ranges[0]->table &&
			    ranges[k]->index == ranges[0]->index;)
			k++;
		what = request_for(g->arena, ranges, k);
		if (!scan(g, s, &what, &all))
			return GW_GUESSES_FAILED;
		for (uint32_t i = 0; i < k; i++)
			same &= update_range(ranges[i], &all);
		share_rows(g, what.table, &all);
	}
	return same ? GW_GUESSED_RIGHT : GW_GUESSED_WRONG;
}

bool
gw_guess_fetch_ranges(
    struct gw_guesses *g, struct gw_guess_range **ranges, uint32_t n)
{
	struct gw_stmt s = stmt_for_fetch(g);

	while (read_ranges(g, &s, ranges, n) == GW_GUESSES_FAILED)
		if (!g->own || !g->own->outdated || !drop_own_snapshot(g, &s))
			return false;
	return true;
}

/* ---- after a pass ---- */

struct selection {
	struct gw_guess_row **rows;
	uint32_t n_rows;
	struct gw_guess_range **ranges;
	uint32_t n_ranges;
};

static struct selection
selection_new(const struct gw_guesses *g)
{
	return (struct selection){
	    .rows = NEW_N(g->arena, struct gw_guess_row *, g->n_used_rows + 1),
	    .ranges =
		NEW_N(g->arena, struct gw_guess_range *, g->n_used_ranges + 1)};
}

/* Whether the pass's answers agree with all that is known by now. */
static bool
agrees_with_known(struct gw_guesses *g)
{
	for (uint32_t i = 0; i < g->n_used_rows; i++) {
		struct gw_guess_row *r = g->used_rows[i];

		if (r->known && !row_holds(g, r, r->value))
			return false;
	}
	for (uint32_t i = 0; i < g->n_used_ranges; i++)
		if (g->used_ranges[i]->guess && g->used_ranges[i]->n_rows)
			return false;
	return true;
}

enum gw_verdict
gw_guesses_fetch(struct gw_guesses *g, bool all)
{
	struct selection x = selection_new(g);

	for (uint32_t i = 0; i < g->n_used_rows; i++)
		if (!g->used_rows[i]->known &&
		    (all || g->used_rows[i]->use.guess))
			x.rows[x.n_rows++] = g->used_rows[i];
	for (uint32_t i = 0; i < g->n_used_ranges; i++)
		if (!g->used_ranges[i]->known)
			x.ranges[x.n_ranges++] = g->used_ranges[i];
	if ((x.n_rows && !gw_guess_fetch_rows(g, x.rows, x.n_rows)) ||
	    (x.n_ranges && !gw_guess_fetch_ranges(g, x.ranges, x.n_ranges)))
		return GW_GUESSES_FAILED;
	return agrees_with_known(g) ? GW_GUESSED_RIGHT : GW_GUESSED_WRONG;
}

/* `free_since_us` is as for gw_points_lock, and stays unset without locks. */
static enum gw_verdict
take_locks(struct gw_guesses *g, uint64_t *free_since_us)
{
	struct selection x = selection_new(g);
	struct gw_stmt s = stmt_for(g, NULL);

	for (uint32_t i = 0; i < g->n_used_rows; i++)
		if (g->used_rows[i]->use.lock)
			x.rows[x.n_rows++] = g->used_rows[i];
	if (!x.n_rows)
		return GW_GUESSED_RIGHT;
	g->locked = points_of(g->arena, x.rows, x.n_rows);
	g->n_locked = x.n_rows;
	g->state.round_trips++;
	if (!gw_points_lock(
		&s, g->arena, g->locked, g->n_locked, NULL, free_since_us))
		return GW_GUESSES_FAILED;
	return rows_hold(g, x.rows, g->locked, g->n_locked) ||
		       mutate("guess_locked_unchecked")
		   ? GW_GUESSED_RIGHT
		   : GW_GUESSED_WRONG;
}

/* KEY SHARE keeps a row from being deleted, but not from being changed. */
static bool
may_change(const struct gw_row_use *use)
{
	return use->newest && use->lock < SQL_ROW_SHARE &&
	       (use->read || !use->lock);
}

static enum gw_verdict
read_again(struct gw_guesses *g, struct gw_stmt *s, const struct selection *x)
{
	enum gw_verdict v = GW_GUESSED_RIGHT;

	if (x->n_rows) {
		struct gw_point *now = points_of(g->arena, x->rows, x->n_rows);

		g->state.round_trips++;
		if (!gw_points_read(s, g->arena, now, x->n_rows, NULL))
			return GW_GUESSES_FAILED;
		if (!rows_hold(g, x->rows, now, x->n_rows))
			return GW_GUESSED_WRONG;
	}
	if (x->n_ranges)
		v = read_ranges(g, s, x->ranges, x->n_ranges);
	return v;
}

/* Selects the answers that no lock protects. */
static struct selection
unprotected(const struct gw_guesses *g)
{
	struct selection x = selection_new(g);

	for (uint32_t i = 0; i < g->n_used_rows; i++)
		if (may_change(&g->used_rows[i]->use))
			x.rows[x.n_rows++] = g->used_rows[i];
	for (uint32_t i = 0; i < g->n_used_ranges; i++)
		if (g->used_ranges[i]->newest)
			x.ranges[x.n_ranges++] = g->used_ranges[i];
	return x;
}

/* Whether the batch's own snapshot has given all these answers. */
static bool
is_from_own_snapshot(struct gw_guesses *g, const struct selection *x)
{
	if (!g->own)
		return false;
	for (uint32_t i = 0; i < x->n_rows; i++)
		if (!x->rows[i]->known)
			return false;
	for (uint32_t i = 0; i < x->n_ranges; i++)
		if (!x->ranges[i]->known)
			return false;
	return agrees_with_known(g);
}

/* Reads them from one new snapshot. The locks are held by then, so all answers
 * were true at that snapshot's time. */
static enum gw_verdict
validate_reads(struct gw_guesses *g, const struct selection *x)
{
	struct gw_stmt s =
	    stmt_for(g, gw_snapshot_new(g->arena, g->outer->worker));
	enum gw_verdict v;

	g->own = NULL;
	s.snapshot->lazy = !x->n_ranges || gw_rounds_are_costly(s.worker);
	v = read_again(g, &s, x);
	gw_snapshot_unref(s.snapshot);
	return v;
}

enum gw_verdict
gw_guesses_confirm(struct gw_guesses *g)
{
	const struct selection x = unprotected(g);
	const bool reads = x.n_rows || x.n_ranges;
	uint64_t free_since_us = UINT64_MAX;
	enum gw_verdict v = take_locks(
	    g, reads && is_from_own_snapshot(g, &x) ? &free_since_us : NULL);

	g->state.contended = v != GW_GUESSED_RIGHT;
	g->state.validates = reads && g->n_locked;
	/* Locks that were free since the own snapshot began could have been
	 * taken then, so all answers were true at that snapshot's time. */
	if (v == GW_GUESSED_RIGHT && reads && free_since_us >= g->own_us &&
	    !mutate("guess_reads_unchecked"))
		v = validate_reads(g, &x);
	/* The newer rows do not belong to the fixed snapshot. */
	return v == GW_GUESSED_WRONG && g->fixed ? GW_GUESSES_FAILED : v;
}

void
gw_guesses_keep(struct gw_guesses *g)
{
	struct gw_rowlocks *l = g->outer->locks;

	for (uint32_t i = 0; i < g->n_locked; i++) {
		const struct gw_point *p = &g->locked[i];

		gw_rowlocks_imply(l, p->table->id, gw_point_strength(p));
		gw_rowlocks_have(
		    l, p->table, p->key, p->lock, p->value, p->token);
	}
}
