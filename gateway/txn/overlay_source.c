#include "gateway/txn/overlay_source.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "cluster/skip.h"
#include "expr/inverted/terms.h"
#include "expr/pushdown/program.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/change_row.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/early_rows.h"
#include "gateway/kv/exchange.h"
#include "gateway/kv/key_share.h"
#include "gateway/kv/retained.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/source_network.h"
#include "gateway/kv/xmin.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/uses.h"
#include "gateway/txn/ahead.h"
#include "gateway/txn/capture_rows.h"
#include "gateway/txn/conflict.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/fence.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/later_index.h"
#include "gateway/txn/lock_mark.h"
#include "gateway/txn/overlay_index.h"
#include "gateway/txn/overlay_int.h"
#include "gateway/txn/own_candidates.h"
#include "gateway/txn/own_rows.h"
#include "gateway/txn/series_view.h"
#include "gateway/txn/stream.h"
#include "gateway/txn/superseded.h"
#include "gateway/txn/truncated.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/bind/compatibility.h"
#include "sql/plan/plan_tid.h"

/* A scan with a limit up to GUESS_LIMIT_MAX first assumes that the transaction
 * hides at most GUESS_HIDDEN of the cluster's rows. */
#define GUESS_LIMIT_MAX 4096u
#define GUESS_HIDDEN    16u
/* Nodes run programs over a table with at most so many uncommitted writes. */
#define PROGRAM_WRITES_MAX 8192u
/* Naming so many of them in a program costs as much as one row that it saves.
 */
#define KEYS_PER_ROW 8.0
/* A scan tests so many of them rather than follow its hints. */
#define TESTED_MAX 32u

struct gw_overlay_source *
gw_overlay_source_of(struct sql_source *s)
{
	return CONTAINER(gw_source_of(s), struct gw_overlay_source, src);
}

/* ---- the partition ---- */

struct err *
gw_overlay_pinned(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct gw_pinned **out)
{
	struct gw_pinned *p = os->pinned;
	struct err *e;

	*out = NULL;
	/* Values of unique indexes go with rows, but may lie elsewhere. */
	if (!os->rules.pins || t->index)
		return NULL;
	while (p && p->t != t)
		p = p->next;
	if (!p) {
		e = gw_pins_table(
		    os->rules.pins, os->src.arena, os->env, t, &p);
		if (e)
			return err_copy(a, e);
		p->next = os->pinned;
		os->pinned = p;
	}
	*out = p;
	return NULL;
}

static struct err *
overlay_reach(
    struct sql_source *s, struct arena *a, const struct sql_bounds *what)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	const struct gw_pinned *p;

	if (what->n_ranges)
		TRY(gw_table_await_early(os->src.stmt, a, what->table));
	TRY(gw_overlay_pinned(os, a, what->table, &p));
	if (p)
		TRY(gw_pins_reach(os->rules.pins, a, p, what));
	return os->below->ops->reach ? os->below->ops->reach(os->below, a, what)
				     : NULL;
}

/* Admits a read. *out is the partition that it has to stay in, or NULL. */
static struct err *
confined(struct gw_overlay_source *os, struct arena *a,
    const struct sql_read *what, const struct gw_pinned **out)
{
	*out = NULL;
	TRY(gw_uses_reach_read(os->src.stmt, a, what->table));
	if (os->rules.applied == GW_AT_COMMIT && what->in_snapshot)
		TRY(gw_truncated_check(
		    os->src.stmt, a, os->overlay, what->table));
	return what->anywhere ? NULL
			      : gw_overlay_pinned(os, a, what->table, out);
}

/* ---- rows ---- */

/* The row that a change leaves behind, if any and if it passes the filter. */
static struct err *
change_row(struct gw_overlay_source *os, struct arena *a,
    const struct sql_read *what, const struct gw_row_change *c,
    struct sql_row *row, bool *found)
{
	struct gw_row_in in = {
	    what, c->key, c->value, .filter = what->filter, .own = true};

	/* An unpacked sample may live no longer than its scan. */
	if (gw_series_has_chunks(os, what->table)) {
		in.key = arena_str(a, in.key);
		in.value = arena_str(a, in.value);
	}
	in.value = gw_xmin_for_read(os->src.stmt, a, what, in.value);
	TRY(gw_source_row(&os->src, a, &in, row, found));
	row->stamp = c->seq;
	return NULL;
}

/* Whether the change claims a primary key or a unique value, which another row
 * may still have in the block's snapshot. Only one of the two could be
 * returned. */
static bool
may_hide_entry(const struct gw_overlay_source *os, const struct sql_read *what,
    enum sql_row_lock lock, const struct gw_row_change *c)
{
	const struct gw_snapshot *snap = os->src.stmt->snapshot;
	const struct cl_table *t = what->table;

	return snap && snap->lasting && what->in_snapshot &&
	       (t->index ? t->index->unique && !lock
			 : cl_table_has_key(t) && !t->series.window_us) &&
	       (c->cond == GW_IF_ABSENT || c->cond == GW_IF_STILL_ABSENT);
}

/* ---- by key ---- */

