/* Compares the rows that a get has locked with the snapshot. */
#include "base/mutate.h"
#include "gateway/kv/key_share.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_get.h"

static struct err *
concurrent_update(const struct gw_get *g)
{
	if (g->busy && gw_get_keeps_locks(g))
		*g->busy = true;
	return err_hint(
	    ERR(g->arena, ERRCODE_SERIALIZATION_FAILURE,
		"could not serialize access due to concurrent update"),
	    "Nothing was applied. Retry the transaction.");
}

struct err *
gw_get_check_awaited(struct gw_get *g)
{
	struct sql_get_req plain = {.table = g->what->table};
	struct sql_row row = {0};
	cl_stamp snapshot;
	bool found, lost;

	TRY(gw_snapshot_of_table(
	    g->src->stmt, g->arena, plain.table, &snapshot, &lost));
	if (lost && !g->what->in_snapshot)
		return NULL;
	TRY(gw_source_get(
	    &g->src->base, g->arena, &plain, g->keys, 1, &row, &found));
	if (found && row.stamp <= g->src->stmt->snapshot->kept.stamp)
		return NULL;
	plain.in_snapshot = true;
	TRY(gw_source_get(
	    &g->src->base, g->arena, &plain, g->keys, 1, &row, &found));
	if (found)
		return concurrent_update(g);
	if (g->what->in_snapshot) {
		g->found[0] = false;
		g->left = 0;
	}
	return NULL;
}

/* In a block with one snapshot, the first writer of a row wins. The newest rows
 * have been read. One that differs from the snapshot's is an error, unless the
 * statement only looked for it, and the snapshot has no such row. */
static struct err *
compare_with_snapshot(const struct gw_get *g)
{
	const struct sql_get_req *what = g->what;
	struct sql_get_req then = *what;
	bool skips =
	    what->lock.wait == SQL_ROW_SKIP || what->lock.wait == SQL_ROW_PEEK;
	struct gw_stmt *s = g->src->stmt;
	struct gw_as_of as_of;
	bool lost;

	then.lock.strength = SQL_ROW_FREE;
	TRY(what->in_snapshot
		? gw_snapshot_read(s, g->arena, &then.read, NULL, &as_of)
		: gw_snapshot_of_table(
		      s, g->arena, what->table, &as_of.snapshot, &lost));
	for (size_t i = 0; as_of.snapshot && i < g->n; i++) {
		if (g->found[i] ? g->rows[i].stamp <= as_of.snapshot
				: skips || !what->in_snapshot)
			continue;
		if (!what->in_snapshot)
			return concurrent_update(g);
		g->rows[i].stamp = 0;
		TRY(gw_source_get(&g->src->base, g->arena, &then, &g->keys[i],
		    1, &g->rows[i], &g->found[i]));
		if (g->found[i])
			return concurrent_update(g);
	}
	return NULL;
}

static struct err *
ignore_updates(const struct gw_get *g)
{
	for (size_t i = 0; i < g->n; i++)
		if (g->found[i])
			TRY(gw_key_share_rewind(&g->src->base, g->arena,
			    g->what, g->keys[i], &g->rows[i]));
	return NULL;
}

static void
mark_newer(const struct gw_get *g)
{
	const struct gw_snapshot *snap = g->src->stmt->snapshot;

	for (size_t i = 0; snap && snap->kept.stamp && i < g->n; i++)
		g->rows[i].after_snapshot =
		    g->found[i] && g->rows[i].stamp > snap->kept.stamp;
}

/* Locked rows, and those that ON CONFLICT meets. */
static bool
must_compare(const struct gw_get *g)
{
	const struct gw_snapshot *snap = g->src->stmt->snapshot;

	if (!snap || !snap->lasting || mutate("later_writer_wins") ||
	    (g->what->lock.admits_newer && !g->what->lock.strength))
		return false;
	/* All entries of a later index are newer than the snapshot. */
	if (g->what->table->index &&
	    !gw_snapshot_has_index(g->src->stmt, g->what->table->index))
		return false;
	return g->what->in_snapshot ? g->locks != NULL
				    : g->what->fresh && g->what->rewrites;
}

struct err *
gw_get_check_first(const struct gw_get *all, size_t n)
{
	const struct gw_snapshot *snap = all->src->stmt->snapshot;
	const struct sql_lock_req *lock = &all->what->lock;
	struct gw_get g = *all;

	g.n = n;
	if (!n || !snap || !snap->lasting ||
	    lock->strength == SQL_ROW_KEY_SHARE)
		return NULL;
	if (must_compare(&g))
		return compare_with_snapshot(&g);
	for (size_t i = 0; lock->unchanged && i < n; i++)
		if (!g.found[i] || g.rows[i].stamp > snap->kept.stamp)
			return concurrent_update(&g);
	return NULL;
}

/* PostgreSQL takes the rows in turn, and asks for no lock on one that has
 * changed. A program of release 0.5.0 may expect only 55P03. */
struct err *
gw_get_check_refused(const struct gw_get *all)
{
	const struct sql_lock_req *lock = &all->what->lock;
	struct sql_get_req what = {.table = all->what->table,
	    .lock = {.strength = lock->strength, .wait = SQL_ROW_PEEK}};
	struct sql_source *src = &all->src->base;
	struct gw_get g = *all;

	if (!lock->awaits_table || lock->strength == SQL_ROW_KEY_SHARE ||
	    !g.what->in_snapshot || !must_compare(&g))
		return NULL;
	if (g.n > 1)
		TRY(gw_source_get(
		    src, g.arena, &what, g.keys, g.n - 1, g.rows, g.found));
	for (g.n = 1; g.n < all->n && g.found[g.n - 1];)
		g.n++;
	what.lock = (struct sql_lock_req){0};
	TRY(gw_source_get(src, g.arena, &what, g.keys, g.n, g.rows, g.found));
	return compare_with_snapshot(&g);
}

struct err *
gw_get_compare(const struct gw_get *g)
{
	if (g->locks)
		mark_newer(g);
	if (g->locks && gw_key_share_applies(g->src->stmt, g->what))
		TRY(ignore_updates(g));
	return must_compare(g) ? compare_with_snapshot(g) : NULL;
}
