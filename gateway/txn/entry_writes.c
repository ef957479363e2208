#include "gateway/txn/entry_writes.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/entry_table.h"
#include "expr/index.h"
#include "expr/index_cover.h"
#include "gateway/kv/source_large.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/worker.h"

#define BATCH_ROWS 1024u

static uint32_t
column_bit(uint32_t id)
{
	return 1u << id % 32;
}

/* The old value of a computed column may not have been read. */
uint32_t
gw_same_columns(const struct gw_stmt *s, const struct sql_write *w)
{
	const struct cl_table *t = w->table;
	uint32_t same = UINT32_MAX;

	if (w->kind != SQL_UPDATE || !w->old ||
	    !cl_has_entry_tables(gw_catalog_now(s->worker->catalog), t->id))
		return 0;
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].flags & CL_COL_HIDDEN ||
		    !ex_index_same_value(&w->old[i], &w->vals[i]))
			same &= ~column_bit(t->columns[i].id);
	return same;
}

/* One entry table. */
struct target {
	const struct cl_index *def;
	struct ex_index *keys;
	const struct gw_overlay_table *rows;
};

/* The changes of one table. */
struct deriving {
	struct gw_stmt *stmt;
	struct gw_overlay *overlay;
	struct cl_catalog *catalog;
	struct arena *arena, *batch, *row;
	const struct cl_table *table;
	struct target *targets;
	uint32_t n_targets, cap;
	uint32_t inputs; /* the bits of the columns that the targets read */
	size_t at;       /* the rank of the next change */
	const struct gw_row_change **changes;
	uint32_t n;
};

/* An entry table outlives its index for a moment, and so may outlive a column.
 * No statement can then use it. */
static struct err *
add_target(struct deriving *x, const struct cl_index *def)
{
	struct target to = {def, .rows = gw_overlay_table(x->overlay, def->id)};
	const uint32_t *ids;
	uint32_t n;
	struct err *e = ex_index_open(x->arena, x->table, def, &to.keys);

	if (e)
		return cl_catalog_index(x->catalog,
			   cl_entry_table_find(x->catalog, def->id)->index)
			   ? e
			   : NULL;
	ids = ex_index_inputs(to.keys, &n);
	for (uint32_t i = 0; i < n; i++) {
		if (cl_table_column_id(x->table, ids[i])->flags &
		    CL_COL_DROPPED)
			return NULL;
		x->inputs |= column_bit(ids[i]);
	}
	for (uint32_t i = 0; i < def->n_include; i++)
		x->inputs |= column_bit(def->include[i]);
	if (!to.rows)
		to.rows =
		    gw_overlay_add_table(x->overlay, def->entries, x->catalog);
	x->targets =
	    arena_more(x->arena, x->targets, x->n_targets, &x->cap, sizeof to);
	x->targets[x->n_targets++] = to;
	return NULL;
}

struct entry {
	struct str key; /* empty: the row has no entry */
	struct str projection;
};

/* A row for which the index fails has no entry: it can exist only once the
 * index is dropped. */
static struct err *
entry_of(struct deriving *x, const struct target *to, struct str pk,
    struct str row, struct entry *out)
{
	struct err *e = NULL;
	bool in = false;
	struct buf b;

	buf_init(&b, x->row);
	TRY(gw_large_for_index(x->stmt, x->row, x->table, to->def, pk, &row));
	if (row.len)
		e = ex_index_row_key(x->row, to->keys, pk, row, &b, &in);
	out->key = in && !e ? buf_view(&b) : STR_NONE;
	out->projection = ex_index_projection(x->row, to->def, row);
	return e && (err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED) ||
			err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED) ||
			strncmp(e->sqlstate, ERRCODE_DATA_EXCEPTION, 2) == 0)
		   ? NULL
		   : e;
}

/* An entry's key ends with its row's, so the row's precondition protects it. A
 * deletion leaves the tombstone that stops the backfill (storage/index/load.c).
 */
static struct err *
put_entry(
    struct deriving *x, const struct target *to, struct entry e, bool live)
{
	struct gw_row_change c = {
	    .table = to->rows, .key = e.key, .unfenced = true};
	struct buf row;

	if (!e.key.len)
		return NULL;
	buf_init(&row, x->row);
	if (live)
		cl_row_begin(&row, 0);
	if (live && e.projection.len)
		cl_row_col(&row, CL_PROJECTION_COLUMN, ex_type(EX_BYTEA)->tag,
		    e.projection);
	c.value = buf_view(&row);
	return gw_overlay_put(x->overlay, &c);
}

static bool
is_blind(const struct gw_row_change *c)
{
	return c->cond == GW_IF_ANY || c->cond == GW_IF_PRESENT;
}

/* A write that accepts any old row now depends on the one that was read. If
 * that changes, gw_chunking_retries has the commit derived again. */
static struct err *
require_row(struct deriving *x, const struct gw_row_change *c, struct str old)
{
	struct gw_row_change exact = *c;
	struct cl_row_head h;
	bool live = cl_row_head(old, &h);

	exact.cond =
	    live || c->cond == GW_IF_PRESENT ? GW_IF_STAMP : GW_IF_STILL_ABSENT;
	exact.stamp = live ? h.stamp : 0;
	exact.large |= cl_row_is_large(old);
	return gw_overlay_put_as(x->overlay, &exact);
}

