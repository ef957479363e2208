/* Snapshots of the catalog, and the changes between them. A snapshot is a set
 * of persistent trees, so a new one costs only what it changes. */
#include "cluster/catalog.h"

#include <stdlib.h>

#include "cluster/catalog_int.h"
#include "cluster/msg.h"

#define CATALOG_MAGIC 0x43544c47u
/* Deletions are remembered up to this number, or that of the live objects. A
 * process that is further behind fetches a whole snapshot. */
#define DELETED_MIN 1024u

/* The entries of one cl_catalog_apply share an arena, so that a whole catalog
 * is one arena and not thousands. */
struct cl_catalog_batch {
	struct arena *arena;
	size_t entries; /* that some tree still has */
};

/* ---- lifetime ---- */

struct cl_catalog *
cl_catalog_new(void)
{
	struct arena *a = arena_new(NULL, "catalog");
	struct cl_catalog *c = NEW(a, struct cl_catalog);

	c->magic = CATALOG_MAGIC;
	c->refs = 1;
	c->arena = a;
	return c;
}

struct cl_catalog *
cl_catalog_ref(struct cl_catalog *c)
{
	ASSERT(c->magic == CATALOG_MAGIC && c->refs);
	c->refs++;
	return c;
}

void
cl_catalog_unref(struct cl_catalog *c)
{
	if (!c)
		return;
	ASSERT(c->magic == CATALOG_MAGIC && c->refs);
	if (--c->refs)
		return;
	for (unsigned k = 0; k <= CL_KIND_MAX; k++)
		tree_free(c->live[k]);
	for (unsigned l = 0; l < CL_LINKS; l++)
		tree_free(c->links[l]);
	tree_free(c->deleted);
	c->magic = 0;
	arena_free(c->arena);
}

static void
unref_ev(void *arg)
{
	cl_catalog_unref(arg);
}

void
cl_catalog_keep(struct cl_catalog *c, struct arena *a)
{
	arena_cleanup(a, unref_ev, c);
}

uint64_t
cl_catalog_version(const struct cl_catalog *c)
{
	return c->version;
}

uint64_t
cl_catalog_floor(const struct cl_catalog *c)
{
	return c->floor;
}

size_t
cl_catalog_count(const struct cl_catalog *c)
{
	size_t n = tree_count(c->deleted);

	for (unsigned k = 0; k <= CL_KIND_MAX; k++)
		n += tree_count(c->live[k]);
	return n;
}

/* ---- apply ---- */

static void
entry_release(struct tree_item *item)
{
	struct cl_catalog_batch *b = ((struct cl_catalog_entry *)item)->batch;

	if (!--b->entries)
		arena_free(b->arena);
}

/* A copy is the decoding of the encoding: it shares no byte. */
static struct cl_catalog_entry *
entry_new(struct cl_catalog_batch *b, const struct cl_object *o)
{
	struct cl_catalog_entry *e = NEW(b->arena, struct cl_catalog_entry);
	struct cl_object_change change;
	struct err *err;

	cl_change_of(b->arena, o, &change);
	err = cl_change_object(b->arena, &change, &e->o);
	ASSERT(!err && (unsigned)o->kind <= CL_KIND_MAX);
	e->item =
	    (struct tree_item){.version = o->version, .release = entry_release};
	e->batch = b;
	b->entries++;
	return e;
}

/* The definition in the object if it has entry rows, or NULL. */
static struct cl_index *
with_entries(struct cl_object *o)
{
	if (o->kind == CL_ENTRY_TABLE &&
	    o->u.entry_table.state != CL_ENTRIES_FAILED)
		return &o->u.entry_table.def;
	return o->kind == CL_INDEX && cl_index_has_entries(&o->u.index) &&
		       o->u.index.state != CL_INDEX_FAILED
		   ? &o->u.index
		   : NULL;
}

