#include "gateway/txn/fence.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/source.h"
#include "gateway/lock/uses.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/deferred.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/foreign_period.h"
#include "sql/constraint/foreign_route.h"

/* The foreign keys that refer to rows of one table. */
struct fenced_table {
	uint32_t n, cap;
	const struct sql_foreign **keys;
};

/* A key that goes, and one of those that may refer to it. */
struct item {
	const struct sql_foreign *k;
	struct str key;
};

struct gw_fence {
	struct gw_stmt *stmt;
	const struct ex_env *ex;
	struct arena *arena;
	struct gw_overlay_view view;
	const struct gw_overlay *overlay; /* set with the first item */
	struct cl_catalog *catalog;
	struct map *tables;
	const struct fenced_table *recent; /* the one looked up last, or NULL */
	uint32_t recent_id;
	struct item *items;
	uint32_t n, cap;
};

struct gw_fence *
gw_fence_new(struct gw_stmt *s, struct arena *a, const struct ex_env *ex,
    struct gw_overlay_view v)
{
	struct gw_fence *f = NEW(a, struct gw_fence);

	f->stmt = s;
	f->ex = ex;
	f->arena = a;
	f->view = v;
	f->catalog = gw_catalog_retain(gw_view_now(s->view, s->worker), a);
	f->tables = map_new(a);
	return f;
}

/* ---- disabled foreign keys ---- */

static bool
was_off(const struct gw_row_change *c, const struct cl_foreign *def)
{
	for (uint16_t set = c->keys_off; set;) {
		const struct gw_key_off *last =
		    &gw_overlay_keys_off(c->table->owner)->sets[set - 1];

		if (last->oid == cl_foreign_oid(def))
			return true;
		set = last->rest;
	}
	return false;
}

/* If the numbers run out, COMMIT checks the key as an enabled one. */
static void
note_off(struct gw_row_change *c, const struct cl_foreign *def)
{
	struct gw_keys_off *all = gw_overlay_keys_off(c->table->owner);
	uint32_t set = all->n;

	if (was_off(c, def))
		return;
	while (set && (all->sets[set - 1].oid != cl_foreign_oid(def) ||
			  all->sets[set - 1].rest != c->keys_off))
		set--;
	if (!set && all->n < UINT16_MAX) {
		all->sets = arena_more(gw_overlay_arena(c->table->owner),
		    all->sets, all->n, &all->cap, sizeof *all->sets);
		all->sets[all->n] =
		    (struct gw_key_off){cl_foreign_oid(def), c->keys_off};
		set = ++all->n;
	}
	if (set)
		c->keys_off = (uint16_t)set;
}

/* Whether only a later run of the deferred checks searches for the children.
 * That run meets the parent's hold (session/txn/txn_deferred.c). A program of
 * release 0.5.0 waits before it locks more rows, and so cannot deadlock there.
 */
static bool
searches_later(
    struct arena *a, const struct sql_env *env, const struct cl_foreign *def)
{
	return def->deferrable && def->on_delete == CL_NO_ACTION &&
	       def->on_update == CL_NO_ACTION &&
	       sql_deferred_waits(env->deferred, cl_foreign_oid(def),
		   def->initially_deferred) &&
	       !sql_deferred_is_running(env->deferred) &&
	       !sql_written_for(a, env, SQL_RELEASE_11);
}

struct err *
gw_fence_mark_parent(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_table *t,
    struct gw_row_change *c)
{
	uint32_t id = t->index ? t->index->table : t->id;
	const struct cl_table *parent = cl_catalog_table(env->catalog, id);
	const struct cl_foreign *def;
	bool referenced = false;

	c->unfenced = env->replica;
	for (size_t at = 0; (def = cl_foreign_to_rows(env->catalog, id, &at));)
		if (def->parent_disabled)
			note_off(c, def);
		else if (!searches_later(a, env, def))
			referenced |= cl_foreign_key_in(
					  env->catalog, def, parent) == t->id;
	if (!referenced || c->unfenced)
		return NULL;
	TRY(gw_view_may_remove(s, a, parent));
	return gw_uses_reach_write(s, a, parent, true);
}

struct err *
gw_fence_before_batch(
    struct gw_stmt *s, struct arena *a, const struct sql_get_req *what)
{
	return what->lock.relies && what->lock.strength == SQL_ROW_UPDATE &&
		       !what->untouched
		   ? gw_view_may_remove(s, a, what->table)
		   : NULL;
}

