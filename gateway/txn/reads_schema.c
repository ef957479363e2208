#include "gateway/txn/reads_schema.h"

#include "base/mutate.h"
#include "cluster/catalog_stamp.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/kv/source_int.h"
#include "gateway/txn/reads_int.h"
#include "gateway/worker/view.h"
#include "sql/access/need.h"
#include "sql/partition/tree.h"

void
gw_reads_set_snapshot(struct gw_reads *r, struct gw_snapshot *snap)
{
	r->snapshot = snap;
}

struct gw_read_origin
gw_read_origin(const struct cl_table *t, const struct cl_index *index)
{
	const struct cl_index *x = index ? index : t->index;

	return x ? (struct gw_read_origin){x->table, cl_index_oid(x)}
		 : (struct gw_read_origin){t->id, 0};
}

/* ---- what the statements have named ---- */

void
gw_reads_note_tables(struct gw_reads *r, const struct cl_catalog *c,
    const struct sql_prepared *query)
{
	for (const struct sql_need *n = query->needs; n; n = n->next) {
		const struct cl_table *t;
		struct cl_catalog *kept;

		if (n->kind != CL_TABLE || n->system ||
		    n->privileges == CL_INSERT || cl_id_is_temp(n->id) ||
		    map_get(r->bound, MAP_KEY(&n->id)) ||
		    !(t = cl_catalog_table(c, n->id)))
			continue;
		kept = gw_catalog_retain(
		    (struct cl_catalog *)(uintptr_t)c, r->arena);
		map_put(r->bound, MAP_KEY(&n->id), kept);
		r->has_trees |= t->partitioning.strategy || t->was_inherited;
	}
}

static bool
is_held_in(const struct cl_catalog *c, const struct gw_stmt *s, struct arena *a,
    uint32_t table)
{
	struct cl_hold hold;

	return s->view && s->view->txn &&
	       cl_hold_read(a, cl_find(c, CL_HOLD, table), &hold) &&
	       hold.txn == s->view->txn;
}

bool
gw_is_own_change(const struct gw_stmt *s, struct arena *a, uint32_t table)
{
	return is_held_in(gw_catalog_now(s->worker->catalog), s, a, table);
}

static bool
has_replaced_column(const struct cl_table *was, const struct cl_table *t)
{
	for (uint32_t i = 0; !t->open && i < was->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(t, was->columns[i].name);

		if (c && c->id != was->columns[i].id)
			return true;
	}
	return false;
}

/* A quick test of whether both catalogs have the same partitions of t. */
static bool
has_same_tree(const struct cl_catalog *then, const struct cl_catalog *now,
    const struct cl_table *t)
{
	return t->partitioning.strategy && cl_catalog_table(then, t->id) == t &&
	       cl_partitions_stamp(then, t->id) ==
		   cl_partitions_stamp(now, t->id);
}

static const struct cl_table *
predecessor(const struct cl_catalog *then, const struct cl_table *t)
{
	const struct cl_table *was = cl_catalog_table(then, t->id);

	return was ? was : cl_table_by_oid(then, cl_table_oid(t));
}

/* No read has covered the rows of such a table. One that only has a new id
 * fails the validation of its rows, if any were read. */
static bool
has_new_descendant(const struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *then, const struct cl_catalog *now,
    const struct cl_table *t)
{
	const struct cl_table *root = cl_catalog_table(then, t->id), **all;
	uint32_t n;

	if (has_same_tree(then, now, t))
		return false;
	all = cl_descendants(a, now, t, &n);
	for (uint32_t i = 1; i < n; i++) {
		const struct cl_table *was = predecessor(then, all[i]);
		const struct cl_partitioning *p = &all[i]->partitioning;

		if ((!cl_descends_from(then, was, root) ||
			(p->parent && (was->partitioning.parent != p->parent ||
					  !str_eq(was->partitioning.bound->text,
					      p->bound->text)))) &&
		    !gw_is_own_change(s, a, all[i]->id) &&
		    !is_held_in(then, s, a, all[i]->id))
			return true;
	}
	return false;
}

