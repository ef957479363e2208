/* Reads and locks rows by key, from the write buffer or from the cluster. */
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "gateway/kv/key_share.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/conflict.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/fence.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/later_index.h"
#include "gateway/txn/overlay_read.h"
#include "gateway/txn/series_view.h"
#include "gateway/worker/view.h"
#include "sql/bind/compatibility.h"

struct getting {
	struct gw_overlay_source *os;
	struct arena *arena;
	const struct sql_get_req *what;
	struct str *keys; /* what the overlay does not have */
	size_t *at;
	size_t n;
	struct str *claimed; /* for which gw_overlay_may_hide holds */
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
	struct sql_get_req what = gw_conflict_request(g->os, g->arena, g->what);
	struct err *e;

	/* The stamp of a row that was read from the buffer is no version. */
	for (size_t i = 0; what.lock.read && i < g->n; i++)
		if (gw_overlay_find(g->os->view, t->id, g->keys[i]) ||
		    gw_overlay_any(g->os->overlay, t->id, g->keys[i]))
			what.lock.read = 0;
	e = below->ops->get(below, g->arena, &what, g->keys, g->n, rows, found);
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
	if (g->what->lock.stays && g->what->lock.strength)
		TRY(gw_conflict_parents(
		    g->os, g->arena, g->what, g->keys, g->n, rows, found));
	for (size_t i = 0; i < g->n; i++) {
		if (found[i] && !g->what->lock.stays && !g->what->in_snapshot)
			TRY(gw_conflict_unseen(
			    g->os, g->arena, g->what->table, rows[i].stamp));
		g->rows[g->at[i]] = rows[i];
		g->found[g->at[i]] = found[i];
		if (rows[i].occupant == CL_OCCUPANT_OTHER)
			continue;
		if (found[i] && relies(g) && !only_key)
			TRY(gw_overlay_rely(g->os, g->arena, locked_table(g),
			    &rows[i], g->what->lock.strength));
		if (found[i] && (g->what->lock.stays || only_key))
			TRY(gw_overlay_stays(
			    g->os, g->arena, g->what, &rows[i]));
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
			return err_because(
			    gw_reads_changed(g->arena), ERR_REASON_KEY_REUSED);
	return NULL;
}

static struct err *
get_shadowed(const struct getting *g, struct gw_overlay_view view,
    const struct str *keys, size_t n)
{
	struct sql_source *below = g->os->below;
	const struct sql_get_req what = {.read = g->what->read};

	for (size_t i = 0; i < n; i++) {
		const struct gw_row_change *c =
		    gw_overlay_find(view, what.table->id, keys[i]);

		g->found[i] = false;
		if (c &&
		    gw_overlay_may_hide(g->os, &what.read, SQL_ROW_FREE, c))
			TRY(below->ops->get(below, g->arena, &what, &keys[i], 1,
			    &g->rows[i], &g->found[i]));
		g->rows[i].stamp = SQL_STAMP_SHADOWED;
	}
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
	struct sql_get_req what = {
	    .table = locked_table(g), .lock = g->what->lock};
	struct str *keys = NEW_N(g->arena, struct str, g->n_weak);
	struct sql_row *rows = NEW_N(g->arena, struct sql_row, g->n_weak);
	bool *locked = NEW_N(g->arena, bool, g->n_weak);

	what.lock.read = 0;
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

struct err *
gw_overlay_get_rows(struct sql_source *s, struct arena *a,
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
	const struct gw_pinned *p = NULL;

	if (what->conflicts && os->src.stmt->ops->guesses)
		return gw_guesses_reject(os->src.stmt->ops->guesses, a);
	if (what->conflicts)
		return gw_exclusion_get(
		    os, a, what->table, keys, n, rows, found);
	/* A parent that only has to stay does not count as read. */
	if (!what->lock.stays || what->lock.strength)
		TRY(gw_overlay_admit(os, a, &what->read, &p));
	if (what->reused == SQL_REUSED_SHADOWED)
		return get_shadowed(&g, view, keys, n);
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
		if (c && !what->reused &&
		    gw_overlay_may_hide(
			os, &what->read, what->lock.strength, c)) {
			if (!g.claimed)
				g.claimed = NEW_N(a, struct str, n);
			g.claimed[g.n_claimed++] = keys[i];
		}
		if (c) {
			TRY(gw_overlay_row_of(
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