/* A row without a projection says nothing about its entry, which may have got
 * one before a value was cut into chunks, or before a default was stored. */
static bool
keeps_projection(const struct target *to, struct entry was, struct entry is)
{
	return !to->def->covering || mutate("entry_projection_kept") ||
	       (was.projection.len && str_eq(was.projection, is.projection));
}

/* If `old` is not the version that the change requires, the commit fails. */
static struct err *
derive_row(struct deriving *x, const struct gw_row_change *c, struct str old)
{
	arena_reset(x->row);
	if (is_blind(c) && !mutate("entry_of_blind_write"))
		TRY(require_row(x, c, old));
	for (uint32_t i = 0; i < x->n_targets; i++) {
		const struct target *to = &x->targets[i];
		struct entry was, is;

		TRY(entry_of(x, to, c->key, old, &was));
		TRY(entry_of(x, to, c->key, c->value, &is));
		if (!str_eq(was.key, is.key))
			TRY(put_entry(x, to, was, false));
		else if (keeps_projection(to, was, is))
			continue;
		TRY(put_entry(x, to, is, true));
	}
	return NULL;
}

/* Whether the replaced row is known without a read. */
static bool
knows_old(
    const struct gw_stmt *s, const struct gw_row_change *c, struct str *old)
{
	struct cl_row_head h;

	*old = STR_NONE;
	if (c->cond != GW_IF_STAMP)
		return !is_blind(c);
	return s->locks &&
	       gw_rowlocks_value(s->locks, c->table->t, c->key, old) &&
	       cl_row_head(*old, &h) && h.stamp == c->stamp;
}

static struct err *
derive_batch(struct deriving *x)
{
	struct str *keys = NEW_N(x->batch, struct str, x->n + 1);
	struct str *old = NEW_N(x->batch, struct str, x->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < x->n; i++) {
		const struct gw_row_change *c = x->changes[i];

		if (knows_old(x->stmt, c, old)) {
			TRY(derive_row(x, c, *old));
			continue;
		}
		keys[n] = c->key;
		x->changes[n++] = c;
	}
	if (n)
		TRY(gw_get_stored(
		    x->stmt, x->batch, x->table, false, keys, n, old));
	for (uint32_t i = 0; i < n; i++)
		TRY(derive_row(x, x->changes[i], old[i]));
	gw_stmt_progress(x->stmt);
	return gw_stmt_breathe(x->stmt, x->batch);
}

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct deriving *x = arg;
	bool keeps_entries = c->cond == GW_IF_STAMP && c->same_columns &&
			     !(x->inputs & ~c->same_columns);

	x->at++;
	if (!c->idle && !keeps_entries && !cl_is_chunk(c->key))
		x->changes[x->n++] = c;
	return x->n < BATCH_ROWS;
}

/* The table's changes have the ranks from x->at to `end`. */
static struct err *
derive_table(struct deriving *x, struct gw_overlay_view v, size_t end)
{
	size_t most = end - x->at < BATCH_ROWS ? end - x->at : BATCH_ROWS;
	const struct cl_entry_table *e;
	size_t at = 0;

	x->n_targets = x->inputs = 0;
	while ((e = cl_entry_table_each(x->catalog, x->table->id, &at)))
		TRY(add_target(x, &e->def));
	while (x->n_targets && x->at < end) {
		arena_reset(x->batch);
		x->changes =
		    NEW_N(x->batch, const struct gw_row_change *, most);
		x->n = 0;
		gw_overlay_walk(v, x->at, end, collect_ev, x);
		TRY(derive_batch(x));
	}
	return NULL;
}

static struct err *
derive_all(struct deriving *x)
{
	struct gw_overlay_view v = gw_overlay_now(x->overlay);

	for (size_t end; x->at < gw_overlay_size(v); x->at = end) {
		uint32_t id = gw_overlay_at(v, x->at)->table->t->id;

		end = x->at + gw_overlay_count(v, id, STR_NONE, STR_NONE);
		x->table = cl_catalog_table(x->catalog, id);
		if (x->table)
			TRY(derive_table(x, v, end));
	}
	return NULL;
}

struct err *
gw_entry_writes_add(struct gw_stmt *s, struct arena *a, struct gw_overlay *o)
{
	struct deriving x = {
	    s, o, .catalog = gw_catalog_now(s->worker->catalog)};
	enum cl_consistency consistency = s->consistency;
	struct err *e;

	x.arena = arena_new(a, "entry writes");
	x.batch = arena_new(x.arena, "batch");
	x.row = arena_new(x.arena, "row");
	cl_catalog_keep(cl_catalog_ref(x.catalog), x.arena);
	s->consistency = CL_QUORUM;
	e = derive_all(&x);
	s->consistency = consistency;
	if (e)
		e = err_copy(a, e);
	arena_free(x.arena);
	return e;
}