struct getting {
	struct gw_overlay_source *os;
	struct arena *arena;
	const struct sql_get_req *what;
	struct str *keys; /* what the overlay does not have */
	size_t *at;
	size_t n;
	struct str *claimed; /* for which may_hide_entry holds */
	size_t n_claimed;
	size_t *weak; /* positions of written rows that need a stronger lock */
	size_t n_weak;
	struct sql_row *rows;
	bool *found;
};

static bool
relies(const struct getting *g)
{
	enum gw_applied applied = g->os->rules.applied;

	/* Outside a block, only the rows of a locking clause count. */
	return g->what->lock.relies && g->os->rules.validate &&
	       (applied == GW_AT_COMMIT ||
		   (applied == GW_AT_ITS_END && g->what->untouched &&
		       g->what->lock.strength >= SQL_ROW_SHARE &&
		       !mutate("statement_locks_trusted")));
}

static void
assume_found(const struct getting *g, struct sql_row *rows, bool *found)
{
	ASSERT(!g->what->n_columns);
	for (size_t i = 0; i < g->n; i++) {
		rows[i].key = g->keys[i];
		found[i] = true;
	}
}

/* Above READ COMMITTED, FOR UPDATE fails if the row changes while it waits for
 * the lock. So the read set gets the row as it was before. */
static struct err *
read_before_lock(const struct getting *g, struct sql_row *rows, bool *found)
{
	struct sql_source *below = g->os->below;
	struct sql_get_req unlocked = {.table = g->what->table};

	if (!g->os->rules.reads || g->os->src.stmt->snapshot ||
	    !g->what->lock.relies || g->what->lock.wait != SQL_ROW_THERE)
		return NULL;
	return below->ops->get(
	    below, g->arena, &unlocked, g->keys, g->n, rows, found);
}

/* Only writers read the entries of a deferrable index, also at COMMIT, which
 * cannot be planned again. They do not need those of an abandoned copy. */
static struct err *
get_unless_abandoned(const struct getting *g, struct sql_row *rows, bool *found)
{
	struct sql_source *below = g->os->below;
	struct gw_stmt *s = g->os->src.stmt;
	const struct cl_table *t = g->what->table;
	const struct sql_get_req what =
	    gw_conflict_request(g->os, g->arena, g->what);
	struct err *e =
	    below->ops->get(below, g->arena, &what, g->keys, g->n, rows, found);

	if (!e || !s->stale || !t->index || !t->index->deferrable ||
	    !gw_entries_refused(s, s->catalog, t))
		return e;
	s->stale = false;
	memset(found, 0, g->n * sizeof *found);
	return NULL;
}

/* DDL of its own transaction, even if rolled back, gives the table of an open
 * cursor a new version. The cursor cannot be planned again, and a row lock
 * means the same under any version. */
static const struct cl_table *
locked_table(const struct getting *g)
{
	const struct gw_stmt *s = g->os->src.stmt;
	const struct cl_table *t = g->what->table, *newest;

	if (!s->view || !s->view->txn ||
	    (s->snapshot && s->snapshot->renewable))
		return t;
	newest = cl_catalog_table(gw_catalog_now(s->worker->catalog), t->id);
	return newest ? newest : t;
}

static struct err *
get_below(const struct getting *g)
{
	struct sql_row *rows = NEW_N(g->arena, struct sql_row, g->n + 1);
	bool *found = NEW_N(g->arena, bool, g->n + 1);
	bool only_key =
	    relies(g) && gw_key_share_applies(g->os->src.stmt, g->what);

	if (!g->n)
		return NULL;
	if (g->os->rules.applied == GW_BATCH_BY_BATCH)
		TRY(gw_fence_before_batch(g->os->src.stmt, g->arena, g->what));
	TRY(read_before_lock(g, rows, found));
	if (g->os->assumes && g->what->lock.stays)
		assume_found(g, rows, found);
	else
		TRY(get_unless_abandoned(g, rows, found));
	if (g->what->lock.stays)
		TRY(gw_conflict_parents(
		    g->os, g->arena, g->what, g->keys, g->n, rows, found));
	for (size_t i = 0; i < g->n; i++) {
		if (found[i] && !g->what->lock.stays && !g->what->in_snapshot)
			TRY(gw_conflict_unseen(
			    g->os, g->arena, g->what->table, rows[i].stamp));
		g->rows[g->at[i]] = rows[i];
		g->found[g->at[i]] = found[i];
		if (found[i] && relies(g) && !only_key)
			TRY(gw_overlay_rely(g->os, g->arena, locked_table(g),
			    &rows[i], g->what->lock.strength));
		if (found[i] && (g->what->lock.stays || only_key))
			TRY(gw_overlay_stays(g->os, g->arena, g->what->table,
			    &rows[i], g->what->lock.stays));
	}
	return NULL;
}

static struct err *
check_claimed(const struct getting *g)
{
	struct sql_source *cluster = g->os->cluster;
	struct sql_get_req what = {
	    .table = g->what->table, .in_snapshot = true};
	struct sql_row *rows = NEW_N(g->arena, struct sql_row, g->n_claimed);
	bool *found = NEW_N(g->arena, bool, g->n_claimed);

	TRY(cluster->ops->get(
	    cluster, g->arena, &what, g->claimed, g->n_claimed, rows, found));
	for (size_t i = 0; i < g->n_claimed; i++)
		if (found[i])
			return gw_reads_changed(g->arena);
	return NULL;
}