/* An index's table must be in its final state already. */
static void
put(struct cl_catalog *c, struct cl_catalog_batch *b, const struct cl_object *o)
{
	struct cl_catalog_entry *e = entry_new(b, o);
	struct tree_item *old = tree_get(c->live[o->kind], o->id);
	uint64_t key = cl_pair_key(o->kind, o->id);
	struct cl_index *x = with_entries(&e->o);
	const struct cl_object *t;

	if (old)
		cl_links_update(c, old, false);
	if (e->o.deleted) {
		tree_put(&c->deleted, key, &e->item);
		tree_remove(&c->live[e->o.kind], e->o.id);
		return;
	}
	if (x && (t = cl_find(c, CL_TABLE, x->table)))
		x->entries = cl_index_entries(b->arena, &t->u.table, x);
	tree_put(&c->live[e->o.kind], e->o.id, &e->item);
	tree_remove(&c->deleted, key);
	cl_links_update(c, &e->item, true);
}

/* The entries of a unique index point into its table, so they change with it.
 */
static void
put_table(struct cl_catalog *c, struct cl_catalog_batch *b,
    const struct cl_object *table)
{
	const struct cl_object *o;

	put(c, b, table);
	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_INDEXES, table->id, &at));)
		if (cl_index_has_entries(&o->u.index))
			put(c, b, o);
	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_ENTRY_TABLES, table->id, &at));)
		put(c, b, o);
}

static int
version_sort(const void *x, const void *y)
{
	uint64_t a = *(const uint64_t *)x, b = *(const uint64_t *)y;

	return a < b ? -1 : a > b;
}

/* Forgets the older half of the deleted objects when there are too many, and
 * raises the floor to the newest one forgotten. */
static void
forget_deleted(struct cl_catalog *c)
{
	size_t n = tree_count(c->deleted), k = 0;
	const struct tree_item *item;
	uint64_t *versions;

	if (n <= DELETED_MIN || n <= cl_catalog_count(c) / 2)
		return;
	versions = NEW_N(c->arena, uint64_t, n);
	for (uint64_t key = 0; (item = tree_next(c->deleted, &key, 0)); key++)
		versions[k++] = item->version;
	qsort(versions, n, sizeof *versions, version_sort);
	if (versions[n / 2] > c->floor)
		c->floor = versions[n / 2];
	for (uint64_t key = 0; (item = tree_next(c->deleted, &key, 0)); key++)
		if (item->version <= c->floor)
			tree_remove(&c->deleted, key);
}

struct cl_catalog *
cl_catalog_apply(const struct cl_catalog *base, uint64_t version,
    const struct cl_object *const *objects, size_t n)
{
	struct cl_catalog *c = cl_catalog_new();
	struct cl_catalog_batch *b;
	struct arena *a;

	ASSERT(version >= base->version);
	c->version = version;
	c->floor = base->version ? base->floor : version;
	for (unsigned k = 0; k <= CL_KIND_MAX; k++)
		c->live[k] = tree_copy(base->live[k]);
	for (unsigned l = 0; l < CL_LINKS; l++)
		c->links[l] = tree_copy(base->links[l]);
	c->deleted = tree_copy(base->deleted);
	if (!n)
		return c;
	a = arena_new(NULL, "catalog objects");
	b = NEW(a, struct cl_catalog_batch);
	b->arena = a;
	for (size_t i = 0; i < n; i++)
		if (objects[i]->kind == CL_TABLE)
			put_table(c, b, objects[i]);
	for (size_t i = 0; i < n; i++)
		if (objects[i]->kind != CL_TABLE)
			put(c, b, objects[i]);
	forget_deleted(c);
	return c;
}

/* ---- changes ---- */

const struct cl_object *
cl_catalog_next_change(
    const struct cl_catalog *c, enum cl_kind kind, uint64_t since, size_t *at)
{
	uint64_t id = *at, key = cl_pair_key(kind, 0) + *at;
	const struct cl_object *o, *gone;

	ASSERT((unsigned)kind <= CL_KIND_MAX && since < UINT64_MAX);
	o = cl_item_object(tree_next(c->live[kind], &id, since + 1));
	gone = cl_item_object(tree_next(c->deleted, &key, since + 1));
	if (gone && gone->kind == kind && (!o || gone->id < o->id))
		o = gone;
	if (o)
		*at = (size_t)o->id + 1;
	return o;
}

size_t
cl_catalog_changes(const struct cl_catalog *c, uint64_t since,
    const struct cl_object **out, size_t max)
{
	size_t n = 0;

	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++) {
		const struct cl_object *o;
		size_t at = 0;

		while (n < max &&
		       (o = cl_catalog_next_change(c, kind, since, &at)))
			out[n++] = o;
	}
	return n;
}