void
gw_fence_mark_child(const struct sql_env *env, const struct cl_table *t,
    const struct gw_row_change *old, struct gw_row_change *c)
{
	const struct cl_foreign *def;
	bool checked = false;

	c->keys_off = old->value.len ? old->keys_off : 0;
	for (size_t at = 0; (def = cl_foreign_of(env->catalog, t->id, &at));)
		if (def->child_disabled)
			note_off(c, def);
		else
			checked = !env->replica;
	c->unfenced = !checked || (old->value.len && old->unfenced);
}

/* ---- what goes ---- */

/* No other transaction has relied on a foreign key that this one has added. A
 * rewrite gives a key a new id, so only the hold of its OID tells. */
static bool
is_own_key(const struct gw_fence *f, const struct cl_foreign *def)
{
	const struct gw_stmt *s = f->stmt;
	uint32_t oid = cl_object_oid(cl_find(f->catalog, CL_FOREIGN, def->id));
	struct cl_hold h;

	return s->view && s->view->txn &&
	       cl_hold_read(f->arena,
		   cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, oid),
		   &h) &&
	       h.txn == s->view->txn && h.created && !h.exposed;
}

static struct err *
table_of(struct gw_fence *f, const struct cl_table *rows,
    const struct fenced_table **out)
{
	struct fenced_table *t = map_get(f->tables, MAP_KEY(&rows->id));
	uint32_t id = rows->index ? rows->index->table : rows->id;
	const struct cl_foreign *def;

	*out = t;
	if (t)
		return NULL;
	*out = t = NEW(f->arena, struct fenced_table);
	map_put(f->tables, MAP_KEY(&rows->id), t);
	for (size_t at = 0; (def = cl_foreign_to_rows(f->catalog, id, &at));) {
		const struct cl_table *parent =
		    cl_catalog_table(f->catalog, id);
		struct sql_foreign *k;

		if (def->parent_disabled || is_own_key(f, def) ||
		    cl_foreign_key_in(f->catalog, def, parent) != rows->id ||
		    (def->parent != id && mutate("partition_unfenced")))
			continue;
		TRY(sql_foreign_open(f->arena, f->ex, f->catalog, def, &k));
		t->keys =
		    arena_more(f->arena, t->keys, t->n, &t->cap, sizeof k);
		TRY(sql_foreign_in_partition(k, parent, &t->keys[t->n++]));
	}
	return NULL;
}

static void
add(struct gw_fence *f, const struct sql_foreign *k, struct str key)
{
	f->items =
	    arena_more(f->arena, f->items, f->n, &f->cap, sizeof *f->items);
	f->items[f->n++] = (struct item){k, key};
}

struct err *
gw_fence_add(struct gw_fence *f, const struct gw_row_change *c, bool *fenced)
{
	const struct fenced_table *t = f->recent;

	*fenced = false;
	if (c->idle || c->value.len || c->unfenced)
		return NULL;
	if (!t || f->recent_id != c->table->t->id)
		TRY(table_of(f, c->table->t, &t));
	f->recent = t;
	f->recent_id = c->table->t->id;
	for (uint32_t i = 0; i < t->n; i++) {
		if (was_off(c, t->keys[i]->f))
			continue;
		add(f, t->keys[i], c->key);
		f->overlay = c->table->owner;
		*fenced = true;
	}
	return NULL;
}

/* A search of an index, in milliseconds, against a megabyte in a second. */
#define LOOK_BYTES 4096u

size_t
gw_fence_bytes(const struct gw_fence *f)
{
	return (size_t)f->n * LOOK_BYTES;
}

bool
gw_fence_is_outdated(const struct gw_fence *f)
{
	for (uint32_t i = 0; f && i < f->n; i++) {
		const struct cl_catalog *now =
		    gw_view_now(f->stmt->view, f->stmt->worker);
		const struct sql_foreign *k = f->items[i].k;
		const struct cl_table *t = cl_catalog_table(now, k->child->id);
		const struct cl_index *x =
		    k->index ? cl_catalog_index(now, k->index->id) : NULL;

		if (t && (t->version != k->child->version ||
			     (k->index && (!x || x->state != CL_INDEX_PUBLIC))))
			return true;
	}
	return false;
}

/* ---- looking ---- */

/* Does the child, which refers to a key that goes, still refer to it when the
 * write set is done with it? That it is changed there may have another reason
 * than this key: it may have come between the looks for two of its parents. */