/* An update of no key has let key sharers pass, which FOR UPDATE must not. A
 * row that the transaction has inserted has none. */
static bool
is_weakly_locked(const struct getting *g, const struct gw_row_change *c)
{
	const struct gw_rowlocks *locks = g->os->src.stmt->locks;

	return locks && g->what->lock.relies && c->cond == GW_IF_STAMP &&
	       g->what->lock.strength == SQL_ROW_UPDATE &&
	       gw_rowlocks_granted(locks, g->what->table->id, c->key) ==
		   SQL_ROW_NO_KEY_UPDATE &&
	       !sql_written_for(g->arena, g->os->env, SQL_RELEASE_11);
}

static struct err *
strengthen_locks(const struct getting *g, const struct str *asked)
{
	struct sql_source *cluster = g->os->cluster;
	const struct sql_get_req what = {
	    .table = locked_table(g), .lock = g->what->lock};
	struct str *keys = NEW_N(g->arena, struct str, g->n_weak);
	struct sql_row *rows = NEW_N(g->arena, struct sql_row, g->n_weak);
	bool *locked = NEW_N(g->arena, bool, g->n_weak);

	for (size_t i = 0; i < g->n_weak; i++)
		keys[i] = asked[g->weak[i]];
	TRY(cluster->ops->get(
	    cluster, g->arena, &what, keys, g->n_weak, rows, locked));
	for (size_t i = 0; what.lock.wait == SQL_ROW_SKIP && i < g->n_weak; i++)
		g->found[g->weak[i]] = locked[i];
	return NULL;
}

/* `now` is the key's change. */
static bool
is_touched(const struct gw_overlay_source *os, uint32_t table, struct str key,
    const struct gw_row_change *now)
{
	const struct gw_row_change *then =
	    gw_overlay_find(os->view, table, key);

	return (now ? now->seq : 0) != (then ? then->seq : 0);
}

/* Looks the key up in the view, or among the samples of its chunks. */
static struct err *
find_change(const struct getting *g, struct gw_overlay_view view,
    struct str key, const struct gw_row_change **out)
{
	const struct cl_table *t = g->what->table;

	if (gw_series_has_chunks(g->os, t))
		TRY(gw_series_view(g->os, g->arena, t,
		    (struct cl_key_range){key, cl_key_after(g->arena, key)},
		    &view));
	*out = gw_overlay_find(view, t->id, key);
	return NULL;
}

/* Finds the row that came with the lock of FOR UPDATE, for a query. If that
 * lock was lost and the row has changed, COMMIT fails. */
static bool
find_locked(const struct getting *g, struct str key, struct str *value)
{
	const struct gw_stmt *s = g->os->src.stmt;
	const struct sql_get_req *what = g->what;
	const struct gw_row_change *c;
	struct cl_row_head head;

	if (!s->locks || what->lock.strength || !what->in_snapshot ||
	    !s->snapshot || s->snapshot->lasting || s->snapshot->past ||
	    g->os->rules.reads)
		return false;
	c = gw_overlay_any(g->os->overlay, what->table->id, key);
	return c && c->idle && c->locked && c->cond == GW_IF_STAMP &&
	       gw_rowlocks_value(s->locks, what->table, key, value) >=
		   SQL_ROW_NO_KEY_UPDATE &&
	       cl_row_head(*value, &head) && head.stamp == c->stamp &&
	       (!s->snapshot->kept.stamp ||
		   head.stamp <= s->snapshot->kept.stamp);
}

static struct err *
overlay_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct gw_overlay_view view =
	    what->fresh ? gw_overlay_now(os->overlay) : os->view;
	struct getting g = {.os = os,
	    .arena = a,
	    .what = what,
	    .keys = NEW_N(a, struct str, n + 1),
	    .at = NEW_N(a, size_t, n + 1),
	    .rows = rows,
	    .found = found};
	bool may_have = view.root || gw_series_has_chunks(os, what->table);
	const struct gw_pinned *p;

	if (what->conflicts && os->src.stmt->ops->guesses)
		return gw_guesses_reject(os->src.stmt->ops->guesses, a);
	if (what->conflicts)
		return gw_exclusion_get(
		    os, a, what->table, keys, n, rows, found);
	TRY(confined(os, a, &what->read, &p));
	for (size_t i = 0; i < n; i++) {
		const struct gw_row_change *c = NULL;
		struct str locked;

		if (may_have)
			TRY(find_change(&g, view, keys[i], &c));
		found[i] = false;
		/* Who is to be written has to be within. */
		if (p && what->fresh)
			TRY(gw_pins_row(os->rules.pins, a, p, keys[i]));
		if (p && !str_has_prefix(keys[i], p->prefix))
			continue;
		if (what->untouched &&
		    is_touched(os, what->table->id, keys[i], c))
			continue;
		if (c &&
		    may_hide_entry(os, &what->read, what->lock.strength, c)) {
			if (!g.claimed)
				g.claimed = NEW_N(a, struct str, n);
			g.claimed[g.n_claimed++] = keys[i];
		}
		if (c) {
			TRY(change_row(
			    os, a, &what->read, c, &rows[i], &found[i]));
			if (!found[i] || !is_weakly_locked(&g, c))
				continue;
			g.weak = g.weak ? g.weak : NEW_N(a, size_t, n);
			g.weak[g.n_weak++] = i;
			continue;
		}
		if (may_have && find_locked(&g, keys[i], &locked)) {
			TRY(gw_source_row(&os->src, a,
			    &(struct gw_row_in){&what->read, keys[i],
				arena_str(a, locked), .filter = what->filter},
			    &rows[i], &found[i]));
			continue;
		}
		g.keys[g.n] = keys[i];
		g.at[g.n++] = i;
	}
	if (g.n_claimed)
		TRY(check_claimed(&g));
	if (g.n_weak)
		TRY(strengthen_locks(&g, keys));
	return get_below(&g);
}