/* A table that is gone fails the validation of its rows. */
bool
gw_reads_same_names(
    const struct gw_reads *r, const struct gw_stmt *s, struct arena *a)
{
	const struct cl_catalog *now = gw_view_now(s->view, s->worker);
	struct str key;
	size_t at = 0;
	void *then;

	while (map_next(r->bound, &at, &key, &then)) {
		const struct cl_table *was, *t;
		const struct cl_object *named;
		uint32_t id;

		memcpy(&id, key.p, sizeof id);
		if (then == now || !(t = cl_catalog_table(now, id)) ||
		    gw_is_own_change(s, a, id))
			continue;
		was = cl_catalog_table(then, id);
		named = cl_find_name(now, CL_TABLE, was->schema, was->name);
		/* ROLLBACK TO may have undone names that a statement used. */
		if (((named && named->id != id) ||
			has_replaced_column(was, t)) &&
		    !is_held_in(then, s, a, id))
			return false;
		if (has_new_descendant(s, a, then, now, t))
			return false;
	}
	return true;
}

/* ---- ROLLBACK TO ---- */

static bool
has_objects(const struct cl_catalog *c, const struct gw_read_range *x)
{
	const struct cl_table *t = cl_catalog_table(c, x->table);

	for (uint32_t i = 0; t && x->filter.len && i < x->n_columns; i++)
		if (x->columns[i] < t->next_column &&
		    !cl_table_column_id(t, x->columns[i]))
			return false;
	return t && (!x->index || cl_catalog_index(c, x->index));
}

static void
note_undone(struct gw_reads *r, const struct cl_catalog *from, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(from, table);

	t = t ? cl_table_by_oid(from, cl_table_oid(t)) : NULL;
	if (t)
		map_put(r->undone, MAP_KEY(&t->id), r);
}

static bool
has_vanished(
    const struct cl_catalog *from, const struct cl_catalog *to, uint32_t table)
{
	return cl_catalog_table(from, table) && !cl_catalog_table(to, table);
}

/* An earlier gw_reads_mark then forgets fewer reads, which is safe. */
void
gw_reads_undo(struct gw_reads *r, const struct cl_catalog *from,
    const struct cl_catalog *to)
{
	struct map *shapes = r->shapes;
	struct str key;
	void *shape;

	for (struct list *at = r->rows.next; at != &r->rows;) {
		struct gw_read_row *x =
		    LIST_ENTRY(at, struct gw_read_row, link);

		at = at->next;
		if (!has_vanished(from, to, x->table))
			continue;
		note_undone(r, from, x->origin.table);
		list_del(&x->link);
		r->n_rows--;
	}
	for (struct list *at = r->ranges.next; at != &r->ranges;) {
		struct gw_read_range *x =
		    LIST_ENTRY(at, struct gw_read_range, link);

		at = at->next;
		if (has_objects(to, x) || !has_objects(from, x))
			continue;
		note_undone(r, from, x->origin.table);
		list_del(&x->link);
		r->n_ranges--;
	}
	if (map_count(shapes))
		r->shapes = map_new(r->arena);
	for (size_t at = 0; map_next(shapes, &at, &key, &shape);) {
		uint32_t table = ((const struct gw_read_shape *)shape)->table;

		if (has_vanished(from, to, table))
			note_undone(r, from, table);
		else
			map_put(r->shapes, key, shape);
	}
}

/* ---- repeating reads ---- */

/* reads_open.c validates the new columns and types of an open table. */
static bool
same_columns(const struct cl_table *was, const struct cl_table *t)
{
	for (uint32_t i = 0; i < was->n_columns; i++) {
		const struct cl_column *old = &was->columns[i];
		const struct cl_column *c = cl_table_column_id(t, old->id);

		if (!c || !str_eq(c->name, old->name) ||
		    (!t->open && c->type != old->type))
			return false;
	}
	return t->open || t->n_columns == was->n_columns;
}

/* A new partition takes keys from a default partition, where a repeated scan
 * would not find their rows. */
static bool
tree_has_grown(struct arena *a, const struct cl_catalog *then,
    const struct cl_catalog *now, const struct cl_table *t)
{
	const struct cl_table **all;
	uint32_t n;

	if (t->was_inherited && cl_find(then, CL_TABLE, t->id)->stamp !=
				    cl_find(now, CL_TABLE, t->id)->stamp)
		return true;
	while (t->partitioning.parent) {
		const struct cl_object *o =
		    cl_relation_by_oid(now, t->partitioning.parent);

		if (!o)
			return true;
		t = &o->u.table;
	}
	if (has_same_tree(then, now, t))
		return false;
	all = sql_part_tables(a, now, t, &n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_partitioning *p = &all[i]->partitioning;
		const struct cl_table *was = predecessor(then, all[i]);

		if (p->parent &&
		    (!was || was->partitioning.parent != p->parent ||
			!str_eq(was->partitioning.bound->text, p->bound->text)))
			return true;
	}
	return false;
}