static struct err *
refers(const struct gw_fence *f, const struct sql_foreign *k, struct arena *a,
    const struct sql_row *child, bool *still)
{
	const struct gw_row_change *c =
	    gw_overlay_find(f->view, k->child->id, child->key);
	struct val *row, vals[CL_KEY_COLUMNS_MAX];
	struct str was, is;

	*still = !c;
	if (!c || !c->value.len || c->unfenced || was_off(c, k->f))
		return NULL;
	TRY(ex_table_read_stored(a, c->table->t, child->key, c->value,
	    k->f->columns, k->f->n_columns, vals));
	row = NEW_N(a, struct val, k->child->n_columns + 1);
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		row[k->at[i]] = vals[i];
	TRY(sql_foreign_of_child(a, k, child->vals, &was));
	TRY(sql_foreign_of_child(a, k, row, &is));
	*still = str_eq(was, is);
	return NULL;
}

/* The transaction may have deleted a key from one table and then changed the
 * partitions. Clears *orphan if another partition has the child's parent. */
static struct err *
check_elsewhere(const struct gw_fence *f, const struct sql_foreign *k,
    struct arena *a, const struct sql_row *child, bool *orphan)
{
	const struct cl_foreign *def =
	    &cl_find(f->catalog, CL_FOREIGN, k->f->id)->u.foreign;
	const struct gw_row_change *own;
	const struct sql_foreign *in;
	struct sql_foreign *top;
	struct str key;
	bool found;

	if (def->parent == k->parent->id)
		return NULL;
	TRY(sql_foreign_open(a, f->ex, f->catalog, def, &top));
	TRY(sql_foreign_of_child(a, top, child->vals, &key));
	in = top;
	TRY(sql_foreign_route(a, &in, &key));
	if (!in || in->parent->id == k->parent->id)
		return NULL;
	own = gw_overlay_find(f->view, in->key->id, key);
	found = own && own->value.len;
	if (!own)
		TRY(sql_foreign_parents(
		    in, gw_source_new(a, f->stmt), a, &key, 1, false, &found));
	*orphan = !found;
	return NULL;
}

/* The classes of which the write set adds a key, or requires one to stay. */
static struct err *
list_kept_classes(const struct gw_fence *f, const struct sql_foreign *k,
    struct arena *a, struct map **kept)
{
	const struct gw_overlay *o = f->overlay;

	*kept = map_new(a);
	for (const struct gw_row_change *c = gw_overlay_newest(o); c;
	     c = c->older) {
		struct str name = c->key;

		if (c->table->t->id != k->key->id ||
		    gw_overlay_any(o, k->key->id, c->key) != c ||
		    (c->idle
			    ? c->cond != GW_IF_PRESENT && c->cond != GW_IF_STAMP
			    : !c->value.len))
			continue;
		TRY(sql_foreign_class(a, k, &name));
		map_put(*kept, name, *kept);
	}
	return NULL;
}

static struct err *
check_class(const struct map *kept, const struct sql_foreign *k,
    struct arena *a, const struct sql_row *child, bool *orphan)
{
	struct str name;

	TRY(sql_foreign_of_child(a, k, child->vals, &name));
	TRY(sql_foreign_class(a, k, &name));
	*orphan = !map_get(kept, name);
	return NULL;
}

/* Children that the write set leaves with one of the keys. */
static struct err *
others(const struct gw_fence *f, const struct sql_foreign *k, struct arena *a,
    const struct sql_children_req *req, bool *found)
{
	struct sql_source *src = gw_source_new(a, f->stmt);
	struct arena *row_arena = arena_new(a, "row");
	struct sql_children *c = NULL;
	struct err *e = sql_children_open(k, src, a, req, &c);
	struct map *kept = NULL;
	bool more = true;

	while (!e && more && !*found) {
		struct sql_row row;

		arena_reset(row_arena);
		e = sql_children_next(c, row_arena, &row, &more);
		if (!e && more)
			e = refers(f, k, row_arena, &row, found);
		if (!e && *found && k->loose && !kept)
			e = list_kept_classes(f, k, a, &kept);
		if (!e && *found && kept)
			e = check_class(kept, k, row_arena, &row, found);
		/* A key from before a rewrite has no current partitions. */
		if (!e && *found && cl_catalog_table(f->catalog, k->child->id))
			e = check_elsewhere(f, k, row_arena, &row, found);
	}
	sql_children_close(c);
	return e;
}

/* Opens the committed form of a key whose child table the transaction has
 * rewritten. Leaves *out alone for other keys. */
static struct err *
open_before_rewrite(const struct gw_fence *f, const struct sql_foreign *k,
    struct arena *a, const struct sql_foreign **out)
{
	struct gw_worker *w = f->stmt->worker;
	struct cl_catalog *c = gw_catalog_retain(gw_view_now(w->view, w), a);
	const struct cl_table *parent = cl_catalog_table(c, k->parent->id);
	uint32_t oid = cl_object_oid(cl_find(f->catalog, CL_FOREIGN, k->f->id));
	const struct cl_foreign *def;
	struct sql_foreign *top;