/* ---- scans ---- */

/* Rows of the cluster that the overlay has not touched, merged with those that
 * it has. */
struct sql_scan {
	struct gw_overlay_source *os;
	struct arena *arena;
	const struct sql_scan_req *what;
	struct gw_overlay_view view;
	struct sql_scan_req req; /* what the cluster is asked for */
	struct sql_scan *below;  /* NULL: it is not asked */
	bool through;            /* the overlay has nothing here */
	bool below_done;
	const struct expr *recheck; /* see superseded.h; may be NULL */
	struct arena *held_arena;   /* of the row that waits for its turn */
	struct sql_row held;
	bool has_held;
	/* The overlay's next row, and its position in the scan's order. */
	const struct gw_row_change *next;
	struct str next_order;
	struct gw_own_index *own;  /* of a scan by an index */
	struct gw_own_keys listed; /* of a scan that follows its hints */
	/* If the cluster's limit is a guess: the keys that it has returned, the
	 * position of the last one, and the limit that is surely enough. */
	struct map *seen;
	struct str seen_order;
	uint64_t n_seen, safe_limit;
	bool reopened;
	struct str prefix; /* of the pinned partition, where the range may be
			    * more */
	uint64_t emitted;
};

static struct err *
next_own(struct sql_scan *sc, struct arena *a)
{
	if (!sc->what->index) {
		sc->next =
		    gw_own_row_after(sc->view, sc->what, &sc->listed, sc->next);
		sc->next_order = sc->next ? sc->next->key : STR_NONE;
		return NULL;
	}
	sc->next = NULL;
	return sc->own
		   ? gw_own_index_next(sc->own, a, &sc->next, &sc->next_order)
		   : NULL;
}

/* Each key that the overlay has may hide a row that the cluster gives. */
static void
limit_below(struct sql_scan *sc, size_t hidden)
{
	uint64_t limit = sc->what->limit;

	sc->req.skip = cl_skip_widen(sc->what->skip, hidden);
	if (!limit || __builtin_add_overflow(limit, hidden, &sc->safe_limit))
		sc->safe_limit = 0;
	sc->req.limit = sc->safe_limit;
	if (!limit || limit > GUESS_LIMIT_MAX || hidden <= GUESS_HIDDEN)
		return;
	sc->req.limit = limit + GUESS_HIDDEN;
	sc->seen = map_new(sc->arena);
}

/* Returns the scan's program, changed so that it leaves the rows that the
 * transaction has written for `untouched` to drop; or NULL. A search omits rows
 * that lose against others, among which these may be. */
static const struct ex_program *
program_around_writes(const struct sql_scan *sc, size_t written)
{
	const struct sql_scan_req *what = sc->what;
	const struct gw_row_change *c = NULL;
	struct ex_program *p;
	size_t bytes = 0;
	uint32_t cap = 0;

	if (!what->program ||
	    (what->terms && what->terms->op != EX_TERM_NEAREST) ||
	    (what->rows > 0 && written > TESTED_MAX &&
		(double)written > KEYS_PER_ROW * what->rows))
		return NULL;
	p = arena_dup(sc->arena, what->program, sizeof *p);
	while ((c = what->index ? gw_overlay_from(sc->view, what->table->id,
				      c ? c->key : STR_NONE, c != NULL)
				: gw_own_write_after(sc->view, what, c))) {
		bytes += c->key.len + 2;
		if (bytes > EX_PROGRAM_PLAIN_BYTES)
			return NULL;
		p->plain = arena_more(
		    sc->arena, p->plain, p->n_plain, &cap, sizeof *p->plain);
		p->plain[p->n_plain++] = c->key;
	}
	return p;
}

