#include "gateway/txn/overwrite.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_large.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/large.h"
#include "gateway/worker/worker.h"

#define BATCH_ROWS 256u
#define NO_ROW     UINT64_MAX /* the version of an absent row */
/* Later attempts lock the rows, so that busy ones cannot starve the commit. */
#define OPTIMISTIC_ATTEMPTS 3u

/* A row that another transaction has changed since the statement read it. */
struct overwritten {
	const struct cl_table *table;
	struct str row; /* as stored; empty if it is gone */
};

struct attempt {
	struct gw_stmt *stmt;
	struct gw_overlay *overlay;
	struct arena *arena, *batch;
	struct map *overwritten; /* by gw_row_name; NULL if there is none */
	struct cl_catalog *catalog;
	bool rereads;
	/* The present batch, which is of one table. */
	size_t at; /* the rank of the next change */
	const struct gw_row_change *changes[BATCH_ROWS];
	struct str keys[BATCH_ROWS];
	uint32_t n;
};

void
gw_overwrite_note(
    struct gw_overlay *o, const struct sql_write *w, struct gw_row_change *c)
{
	if (c->cond != GW_IF_ANY || w->table->index)
		return;
	c->stamp = w->kind == SQL_INSERT ? NO_ROW : w->stamp;
	gw_overlay_capture(o)->has_blind_writes = true;
}

/* ---- preconditions ---- */

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct attempt *x = arg;

	if (x->n == BATCH_ROWS || (x->n && x->changes[0]->table != c->table))
		return false;
	x->at++;
	if (c->cond == GW_IF_ANY && c->stamp && !c->idle) {
		x->keys[x->n] = c->key;
		x->changes[x->n++] = c;
	}
	return true;
}

static struct err *
each_batch(struct attempt *x, struct err *(*fn)(struct attempt *x))
{
	struct gw_overlay_view v = gw_overlay_now(x->overlay);

	for (x->at = 0; x->at < gw_overlay_size(v);) {
		x->n = 0;
		arena_reset(x->batch);
		gw_overlay_walk(v, x->at, SIZE_MAX, collect_ev, x);
		if (x->n)
			TRY(fn(x));
		gw_stmt_progress(x->stmt);
		TRY(gw_stmt_breathe(x->stmt, x->batch));
	}
	return NULL;
}

/* The batch's table may have moved since the transaction wrote it. */
static const struct cl_table *
table_of(const struct attempt *x)
{
	const struct cl_table *then = x->changes[0]->table->t;
	const struct cl_table *now = cl_catalog_table(x->catalog, then->id);

	return now ? now : then;
}

static struct err *
lock_rows(struct attempt *x, uint32_t first, uint32_t n, bool wait)
{
	struct sql_source *src = gw_source_new(x->batch, x->stmt);
	const struct sql_get_req what = {.table = table_of(x),
	    .lock.strength = SQL_ROW_UPDATE,
	    .lock.wait = wait ? SQL_ROW_WAIT : SQL_ROW_NOWAIT};

	return src->ops->get(src, x->batch, &what, x->keys + first, n,
	    NEW_N(x->batch, struct sql_row, n), NEW_N(x->batch, bool, n));
}

/* Commits wait in key order, so that they cannot deadlock with each other. */
static struct err *
lock_batch(struct attempt *x)
{
	uint32_t before = gw_rowlocks_savepoint(x->stmt->locks);

	if (!lock_rows(x, 0, x->n, false))
		return NULL;
	gw_rowlocks_back(x->stmt->locks, before);
	for (uint32_t i = 0; i < x->n; i++)
		TRY(lock_rows(x, i, 1, true));
	return NULL;
}

/* No statement relies on the locks since `savepoint`, so the victim of a
 * deadlock with another kind of transaction releases them and goes on. */
static struct err *
lock_all(struct attempt *x, uint32_t savepoint)
{
	struct err *e;

	gw_rowlocks_back(x->stmt->locks, savepoint);
	e = each_batch(x, lock_batch);
	if (!err_is(e, ERRCODE_DEADLOCK_DETECTED))
		return e;
	gw_rowlocks_back(x->stmt->locks, savepoint);
	return NULL;
}

/* Makes the change assume the stored row. */
static void
adopt(struct attempt *x, struct gw_row_change *c, struct str row)
{
	cl_stamp version = row.len ? gw_row_stamp(row) : NO_ROW;
	struct overwritten *old;

	if (version == c->stamp)
		return;
	c->stamp = version;
	c->same_columns = 0;
	c->large |= cl_row_is_large(row);
	old = NEW(x->arena, struct overwritten);
	*old = (struct overwritten){table_of(x), arena_str(x->arena, row)};
	if (!x->overwritten)
		x->overwritten = map_new(x->arena);
	map_put(
	    x->overwritten, gw_row_name(x->batch, old->table->id, c->key), old);
}

