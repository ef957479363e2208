/* Snapshots of the catalog, and the changes between them. A snapshot is a set
 * of persistent trees, so a new one costs only what it changes. Threads may
 * share the trees and their objects, which therefore never change. */
#include "cluster/catalog.h"

#include "base/order.h"

#include <stdlib.h>

#include "base/arena_sized.h"
#include "cluster/acl_index.h"
#include "cluster/catalog_build.h"
#include "cluster/catalog_int.h"
#include "cluster/msg.h"

#define CATALOG_MAGIC 0x43544c47u
/* A snapshot remembers as many deletions as it has live objects, within these
 * bounds. A process that is further behind fetches a whole snapshot. */
#define DELETED_MIN 1024u
#define DELETED_MAX 32768u
/* Most objects fit in one block of this size, where they are measured exactly.
 */
#define SCRATCH_BYTES 16384u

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

void
cl_catalog_unref_ev(void *arg)
{
	cl_catalog_unref(arg);
}

void
cl_catalog_keep(struct cl_catalog *c, struct arena *a)
{
	arena_cleanup(a, cl_catalog_unref_ev, c);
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

struct builder {
	struct cl_catalog *catalog;
	struct arena *scratch; /* is reset after each object */
	struct arena *entries; /* each entry is detached from it */
};

static void
entry_release(struct tree_item *item)
{
	arena_detached_free(((struct cl_catalog_entry *)item)->memory);
	arena_loose_free(item);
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

/* Fills a zeroed entry, which points into `a` and into the change's body. */
static struct err *
entry_decode(const struct cl_catalog *c, struct arena *a,
    struct cl_object_change change, struct cl_catalog_entry *e)
{
	const struct cl_object *t;
	struct cl_index *x;

	TRY(cl_change_object(a, &change, &e->o));
	if ((unsigned)e->o.kind > CL_KIND_MAX)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed catalog change of object %u", change.id);
	x = e->o.deleted ? NULL : with_entries(&e->o);
	if (x && (t = cl_find(c, CL_TABLE, x->table)))
		x->entries = cl_index_entries(a, &t->u.table, x);
	if (!e->o.deleted)
		e->acls = cl_acl_indexes_new(a, &e->o);
	e->item.version = change.version;
	e->item.release = entry_release;
	return NULL;
}

static void
put_entry(struct cl_catalog *c, struct cl_catalog_entry *e)
{
	struct tree **live = &c->live[e->o.kind];
	struct tree_item *old = tree_get(*live, e->o.id);
	uint64_t key = cl_pair_key(e->o.kind, e->o.id);

	/* Most links stay, and are cheaper to replace than to remove and add.
	 */
	if (old)
		cl_stamps_update(c, cl_item_object(old), false);
	if (!e->o.deleted)
		cl_links_update(c, &e->item, true);
	if (old)
		cl_links_update(c, old, false);
	if (e->o.deleted) {
		tree_put(&c->deleted, key, &e->item);
		tree_remove(live, e->o.id);
		return;
	}
	tree_put(live, e->o.id, &e->item);
	tree_remove(&c->deleted, key);
	cl_stamps_update(c, &e->o, true);
}

static void put_object(struct builder *b, const struct cl_object *o);

/* The entries of a unique index point into its table, so they change with it.
 */
static void
renew_entries(struct builder *b, uint32_t table)
{
	const struct cl_catalog *c = b->catalog;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(c, CL_LINK_INDEXES, table, &at));)
		if (cl_index_has_entries(&o->u.index))
			put_object(b, o);
	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_ENTRY_TABLES, table, &at));)
		put_object(b, o);
}

/* The first decoding checks and measures the object. It then gets a block of
 * that size, so that no object keeps the memory of a replaced one. */