static struct err *
scan_begin(struct sql_scan *sc, struct arena *a)
{
	struct gw_overlay_source *os = sc->os;
	const struct sql_scan_req *what = sc->what;
	size_t mine =
	    gw_overlay_count(sc->view, what->table->id, what->start, what->end);

	sc->through = mine == 0;
	sc->req = *what;
	if (!sc->through) {
		limit_below(sc, mine);
		sc->req.count_only = false;
		sc->req.program = program_around_writes(sc, mine);
		if (mine > TESTED_MAX && !what->reverse)
			TRY(gw_own_candidates(
			    os, sc->arena, sc->view, what, mine, &sc->listed));
		TRY(gw_superseded_shield(
		    os, sc->arena, sc->view, &sc->req, &sc->recheck));
		TRY(next_own(sc, a));
		sc->held_arena = arena_new(sc->arena, "row");
	}
	return os->below->ops->scan_open(os->below, a, &sc->req, &sc->below);
}

/* By a secondary index: its keys do not say whose partition a row is of. */
static struct err *
index_begin(struct sql_scan *sc, struct arena *a, const struct gw_pinned *p)
{
	struct gw_overlay_source *os = sc->os;
	size_t touched =
	    gw_overlay_count(sc->view, sc->what->table->id, STR_NONE, STR_NONE);

	if (gw_overlay_row_from(sc->view, sc->what->table->id, STR_NONE, false))
		TRY(gw_own_index_open(os->src.stmt, sc->arena, os->overlay,
		    sc->view, sc->what, &sc->own));
	TRY(next_own(sc, a));
	sc->req = *sc->what;
	sc->through = !p && !touched;
	if (!sc->through) {
		sc->prefix = p ? p->prefix : STR_NONE;
		sc->req.limit = sc->req.skip = 0;
		sc->req.program = program_around_writes(sc, touched);
		TRY(gw_superseded_shield(
		    os, sc->arena, sc->view, &sc->req, &sc->recheck));
		if (!p)
			limit_below(sc, touched);
		sc->held_arena = arena_new(sc->arena, "row");
	}
	return os->below->ops->scan_open(os->below, a, &sc->req, &sc->below);
}

static void
overlay_scan_close(struct sql_scan *sc)
{
	if (sc->below)
		sc->os->below->ops->scan_close(sc->below);
	arena_free(sc->arena);
}

/* Of several ranges by primary key, those in the pinned partition: the others
 * are for equal values of another type (pin.h). False: there is none. */
static bool
pin_ranges(struct sql_scan *sc, const struct gw_pinned *p)
{
	struct sql_scan_req *what =
	    arena_dup(sc->arena, sc->what, sizeof *what);
	struct cl_key_range *among =
	    NEW_N(sc->arena, struct cl_key_range, what->n_among + 1);
	uint32_t n = 0;

	if (!what->n_among)
		return str_has_prefix(what->start, p->prefix);
	for (uint32_t i = 0; i < what->n_among; i++)
		if (str_has_prefix(what->among[i].start, p->prefix))
			among[n++] = what->among[i];
	if (!n)
		return false;
	what->start = among[0].start;
	what->end = among[n - 1].end;
	what->among = among;
	what->n_among = n;
	sc->what = what;
	return true;
}

static struct err *
overlay_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct arena *own = arena_new(a, "overlay scan");
	struct sql_scan *sc = NEW(own, struct sql_scan);
	const struct gw_pinned *p;
	struct err *e;

	*out = NULL;
	gw_stream_stop_for(os->overlay, what->read.table->id);
	sc->os = os;
	sc->arena = own;
	sc->what = what;
	sc->view = what->fresh ? gw_overlay_now(os->overlay) : os->view;
	e = confined(os, a, &what->read, &p);
	if (!e && gw_series_has_chunks(os, what->table))
		e = gw_series_view(os, own, what->table,
		    (struct cl_key_range){what->start, what->end}, &sc->view);
	if (!e && what->index)
		e = index_begin(sc, a, p);
	else if (!e && p && !pin_ranges(sc, p))
		sc->through = sc->below_done = true;
	else if (!e)
		e = scan_begin(sc, a);
	if (e) {
		e = err_copy(a, e);
		overlay_scan_close(sc);
		return e;
	}
	*out = sc;
	return NULL;
}

static struct err *
below_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	const struct sql_source_ops *ops = sc->os->below->ops;

	*more = false;
	if (sc->below_done)
		return NULL;
	TRY(ops->scan_next(sc->below, a, row, more));
	sc->below_done = !*more;
	return NULL;
}

/* The guessed limit has run out: starts again with the safe one. */
static struct err *
reopen(struct sql_scan *sc)
{
	struct sql_source *below = sc->os->below;

	below->ops->scan_close(sc->below);
	sc->below = NULL;
	sc->req.limit = sc->safe_limit;
	sc->reopened = true;
	TRY(below->ops->scan_open(below, sc->arena, &sc->req, &sc->below));
	sc->below_done = false;
	return NULL;
}

/* Whether the scan has passed the row before it was reopened. */
static bool
is_passed(const struct sql_scan *sc, const struct sql_row *row)
{
	int order = sc->what->ordered ? str_cmp(row->order, sc->seen_order) : 0;

	return (sc->what->reverse ? order > 0 : order < 0) ||
	       map_get(sc->seen, row->key);
}

