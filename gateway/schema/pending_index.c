/* An index on a table that its own transaction has written.  The nodes know
 * only the committed rows, so the gateway checks the rows of the write set, and
 * adds the entry rows of a unique or global index to it.  Other writers wait
 * meanwhile, since the table is held. */
#include "expr/index.h"
#include "expr/table.h"
#include "gateway/kv/source_large.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/pending_int.h"
#include "gateway/txn/overlay.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"

struct filling {
	struct gw_stmt *stmt;
	struct arena *row; /* reset for each row */
	struct gw_overlay *block;
	const struct cl_table *table;
	const struct cl_index *index;
	const struct gw_overlay_table *entries;
	struct ex_index *keys;
	struct err *err;
};

bool
gw_pending_uses_rows(const struct gw_stmt *s, uint32_t table)
{
	const struct gw_pending *p = s->pending;
	bool restamps = !gw_has_level(s, CL_FEATURE_ONLINE_DDL);

	return p->block && ((p->reads && restamps) ||
			       gw_rowlocks_in_table(s->locks, table) ||
			       gw_overlay_count(gw_overlay_now(p->block), table,
				   STR_NONE, STR_NONE));
}

static void
check_key_ev(void *arg, const struct gw_row_change *c)
{
	struct filling *f = arg;
	struct str row = c->value;
	struct buf key;
	bool in;

	if (f->err)
		return;
	arena_reset(f->row);
	f->err = gw_large_for_index(
	    f->stmt, f->row, f->table, f->index, c->key, &row);
	if (f->err)
		return;
	buf_init(&key, f->row);
	f->err = ex_index_row_key(f->row, f->keys, c->key, row, &key, &in);
}

/* A primary key that is an index makes its columns NOT NULL, and relies on the
 * build of its entries to test the existing rows. */
static struct err *
check_not_null(const struct filling *f, const struct val *row)
{
	const struct cl_table *t = f->table;

	for (uint32_t i = 0; i < f->index->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, f->index->columns[i].column);

		if (c && c->flags & CL_COL_NOT_NULL && row[c - t->columns].null)
			return gw_column_has_nulls(f->row, t, c);
	}
	return NULL;
}

static struct err *
add_entry(struct filling *f, const struct sql_row *row)
{
	struct gw_row_change c = {.table = f->entries, .cond = GW_IF_ABSENT};
	struct ex_entry entry;
	struct buf key, value;
	bool in;

	TRY(check_not_null(f, row->stored));
	buf_init(&key, f->row);
	TRY(ex_index_key(f->row, f->keys, row->stored, row->key, &key, &in));
	TRY(ex_index_entry(f->row, f->keys, row->stored, row->key, &entry));
	if (!entry.in)
		return NULL;
	if (gw_overlay_get(f->block, f->index->id, entry.key))
		return gw_index_duplicate(f->row, f->index, entry.vals);
	buf_init(&value, f->row);
	TRY(ex_table_row(
	    f->row, f->index->entries, entry.vals, SIZE_MAX, &value));
	c.key = entry.key;
	c.value = buf_view(&value);
	return gw_overlay_put(f->block, &c);
}

static struct err *
add_entries(struct filling *f, struct arena *a)
{
	uint32_t *ids = NEW_N(a, uint32_t, f->table->n_columns + 1);
	struct sql_scan_req what = {.table = f->table,
	    .columns = ids,
	    .n_columns = f->table->n_columns};
	struct sql_env env = {
	    .catalog = f->stmt->catalog, .ex = &ex_env_default};
	struct sql_source *src = gw_stmt_source(f->stmt, a, &env);
	struct sql_scan *scan;
	struct err *e = NULL;
	bool more = true;

	for (uint32_t i = 0; i < what.n_columns; i++)
		ids[i] = f->table->columns[i].id;
	TRY(src->ops->scan_open(src, a, &what, &scan));
	while (!e && more) {
		struct sql_row row;

		arena_reset(f->row);
		e = src->ops->scan_next(scan, f->row, &row, &more);
		if (!e && more)
			e = add_entry(f, &row);
		if (!e)
			e = gw_stmt_breathe(f->stmt, f->row);
	}
	src->ops->scan_close(scan);
	return e;
}

static struct err *
fill(struct gw_stmt *s, struct arena *a, uint32_t index)
{
	struct cl_catalog *stored = gw_catalog_now(s->worker->catalog);
	struct cl_catalog *view = gw_catalog_retain(gw_temp_newest(s), a);
	struct filling f = {.stmt = s,
	    .row = arena_new(a, "row"),
	    .block = s->pending->block,
	    .index = cl_catalog_index(view, index)};

	s->catalog = view;
	/* The statement reports a failed build when it waits for it. */
	if (!f.index || f.index->state == CL_INDEX_FAILED)
		return NULL;
	f.table = cl_catalog_table(view, f.index->table);
	TRY(ex_index_open(a, f.table, f.index, &f.keys));
	if (!f.index->entries) {
		gw_overlay_rows(
		    gw_overlay_now(f.block), f.table->id, check_key_ev, &f);
		return f.err;
	}
	f.entries = gw_overlay_add_table(
	    f.block, cl_catalog_table(stored, index), stored);
	return add_entries(&f, a);
}

struct err *
gw_pending_index_fill(struct gw_stmt *s, struct arena *a, uint32_t index)
{
	struct arena *own = arena_new(a, "index entries");
	struct gw_stmt stmt = *s;
	struct err *e;

	stmt.as_role = 0;
	e = fill(&stmt, own, index);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	gw_stmt_progress(s);
	return e;
}

bool
gw_pending_has_written(const struct gw_stmt *s, uint32_t table)
{
	return s->pending && s->pending->block &&
	       gw_overlay_from(
		   gw_overlay_now(s->pending->block), table, STR_NONE, false);
}