static struct err *
require_batch(struct attempt *x)
{
	struct str *rows = NEW_N(x->batch, struct str, x->n);

	if (x->rereads)
		TRY(gw_get_stored(x->stmt, x->batch, table_of(x), false,
		    x->keys, x->n, rows));
	for (uint32_t i = 0; i < x->n; i++) {
		struct gw_row_change c = *x->changes[i];

		if (x->rereads)
			adopt(x, &c, rows[i]);
		c.cond = c.stamp == NO_ROW ? GW_IF_STILL_ABSENT : GW_IF_STAMP;
		if (c.stamp == NO_ROW)
			c.stamp = 0;
		TRY(gw_overlay_put_as(x->overlay, &c));
	}
	return arena_check(x->arena);
}

/* ---- entries ---- */

/* The replica identity may include large values. If the row has changed again,
 * this returns another version, and the precondition fails. */
static struct err *
read_whole(struct gw_stmt *s, struct arena *a, const struct overwritten *old,
    struct str key, struct str *out)
{
	const struct cl_table *t = old->table;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);
	struct sql_read what = {
	    .table = t, .columns = ids, .n_columns = t->n_columns};
	struct gw_row_in in = {.what = &what, .key = key, .value = old->row};
	struct str stored;

	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->columns[i].id;
	if (cl_row_is_large(old->row))
		TRY(gw_large_fill(
		    gw_source_of(gw_source_new(a, s)), a, &in, &stored));
	*out = in.value;
	return NULL;
}

/* Only a row's first entry depends on the stored version. That entry keeps the
 * key and has all its values, because other writes are never blind. */
static struct err *
correct_ev(void *arg, struct arena *a, struct cl_journal_entry *e, bool *keep)
{
	struct attempt *x = arg;
	struct str key = e->kind == CL_JOURNAL_DELETE ? e->old_key : e->key;
	const struct overwritten *old;

	if (e->kind > CL_JOURNAL_DELETE || mutate("overwrite_uncorrected"))
		return NULL;
	old = map_get(x->overwritten, gw_row_name(a, e->id, key));
	if (!old)
		return NULL;
	(void)map_del(x->overwritten, gw_row_name(a, e->id, key));
	TRY(read_whole(x->stmt, a, old, key, &e->old_row));
	e->old_key = e->old_row.len ? key : STR_NONE;
	e->unchanged = STR_NONE;
	if (e->kind == CL_JOURNAL_DELETE)
		*keep = e->old_row.len > 0;
	else
		e->kind =
		    e->old_row.len ? CL_JOURNAL_UPDATE : CL_JOURNAL_INSERT;
	return NULL;
}

/* ---- attempts ---- */

/* The role may write without being allowed to read. */
static struct gw_stmt
reader_for(const struct gw_stmt *s)
{
	struct gw_stmt reader = *s;

	reader.as_role = 0;
	reader.consistency = CL_QUORUM;
	return reader;
}

struct err *
gw_overwrite_store(struct gw_stmt *s, struct arena *a, struct gw_overlay *o)
{
	struct gw_capture *log = gw_overlay_capture(o);
	struct gw_stmt reader;
	struct attempt *x;
	struct arena *own;
	struct err *e = NULL;

	if (!log->has_blind_writes || mutate("overwrite_unconditioned"))
		return gw_capture_store(s, a, o, NULL, NULL);
	own = arena_new(a, "overwritten rows");
	reader = reader_for(s);
	x = NEW(own, struct attempt);
	*x = (struct attempt){&reader, o, own, arena_new(own, "batch"),
	    .catalog = gw_catalog_now(s->worker->catalog),
	    .rereads = log->attempts > 0};
	cl_catalog_keep(cl_catalog_ref(x->catalog), own);
	if (!log->savepoint && s->locks)
		log->savepoint = gw_rowlocks_savepoint(s->locks);
	if (++log->attempts > OPTIMISTIC_ATTEMPTS && reader.locks)
		e = lock_all(x, log->savepoint);
	else if (reader.locks) /* it must not wait while it holds a row */
		gw_rowlocks_back(reader.locks, log->savepoint);
	/* A row that came with a lock is outdated if the lock was lost. */
	reader.locks = NULL;
	if (!e)
		e = each_batch(x, require_batch);
	gw_stmt_progress(s);
	if (!e)
		e = gw_capture_store(
		    s, a, o, x->overwritten ? correct_ev : NULL, x);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}

static struct gw_capture *
log_of(const struct gw_commit *c)
{
	return gw_overlay_capture(gw_overlay_at(c->view, 0)->table->owner);
}

bool
gw_overwrite_is_optimistic(const struct gw_commit *c)
{
	return c->view.root && log_of(c)->savepoint &&
	       log_of(c)->attempts <= OPTIMISTIC_ATTEMPTS;
}

void
gw_overwrite_use_locks(const struct gw_commit *c)
{
	log_of(c)->attempts = OPTIMISTIC_ATTEMPTS;
}

bool
gw_overwrite_retries(
    struct gw_stmt *s, struct arena *a, const struct gw_commit *c)
{
	struct gw_stmt reader = reader_for(s);

	reader.locks = NULL;
	return log_of(c)->has_blind_writes &&
	       !gw_rows_unchanged(&reader, a, c->view) &&
	       gw_rows_unchanged(&reader, a, c->rows);
}