/* As below_next, past a guessed limit. */
static struct err *
below_all(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	if (!sc->seen)
		return below_next(sc, a, row, more);
	if (!sc->reopened) {
		TRY(below_next(sc, a, row, more));
		if (*more) {
			map_put(sc->seen, row->key, sc);
			sc->seen_order = arena_str(sc->arena, row->order);
			sc->n_seen++;
		}
		if (*more || sc->n_seen < sc->req.limit)
			return NULL;
		TRY(reopen(sc));
	}
	do
		TRY(below_next(sc, a, row, more));
	while (*more && is_passed(sc, row));
	return NULL;
}

/* The cluster's next row that is to be seen. */
static struct err *
untouched(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	for (;;) {
		const struct gw_row_change *c;

		TRY(below_all(sc, a, row, more));
		if (!*more || row->computed)
			return NULL;
		c = gw_overlay_find(sc->view, sc->what->table->id, row->key);
		if (c &&
		    may_hide_entry(sc->os, &sc->what->read, SQL_ROW_FREE, c))
			return gw_reads_changed(a);
		if (!c && str_has_prefix(row->key, sc->prefix))
			break;
	}
	return sc->recheck ? gw_superseded_recheck(sc->os->src.stmt, a,
				 sc->recheck, row->vals, sc->what->n_columns)
			   : NULL;
}

static struct err *
own_next(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	*more = false;
	while (sc->next && !*more) {
		TRY(change_row(
		    sc->os, a, &sc->what->read, sc->next, row, more));
		TRY(next_own(sc, a));
	}
	return NULL;
}

/* In any order: the cluster's first. */
static struct err *
append_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	TRY(untouched(sc, a, row, more));
	return *more ? NULL : own_next(sc, a, row, more);
}

static struct val *
copy_values(struct arena *a, const struct val *vals, uint32_t n)
{
	struct val *out = NEW_N(a, struct val, n + 1);

	for (uint32_t i = 0; i < n; i++)
		out[i] = val_copy(a, vals[i]);
	return out;
}

static void
give_held(struct sql_scan *sc, struct arena *a, struct sql_row *row)
{
	uint32_t n = sc->what->n_columns;

	row->key = arena_str(a, sc->held.key);
	row->order = arena_str(a, sc->held.order);
	row->stamp = sc->held.stamp;
	row->computed = false;
	row->vals = row->stored = copy_values(a, sc->held.vals, n);
	if (sc->held.stored != sc->held.vals)
		row->stored = copy_values(a, sc->held.stored, n);
	sc->has_held = false;
}

/* By key. A change that the filter then rejects only costs its turn. */
static struct err *
merge_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	for (;;) {
		const struct gw_row_change *c = sc->next;
		int r;

		if (!sc->has_held) {
			arena_reset(sc->held_arena);
			TRY(untouched(
			    sc, sc->held_arena, &sc->held, &sc->has_held));
		}
		*more = sc->has_held;
		if (!c && !sc->has_held)
			return NULL;
		r = !c              ? -1
		    : !sc->has_held ? 1
				    : str_cmp(sc->held.order, sc->next_order);
		if (c && sc->has_held && sc->what->reverse)
			r = -r;
		if (r < 0) {
			give_held(sc, a, row);
			return NULL;
		}
		TRY(change_row(sc->os, a, &sc->what->read, c, row, more));
		row->order = arena_str(a, sc->next_order);
		TRY(next_own(sc, a));
		if (*more)
			return NULL;
	}
}

static struct err *
overlay_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	uint64_t limit = sc->what->limit;
	struct err *e;

	if (sc->through)
		return below_next(sc, a, row, more);
	*more = false;
	if (limit && sc->emitted >= limit)
		return NULL;
	if (sc->what->ordered && (sc->next || sc->has_held))
		e = merge_next(sc, a, row, more);
	else
		e = append_next(sc, a, row, more);
	if (e)
		return err_copy(a, e);
	sc->emitted += *more;
	return NULL;
}

/* ---- counting ---- */

static struct err *
count_rows(struct sql_scan *sc, struct arena *a, uint64_t *count)
{
	struct arena *row_arena = arena_new(a, "row");
	struct err *e = NULL;

	for (;;) {
		struct sql_row row;
		bool more;

		arena_reset(row_arena);
		TRY_TO(out, e, overlay_scan_next(sc, row_arena, &row, &more));
		if (!more)
			break;
		++*count;
		TRY_TO(out, e, gw_stmt_breathe(sc->os->src.stmt, a));
	}
out:
	if (e)
		e = err_copy(a, e);
	arena_free(row_arena);
	return e;
}

/* Nodes may count when there is nothing to leave out, or to add. */
static bool
nodes_count(const struct gw_overlay_source *os, const struct sql_scan_req *what,
    const struct gw_pinned *p)
{
	uint32_t t = what->table->id;

	if (what->index || gw_series_has_chunks(os, what->table))
		return !p && !gw_overlay_count(os->view, t, STR_NONE, STR_NONE);
	return !gw_overlay_count(os->view, t, what->start, what->end) &&
	       (!p ||
		   (!what->n_among && str_has_prefix(what->start, p->prefix)));
}

