#include "gateway/txn/held_rows.h"

#include "base/mutate.h"
#include "gateway/kv/source_int.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/commit.h"
#include "gateway/worker/worker.h"

#define BATCH_ROWS 1024u

/* Consecutive rows of one table that have the same lock. */
struct batch {
	struct gw_stmt *stmt;
	struct arena *arena;
	size_t end; /* the rank of the next change */
	enum sql_row_lock lock;
	const struct gw_row_change **rows;
	uint32_t n, cap;
};

/* Returns the lock that the change stands for, or SQL_ROW_FREE. */
static enum sql_row_lock
lock_of(const struct gw_stmt *s, const struct gw_row_change *c)
{
	const struct cl_table *t = c->table->t;
	enum sql_row_lock known = gw_rowlocks_granted(s->locks, t->id, c->key);

	if (t->index || (c->cond != GW_IF_STAMP && c->cond != GW_IF_PRESENT))
		return SQL_ROW_FREE;
	/* The gateway remembers a limited number of locks without tokens. */
	if (known || !c->guarded)
		return known;
	return c->locked ? SQL_ROW_NO_KEY_UPDATE : SQL_ROW_SHARE;
}

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct batch *b = arg;
	enum sql_row_lock lock = lock_of(b->stmt, c);

	if (lock && b->n && (lock != b->lock || c->table != b->rows[0]->table))
		return false;
	b->end++;
	if (lock) {
		b->lock = lock;
		b->rows = arena_more(b->arena, b->rows, b->n, &b->cap,
		    sizeof(const struct gw_row_change *));
		b->rows[b->n++] = c;
	}
	return b->n < BATCH_ROWS;
}

static struct err *
lock_lost(struct arena *a, const struct cl_table *t)
{
	return gw_commit_retry(a, "a row lock was lost",
	    arena_printf(a,
		"Another transaction has locked or changed the row in table "
		"\"%.*s\".",
		STR_FMT(t->name)));
}

static struct err *
add_restamp(struct gw_overlay *to, const struct gw_row_change *row)
{
	struct gw_row_change c = *row;

	c.restamps = true;
	c.table = gw_overlay_table(to, row->table->t->id);
	if (!c.table)
		c.table =
		    gw_overlay_add_table(to, row->table->t, row->table->held);
	return gw_overlay_put(to, &c);
}

/* Locks the rows again, and adds to `restamps` those whose locks may have been
 * lost. */
static struct err *
confirm(const struct batch *b, struct gw_overlay *restamps)
{
	struct arena *a = b->arena;
	struct sql_source *src = gw_source_new(a, b->stmt);
	struct sql_get_req what = {.table = b->rows[0]->table->t,
	    .lock.strength = b->lock,
	    .lock.wait = SQL_ROW_NOWAIT};
	struct sql_row *now = NEW_N(a, struct sql_row, b->n);
	struct str *keys = NEW_N(a, struct str, b->n);
	bool *found = NEW_N(a, bool, b->n);
	struct err *e;

	for (uint32_t i = 0; i < b->n; i++)
		keys[i] = b->rows[i]->key;
	e = src->ops->get(src, a, &what, keys, b->n, now, found);
	if (err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ||
	    err_is(e, ERRCODE_UNDEFINED_TABLE))
		return lock_lost(a, what.table);
	if (e && err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return gw_commit_retry(a, e->message, e->detail);
	TRY(e);
	for (uint32_t i = 0; i < b->n; i++) {
		const struct gw_row_change *c = b->rows[i];

		if (!found[i] || (c->guarded && now[i].stamp != c->stamp))
			return lock_lost(a, what.table);
		if ((c->locked && c->stamp < gw_source_of(src)->lock_horizon) ||
		    !gw_rowlocks_unbroken(
			b->stmt->locks, what.table->id, c->key))
			TRY(add_restamp(restamps, c));
	}
	return NULL;
}

static struct err *
confirm_all(const struct gw_stmt *s, struct arena *a,
    struct gw_overlay_view rows, struct gw_overlay *restamps)
{
	struct gw_stmt own = *s;
	struct err *e = NULL;

	own.as_role = 0;
	own.consistency = CL_QUORUM;
	for (size_t at = 0; !e && at < gw_overlay_size(rows);) {
		struct batch b = {.stmt = &own,
		    .arena = arena_new(a, "held rows"),
		    .end = at};

		gw_overlay_walk(rows, at, SIZE_MAX, collect_ev, &b);
		at = b.end;
		e = b.n ? confirm(&b, restamps) : NULL;
		if (e)
			e = err_copy(a, e);
		arena_free(b.arena);
	}
	return e;
}

struct err *
gw_held_rows_commit(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, struct gw_overlay_view rows)
{
	struct gw_overlay *restamps;
	struct gw_commit c;
	struct err *e;
	bool open;

	if (!s->locks || !gw_overlay_size(rows) || mutate("held_rows_trusted"))
		return NULL;
	restamps = gw_overlay_new(a, &s->worker->conf->spill);
	TRY_TO(out, e, confirm_all(s, a, rows, restamps));
	gw_stmt_progress(s);
	do {
		TRY_TO(out, e,
		    gw_commit_parts(s, a, env, gw_overlay_now(restamps), &c));
		TRY_TO(out, e, gw_commit_run(s, a, &c, &open));
	} while (c.moved);
out:
	if (e)
		e = err_copy(a, e);
	gw_overlay_unref(restamps);
	return e;
}