static struct err *
put(struct builder *b, struct cl_object_change change)
{
	size_t before = arena_used(b->scratch);
	struct cl_catalog_entry trial = {0}, *e;
	struct err *err;

	TRY(entry_decode(b->catalog, b->scratch, change, &trial));
	e = arena_reserve(b->entries, sizeof *e + change.body.len,
	    arena_used(b->scratch) - before);
	if (change.body.len)
		change.body.p = memcpy(e + 1, change.body.p, change.body.len);
	err = entry_decode(b->catalog, b->entries, change, e);
	ASSERT(!err);
	e->memory = arena_detach(b->entries);
	arena_reset(b->scratch);
	put_entry(b->catalog, e);
	if (change.kind == CL_TABLE)
		renew_entries(b, change.id);
	return NULL;
}

static void
put_object(struct builder *b, const struct cl_object *o)
{
	struct cl_object_change change;
	struct err *err;

	cl_change_of(b->scratch, o, &change);
	err = put(b, change);
	ASSERT(!err);
}

/* Forgets the older half of the deleted objects when there are too many, and
 * raises the floor to the newest one forgotten. */
static void
forget_deleted(struct cl_catalog *c)
{
	size_t n = tree_count(c->deleted), k = 0;
	const struct tree_item *item;
	uint64_t *versions;

	if (n <= DELETED_MIN ||
	    (n <= DELETED_MAX && n <= cl_catalog_count(c) / 2))
		return;
	versions = NEW_N(c->arena, uint64_t, n);
	for (uint64_t key = 0; (item = tree_next(c->deleted, &key, 0)); key++)
		versions[k++] = item->version;
	qsort(versions, n, sizeof *versions, order_u64);
	if (versions[n / 2] > c->floor)
		c->floor = versions[n / 2];
	for (uint64_t key = 0; (item = tree_next(c->deleted, &key, 0)); key++)
		if (item->version <= c->floor)
			tree_remove(&c->deleted, key);
}

struct cl_catalog *
cl_catalog_derive(const struct cl_catalog *base, uint64_t version)
{
	struct cl_catalog *c = cl_catalog_new();

	c->version = c->floor = version;
	if (!base)
		return c;
	ASSERT(version >= base->version);
	if (base->version)
		c->floor = base->floor;
	for (unsigned k = 0; k <= CL_KIND_MAX; k++)
		c->live[k] = tree_copy(base->live[k]);
	for (unsigned l = 0; l < CL_LINKS; l++)
		c->links[l] = tree_copy(base->links[l]);
	memcpy(c->stamps, base->stamps, sizeof c->stamps);
	c->deleted = tree_copy(base->deleted);
	return c;
}

static struct builder
builder_begin(struct cl_catalog *c)
{
	ASSERT(c->magic == CATALOG_MAGIC && c->refs == 1);
	return (struct builder){c,
	    arena_new_sized(NULL, "catalog scratch", SCRATCH_BYTES),
	    arena_new(NULL, "catalog objects")};
}

static void
builder_end(struct builder *b)
{
	arena_free(b->scratch);
	arena_free(b->entries);
	forget_deleted(b->catalog);
}

/* Tables go first, so that an index is not decoded again for its table. */
void
cl_catalog_add(
    struct cl_catalog *c, const struct cl_object *const *objects, size_t n)
{
	struct builder b = builder_begin(c);

	for (size_t i = 0; i < n; i++)
		if (objects[i]->kind == CL_TABLE)
			put_object(&b, objects[i]);
	for (size_t i = 0; i < n; i++)
		if (objects[i]->kind != CL_TABLE)
			put_object(&b, objects[i]);
	builder_end(&b);
}

struct err *
cl_catalog_add_changes(struct cl_catalog *c, struct arena *a,
    const struct cl_object_change *changes, size_t n)
{
	struct builder b = builder_begin(c);
	struct err *e = NULL;

	for (size_t i = 0; !e && i < n; i++)
		e = put(&b, changes[i]);
	e = e ? err_copy(a, e) : NULL;
	builder_end(&b);
	return e;
}

struct cl_catalog *
cl_catalog_apply(const struct cl_catalog *base, uint64_t version,
    const struct cl_object *const *objects, size_t n)
{
	struct cl_catalog *c = cl_catalog_derive(base, version);

	if (n)
		cl_catalog_add(c, objects, n);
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