/* Otherwise rows come here, and are counted here. */
static struct err *
overlay_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct sql_scan_req req = *what;
	const struct gw_pinned *p;
	struct sql_scan *sc;
	struct err *e;

	*count = 0;
	gw_stream_stop_for(os->overlay, what->read.table->id);
	TRY(confined(os, a, &what->read, &p));
	if (nodes_count(os, what, p))
		return os->below->ops->scan_count(os->below, a, what, count);
	req.count_only = req.ordered = req.reverse = false;
	TRY(overlay_scan_open(s, a, &req, &sc));
	e = count_rows(sc, a, count);
	overlay_scan_close(sc);
	return e;
}

/* ---- the rest ---- */

/* A commit that fails cannot be repeated in place after earlier writes. */
static bool
may_assume(const struct gw_overlay_source *os, const struct sql_ahead *next)
{
	for (uint32_t i = 0; i < next->n_parents; i++)
		if (CL_KEY_PREFIX + next->parents[i].key.len > CL_KEY_MAX)
			return false;
	return next->retries && os->rules.applied == GW_AT_ITS_END &&
	       !os->src.base.bit_by_bit && !os->wrote && !os->has_assumed &&
	       !os->src.stmt->locks;
}

static void
overlay_ahead(
    struct sql_source *s, struct arena *a, const struct sql_ahead *next)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);

	if (os->src.stmt->worker->conf->no_shortcuts)
		return;
	for (uint32_t i = 0; i < next->n_reads; i++)
		if (gw_overlay_any(os->overlay, next->reads[i].table->id,
			next->reads[i].key))
			return;
	if (next->lookup && gw_overlay_get(os->overlay, next->writes->table->id,
				next->writes->key))
		return;
	if (!os->src.stmt->ops->guesses && !os->rules.pins)
		gw_early_rows_announce(os->cluster, a, next);
	os->assumes = may_assume(os, next);
	os->has_assumed |= os->assumes;
	if (os->rules.applied == GW_AT_COMMIT && !os->src.stmt->ops->guesses)
		gw_ahead_lock(os->src.stmt, a, os->overlay, next);
}

/* Only a statement that commits by itself, and claims no keys before that, can
 * leave the draw of assumed sequence values to its commit. That needs the
 * operator's consent, because a lost answer then leaves the values unknown. */
static struct err *
confirm_for_writes(const struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n)
{
	const struct gw_stmt *s = os->src.stmt;
	bool later = s->ops->assumed && s->worker->conf->fast.attached_draw &&
		     os->rules.applied == GW_AT_ITS_END &&
		     !os->src.base.bit_by_bit && !s->locks;

	for (size_t i = 0; later && i < n; i++)
		later = !gw_adds_exclusion(&w[i]);
	return later ? NULL : gw_confirm_assumed(s->ops, a);
}

static struct err *
overlay_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	TRY(confirm_for_writes(gw_overlay_source_of(s), a, w, n));
	return gw_overlay_write(s, a, w, n);
}

static struct err *
overlay_finish(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	gw_overlay_source_of(s)->assumes = false;
	TRY(confirm_for_writes(gw_overlay_source_of(s), a, w, n));
	return gw_overlay_finish(s, a, w, n);
}

static void
overlay_hidden_key(struct sql_source *s, const struct cl_table *t,
    uint64_t *block, uint32_t *counter)
{
	struct sql_source *below = gw_overlay_source_of(s)->below;

	below->ops->hidden_key(below, t, block, counter);
}

static struct err *
overlay_check(struct sql_source *s, struct arena *a)
{
	struct sql_source *below = gw_overlay_source_of(s)->below;
	struct gw_guesses *g = gw_source_of(s)->stmt->ops->guesses;

	if (g)
		TRY(gw_guesses_check(g, a));
	return below->ops->check(below, a);
}

/* The next two ask the nodes about changes, which guesses do not cover. */
static struct err *
overlay_trace(
    struct sql_source *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct gw_guesses *g = gw_source_of(s)->stmt->ops->guesses;

	return g ? gw_guesses_reject(g, a) : gw_conflict_trace(s, a, rows, n);
}

static struct err *
overlay_changes(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *changes)
{
	struct gw_guesses *g = gw_source_of(s)->stmt->ops->guesses;

	return g ? gw_guesses_reject(g, a)
		 : gw_scan_changes(s, a, what, changes);
}

/* Whether every row that a scan of t matches has to reach the gateway. */
static bool
needs_all_rows(const struct gw_overlay_source *os, const struct cl_table *t)
{
	return os->src.stmt->ops->guesses ||
	       (os->rules.reads && !gw_reads_may_omit(os->src.stmt, t));
}

/* Nodes know nothing of a pinned partition. */
static bool
overlay_runs_programs(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_overlay_source *os = gw_overlay_source_of(s);
	size_t written = gw_overlay_count(os->view, t->id, STR_NONE, STR_NONE);

	if (written &&
	    (written > PROGRAM_WRITES_MAX || t->series.window_us ||
		!gw_has_level(os->src.stmt, CL_FEATURE_SCAN_OPTIONS)))
		return false;
	return !os->rules.pins && !needs_all_rows(os, t) &&
	       gw_source_runs_programs(s, t);
}