struct err *
gw_reads_verify_now(struct gw_reads *r, struct gw_stmt *s, struct arena *a)
{
	struct gw_snapshot *own = s->snapshot;
	struct err *e;

	r->stmt = s;
	s->snapshot = gw_snapshot_new(a, s->worker);
	s->snapshot->uncapped = true;
	e = gw_reads_full(r) ? gw_reads_changed(a)
			     : gw_snapshot_take(s->snapshot, s, a, 0);
	if (!e)
		e = gw_reads_verify(r, s, a);
	gw_snapshot_unref(s->snapshot);
	s->snapshot = own;
	return e;
}

bool
gw_reads_can_repeat(const struct gw_reads *r, struct arena *a, uint32_t table)
{
	const struct cl_table *was, *t;

	if (!r->snapshot || !r->snapshot->catalog)
		return false;
	was = cl_catalog_table(r->snapshot->catalog, table);
	t = cl_catalog_table(r->stmt->catalog, table);
	return was && t && same_columns(was, t) &&
	       !tree_has_grown(a, r->snapshot->catalog, r->stmt->catalog, t);
}

const struct cl_index *
gw_reads_successor(const struct gw_reads *r, struct gw_read_origin of)
{
	const struct gw_stmt *s = r->stmt;
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(s->catalog, of.table, &at));)
		if (cl_index_oid(x) == of.index &&
		    x->state == CL_INDEX_PUBLIC &&
		    (!s->snapshot ||
			cl_find(s->catalog, CL_INDEX, x->id)->stamp <=
			    s->snapshot->kept.stamp))
			return x;
	return NULL;
}

struct err *
gw_reads_same_digest(const struct gw_reads *r, struct sql_source *src,
    struct arena *a, const struct sql_scan_req *what, bool *same)
{
	struct gw_stmt *s = gw_source_of(src)->stmt;
	struct gw_snapshot *commit = s->snapshot;
	uint64_t then, now;
	struct err *e;

	ASSERT(r->snapshot);
	*same = false;
	if (!mutate("omitted_rows_unchecked"))
		s->snapshot = r->snapshot;
	e = gw_scan_digest(src, a, what, &then);
	s->snapshot = commit;
	/* COMMIT would retry after 72000, but this snapshot stays too old. */
	if (e)
		return err_is(e, ERRCODE_SNAPSHOT_TOO_OLD) ? NULL : e;
	TRY(gw_scan_digest(src, a, what, &now));
	*same = then == now;
	return NULL;
}

struct err *
gw_reads_same_table(
    const struct gw_reads *r, struct arena *a, uint32_t table, bool *same)
{
	const struct sql_scan_req all = {
	    .table = cl_catalog_table(r->stmt->catalog, table),
	    .in_snapshot = true};

	return gw_reads_same_digest(
	    r, gw_source_new(a, r->stmt), a, &all, same);
}

/* The versions of entries in two indexes are unrelated. But an owner that has
 * not changed since the snapshot had its entry when the transaction read. */
static struct err *
same_owner(const struct gw_reads *r, struct arena *a, const struct cl_index *x,
    const struct sql_row *entry, bool *same)
{
	struct sql_source *src = gw_source_new(a, r->stmt);
	const struct sql_get_req rows = {
	    .table = cl_catalog_table(r->stmt->catalog, x->table),
	    .in_snapshot = true};
	struct sql_row owner = {0};
	bool found;

	TRY(src->ops->get(
	    src, a, &rows, &entry->vals[0].u.s, 1, &owner, &found));
	*same = found && owner.stamp <= r->snapshot->kept.stamp;
	return NULL;
}

struct err *
gw_reads_same_entries(const struct gw_reads *r, struct arena *a,
    const struct cl_index *x, struct sql_scan_req range, uint64_t n, bool *same)
{
	struct sql_source *src = gw_source_new(a, r->stmt);
	uint32_t owner = x->entries->n_columns;
	struct sql_scan *scan;
	struct sql_row entry;
	bool more = true;
	struct err *e;

	range.table = x->entries;
	range.columns = &owner;
	range.n_columns = 1;
	range.in_snapshot = true;
	TRY(src->ops->scan_open(src, a, &range, &scan));
	do {
		e = src->ops->scan_next(scan, a, &entry, &more);
		*same = !e && more == (n-- > 0);
		if (*same && more)
			e = same_owner(r, a, x, &entry, same);
	} while (!e && *same && more);
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(scan);
	return e;
}
