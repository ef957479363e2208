#include "gateway/txn/new_parent.h"

#include "cluster/key.h"
#include "expr/table.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/worker.h"
#include "sql/constraint/ahead.h"

/* Whether the foreign key holds at all times, and its columns form the parent's
 * primary key and a proper prefix of the child's. */
static bool
leads_key(const struct cl_foreign *f, const struct cl_table *child,
    const struct cl_table *parent)
{
	if (!f->validated || f->deferrable || f->child_disabled ||
	    f->parent_disabled || f->key || parent->open ||
	    f->n_columns != parent->n_pkey || f->n_columns >= child->n_pkey)
		return false;
	for (uint32_t i = 0; i < f->n_columns; i++)
		if (f->columns[i] != child->pkey[i] ||
		    f->refs[i] != parent->pkey[i] ||
		    cl_table_column_id(child, f->columns[i])->type !=
			cl_table_column_id(parent, f->refs[i])->type)
			return false;
	return true;
}

static struct str
key_prefix(struct arena *a, const struct cl_table *of, uint32_t n,
    const struct sql_write *w)
{
	const struct cl_table *t = w->table;
	struct val *pk = NEW_N(a, struct val, n);
	struct buf key;

	for (uint32_t i = 0; i < n; i++)
		pk[i] = w->vals[cl_table_column_id(t, t->pkey[i]) - t->columns];
	buf_init(&key, a);
	ex_table_key_prefix(&key, of, pk, n);
	return buf_view(&key);
}

static bool
is_new(const struct gw_overlay *o, struct arena *a,
    const struct cl_table *parent, const struct sql_write *w)
{
	const struct gw_row_change *c = gw_overlay_get(
	    o, parent->id, key_prefix(a, parent, parent->n_pkey, w));

	return c && c->value.len &&
	       (c->cond == GW_IF_ABSENT || c->cond == GW_IF_STILL_ABSENT);
}

/* Returns how many columns of w's key are a new parent's, or 0. A speculative
 * pass locks all its rows in one round trip anyway. */
static uint32_t
parent_columns(const struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_write *w)
{
	const struct cl_table *t = w->table, *parent;
	const struct cl_foreign *f;

	if (!s->locks || s->ops->guesses || w->kind != SQL_INSERT ||
	    w->looked || w->upsert || !w->whole || t->index || t->open)
		return 0;
	for (size_t at = 0; (f = cl_foreign_of(s->catalog, t->id, &at));)
		if (gw_overlay_table(o, f->parent) &&
		    (parent = cl_catalog_table(s->catalog, f->parent)) &&
		    leads_key(f, t, parent) && is_new(o, a, parent, w))
			return f->n_columns;
	return 0;
}

static struct err *
has_rows(struct sql_source *cluster, struct arena *a, const struct cl_table *t,
    struct str prefix, uint32_t n_columns, bool *found)
{
	struct sql_scan_req below = {.table = t,
	    .start = prefix,
	    .end = cl_key_after_prefix(a, prefix),
	    .limit = 1,
	    .anywhere = true};
	struct sql_scan *scan;
	struct sql_row row;
	struct str place;
	struct err *e;

	if (t->n_distribute && t->n_distribute <= n_columns) {
		place = ex_table_placement_key(a, t, prefix);
		below.places = &place;
		below.n_places = 1;
	}
	TRY(cluster->ops->scan_open(cluster, a, &below, &scan));
	e = cluster->ops->scan_next(scan, a, &row, found);
	if (e)
		e = err_copy(a, e);
	cluster->ops->scan_close(scan);
	return e;
}

static uint32_t *
sibling_slot(struct gw_worker *w, uint32_t table)
{
	return &w->sibling_tables[table % (sizeof w->sibling_tables /
					      sizeof *w->sibling_tables)];
}

struct early_probe {
	struct sql_overlap overlap;
	struct gw_stmt stmt;
	struct arena *arena;
	const struct cl_table *table;
	struct str prefix;
	uint32_t n_columns;
};

/* After a failure, the second child searches again. */
static bool
run_early_probe(struct sql_overlap *o)
{
	struct early_probe *p = CONTAINER(o, struct early_probe, overlap);
	struct gw_stmt *s = &p->stmt;
	bool found;

	s->lock_timeout_us = 1;
	s->snapshot = NULL;
	if (!has_rows(gw_source_new(p->arena, s), p->arena, p->table, p->prefix,
		p->n_columns, &found))
		gw_rowlocks_note_prefix(s->locks, p->table->id, p->prefix,
		    found ? GW_PREFIX_USED : GW_PREFIX_EMPTY);
	return true;
}

struct sql_overlap *
gw_new_parent_early_probe(const struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_write *w)
{
	uint32_t id = w->table->id, *slot = sibling_slot(s->worker, id);
	uint32_t n = *slot == id ? parent_columns(s, a, o, w) : 0;
	struct early_probe *p;

	if (!n)
		return NULL;
	p = NEW(a, struct early_probe);
	*p = (struct early_probe){{run_early_probe}, *s, a, w->table,
	    key_prefix(a, w->table, n, w), n};
	if (gw_rowlocks_prefix(s->locks, id, p->prefix) != GW_PREFIX_UNKNOWN)
		return NULL;
	*slot = 0;
	return &p->overlap;
}

/* A parent's first child is locked as usual, because it may be the only one. */
struct err *
gw_new_parent_probe(
    struct gw_overlay_source *os, struct arena *a, const struct sql_write *w)
{
	const struct gw_stmt *s = os->src.stmt;
	uint32_t id = w->table->id;
	uint32_t n = parent_columns(s, a, os->overlay, w);
	struct str prefix;
	bool found;

	if (!n || s->worker->conf->no_shortcuts)
		return NULL;
	prefix = key_prefix(a, w->table, n, w);
	if (!gw_overlay_count(gw_overlay_now(os->overlay), id, prefix,
		cl_key_after_prefix(a, prefix)))
		return NULL;
	*sibling_slot(s->worker, id) = id;
	if (gw_rowlocks_prefix(s->locks, id, prefix) != GW_PREFIX_UNKNOWN)
		return NULL;
	TRY(has_rows(os->cluster, a, w->table, prefix, n, &found));
	gw_rowlocks_note_prefix(
	    s->locks, id, prefix, found ? GW_PREFIX_USED : GW_PREFIX_EMPTY);
	return NULL;
}

bool
gw_is_below_new_parent(const struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_write *w)
{
	uint32_t n = parent_columns(s, a, o, w);

	/* The transaction's first row in the table is locked all the same, so
	 * that it waits for table locks, and they wait for it. */
	return n && gw_rowlocks_writes_table(s->locks, w->table->id) &&
	       gw_rowlocks_prefix(s->locks, w->table->id,
		   key_prefix(a, w->table, n, w)) == GW_PREFIX_EMPTY;
}