	if (!parent || cl_catalog_table(c, k->child->id))
		return NULL;
	for (size_t at = 0; (def = cl_foreign_to_rows(c, parent->id, &at));)
		if (cl_object_oid(cl_find(c, CL_FOREIGN, def->id)) == oid &&
		    cl_foreign_key_in(c, def, parent) == k->key->id) {
			TRY(sql_foreign_open(a, f->ex, c, def, &top));
			return sql_foreign_in_partition(top, parent, out);
		}
	return NULL;
}

/* A rewrite stores the transaction's own rows like those of others. But others
 * have written only the old table, so their children must be there too. */
static struct err *
check_before_rewrite(const struct gw_fence *f, const struct sql_foreign *k,
    struct arena *a, const struct sql_children_req *req, bool *found)
{
	const struct sql_foreign *old = NULL;

	TRY(open_before_rewrite(f, k, a, &old));
	*found = !old;
	return old ? others(f, old, a, req, found) : NULL;
}

/* The periods of which the write set adds a parent. No other transaction can
 * add one where this one has removed another. */
static struct err *
list_added_periods(const struct gw_fence *f, const struct sql_foreign *k,
    struct arena *a, struct sql_periods **added)
{
	const struct gw_overlay *o = f->overlay;

	*added = sql_periods_new(a, k);
	for (const struct gw_row_change *c = gw_overlay_newest(o); c;
	     c = c->older)
		if (c->table->t->id == k->key->id && !c->idle && c->value.len &&
		    gw_overlay_any(o, k->key->id, c->key) == c)
			TRY(sql_periods_add(*added, c->key));
	return NULL;
}

/* All keys that go and that one foreign key is about, from item `first` on. */
static struct err *
look_for(const struct gw_fence *f, uint32_t first, struct arena *a, bool *found)
{
	const struct sql_foreign *k = f->items[first].k;
	struct str *keys = NEW_N(a, struct str, f->n - first);
	struct sql_periods *added = NULL;
	uint32_t n = 0;

	if (k->f->period)
		TRY(list_added_periods(f, k, a, &added));
	for (uint32_t i = first; i < f->n; i++)
		if (f->items[i].k == k)
			keys[n++] = f->items[i].key;
	for (uint32_t at = 0; at < n && !*found;) {
		struct sql_children_req req = {.keys = &keys[at],
		    .n_keys = sql_children_most(&keys[at], n - at),
		    .cover = added};

		TRY(others(f, k, a, &req, found));
		if (*found)
			TRY(check_before_rewrite(f, k, a, &req, found));
		at += req.n_keys;
	}
	return NULL;
}

/* A change that gives a child table a new id leaves the parent's version alone,
 * so no node would refuse this commit. But the change has been announced to the
 * old table's leaders before the new one can get other references. So if the
 * search may have missed one, its replies have shown a catalog that has the
 * parent's hold or lacks the old table. See model key_hold.pml. */
static struct err *
check_children_current(const struct gw_fence *f, struct arena *a)
{
	struct gw_stmt *s = f->stmt;
	struct gw_catalog *c = s->worker->catalog;
	const struct sql_foreign *k = NULL;

	if (!mutate("fence_catalog_behind") &&
	    !gw_catalog_wait(c, gw_catalog_shown(c), s->deadline_us))
		return gw_stmt_unreached(
		    s, a, "No node sent the newest catalog.");
	for (uint32_t i = 0; i < f->n; i++) {
		if (f->items[i].k == k)
			continue;
		k = f->items[i].k;
		if (!mutate("fence_passes_hold"))
			TRY(gw_view_may_remove(s, a, k->parent));
		if (!cl_id_is_temp(k->child->id) &&
		    !cl_catalog_table(
			gw_view_now(s->view, s->worker), k->child->id))
			return gw_propose_stale(s, a);
	}
	return NULL;
}

struct err *
gw_fence_look(void *fence, struct arena *a, bool *fine)
{
	struct gw_fence *f = fence;
	struct map *looked = map_new(a);
	bool found = false;

	for (uint32_t i = 0; i < f->n && !found; i++) {
		if (map_get(looked, MAP_KEY(&f->items[i].k)))
			continue;
		map_put(looked, MAP_KEY(&f->items[i].k), f);
		TRY(look_for(f, i, a, &found));
	}
	*fine = !found;
	return f->n && !found ? check_children_current(f, a) : NULL;
}