/* A read set would miss the rows that a program joins to. */
static bool
overlay_has_written(struct sql_source *s, const struct cl_table *t)
{
	return gw_overlay_source_of(s)->rules.reads ||
	       gw_overlay_count(gw_overlay_source_of(s)->view, t->id, STR_NONE,
		   STR_NONE) > 0;
}

/* Each uncommitted write counts as a new row. */
static uint64_t
overlay_table_rows(struct sql_source *s, const struct cl_table *t)
{
	return gw_source_table_rows(s, t) +
	       gw_overlay_count(
		   gw_overlay_source_of(s)->view, t->id, STR_NONE, STR_NONE);
}

static void
overlay_network(
    struct sql_source *s, const struct cl_table *t, struct sql_network *out)
{
	gw_source_network(s, t, out);
	if (needs_all_rows(gw_overlay_source_of(s), t))
		out->takes_candidates = out->takes_hints = false;
}

/* The leader commits the change at once, so it must be all that the transaction
 * does. */
static bool
changes_rows(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_overlay_source *os = gw_overlay_source_of(s);

	return os->rules.applied != GW_AT_COMMIT && !os->wrote && !os->relied &&
	       !gw_captures(os, t) && gw_commit_at_leader(os->src.stmt, t);
}

static struct err *
change_at_leader(
    struct sql_source *s, struct arena *a, struct sql_row_change *c)
{
	return gw_change_row(gw_source_of(s)->stmt, a, c);
}

static const struct sql_source_ops overlay_ops = {
    .get = overlay_get,
    .trace = overlay_trace,
    .scan_open = overlay_scan_open,
    .scan_next = overlay_scan_next,
    .scan_close = overlay_scan_close,
    .scan_count = overlay_scan_count,
    .changes = overlay_changes,
    .write = overlay_write,
    .finish = overlay_finish,
    .ahead = overlay_ahead,
    .hidden_key = overlay_hidden_key,
    .reach = overlay_reach,
    .statistics = gw_overlay_statistics,
    .check = overlay_check,
    .network = overlay_network,
    .scan_sample = gw_scan_sample,
    .term_statistics = gw_source_statistics,
    .runs_programs = overlay_runs_programs,
    .has_written = overlay_has_written,
    .follow = gw_source_follow,
    .lock_mark = gw_overlay_lock_mark,
    .unlock_since = gw_overlay_unlock_since,
    .lock_writes = gw_overlay_lock_writes,
    .exchange = gw_exchange_open,
    .table_rows = overlay_table_rows,
    .changes_rows = changes_rows,
    .change_row = change_at_leader,
};

static void
unref_ev(void *arg)
{
	gw_overlay_unref(arg);
}

struct sql_source *
gw_overlay_source_new(struct arena *a, struct gw_stmt *s, struct gw_overlay *o,
    const struct gw_overlay_rules *rules, const struct sql_env *env)
{
	struct gw_overlay_source *os = NEW(a, struct gw_overlay_source);
	struct gw_large_seen *seen = NEW(a, struct gw_large_seen);

	if (rules->applied == GW_BATCH_BY_BATCH)
		os->cluster = gw_source_new(a, s);
	else if (rules->applied == GW_AT_COMMIT && s->ops->guesses)
		os->cluster = gw_guess_source(a, s);
	else
		os->cluster = gw_ahead_source(a, s);
	os->below = os->cluster;
	seen->arena = a;
	gw_source_of(os->cluster)->large_seen = seen;
	if (rules->reads)
		os->below = gw_reads_source(a, os->below, rules->reads);
	os->src = *gw_source_of(os->below);
	os->src.base.ops = &overlay_ops;
	os->src.base.bit_by_bit = rules->applied == GW_BATCH_BY_BATCH;
	os->src.base.ignores_reach = !rules->pins;
	os->src.base.repeatable = rules->repeatable;
	os->src.base.locks_rows = s->locks != NULL;
	os->overlay = o;
	os->view = rules->view ? *rules->view : gw_overlay_now(o);
	os->newest = gw_overlay_newest(o);
	os->follows = gw_overlay_follows(o);
	os->rules = *rules;
	os->env = env;
	/* A statement's own one lasts as long as `a`. */
	if (rules->applied == GW_AT_COMMIT) {
		gw_overlay_ref(o);
		arena_cleanup(a, unref_ev, o);
	}
	return &os->src.base;
}

void
gw_overlay_source_expect(struct sql_source *s, const struct sql_plan *plan)
{
	bool whole;

	if (plan && !gw_source_of(s)->stmt->worker->conf->no_shortcuts &&
	    sql_may_change_by_tid(plan, &whole))
		gw_retained_enable(
		    gw_source_of(gw_overlay_source_of(s)->cluster), whole);
}

struct gw_overlay *
gw_overlay_source_buffer(struct sql_source *s)
{
	return gw_overlay_source_of(s)->overlay;
}

struct gw_overlay *
gw_overlay_source_promote(
    struct sql_source *s, const struct gw_overlay_rules *rules)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);

	os->rules = *rules;
	os->assumes = os->wrote = false;
	gw_overlay_ref(os->overlay);
	return os->overlay;
}
