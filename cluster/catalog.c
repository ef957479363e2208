/* Snapshots of the catalog: two sorted arrays of pointers to objects that
 * snapshots share.  Objects of one cl_catalog_apply live and die together in a
 * batch, so a whole catalog is one arena and not thousands. */
#include "cluster/catalog.h"

#include <stdlib.h>

#include "base/map.h"
#include "cluster/msg.h"
#include "cluster/roles.h"

#define CATALOG_MAGIC 0x43544c47u
/* Deleted objects remembered, newest first; who is further behind fetches a
 * whole snapshot. */
#define DELETED_MAX 1024u

struct batch {
	struct arena *arena;
	size_t refs; /* from the arrays of snapshots */
};

struct entry {
	struct batch *batch;
	struct cl_object o;
	/* Its name, when it is found by one. */
	bool named;
	uint32_t parent;
	struct str name;
};

/* The ways from a table to the objects that name it. */
enum relation {
	INDEX_OF,
	FOREIGN_OF,
	FOREIGN_TO,
	FOREIGN_TO_KEY, /* to a table, or to the entries of a unique index */
	TRIGGER_OF,
	POLICY_OF,
	PARTITION_OF,
	RELATIONS
};

/* Hash chains over the live objects of one kind, by table and in the order of
 * their ids. A link is 1 + the place among that kind's entries; 0 ends. */
struct chains {
	uint32_t *first, *next;
	uint32_t mask;
};

struct cl_catalog {
	uint32_t magic;
	size_t refs;
	struct arena *arena;
	uint64_t version;
	uint64_t floor;
	size_t n;
	struct entry **entries; /* by (kind, id), deleted ones included */
	size_t n_deleted;
	size_t n_names;
	struct entry **names; /* live, named; by (kind, parent, name) */
	/* Every statement looks objects up. With these it visits no others. */
	uint32_t *ids;                /* of `entries` */
	size_t from[CL_KIND_MAX + 2]; /* where each kind begins in them */
	struct chains chains[RELATIONS];
};

/* ---- order ---- */

static int
id_cmp(const struct cl_object *a, enum cl_kind kind, uint32_t id)
{
	if (a->kind != kind)
		return a->kind < kind ? -1 : 1;
	return a->id < id ? -1 : a->id > id;
}

static int
name_cmp(
    const struct entry *e, enum cl_kind kind, uint32_t parent, struct str name)
{
	enum cl_kind x = cl_name_kind(e->o.kind), y = cl_name_kind(kind);

	if (x != y)
		return x < y ? -1 : 1;
	if (e->parent != parent)
		return e->parent < parent ? -1 : 1;
	return str_cmp(e->name, name);
}

static int
entry_cmp(const struct entry *a, const struct entry *b)
{
	return id_cmp(&a->o, b->o.kind, b->o.id);
}

static int
entry_name_cmp(const struct entry *a, const struct entry *b)
{
	return name_cmp(a, b->o.kind, b->parent, b->name);
}

static int
entry_sort(const void *x, const void *y)
{
	return entry_cmp(*(struct entry *const *)x, *(struct entry *const *)y);
}

static int
entry_name_sort(const void *x, const void *y)
{
	return entry_name_cmp(
	    *(struct entry *const *)x, *(struct entry *const *)y);
}

/* First entry not below (kind, id); may be n. */
static size_t
search(struct entry *const *v, size_t n, enum cl_kind kind, uint32_t id)
{
	size_t lo = 0;

	while (lo < n) {
		size_t mid = lo + (n - lo) / 2;

		if (id_cmp(&v[mid]->o, kind, id) < 0)
			lo = mid + 1;
		else
			n = mid;
	}
	return lo;
}

static struct entry *
search_exact(struct entry *const *v, size_t n, enum cl_kind kind, uint32_t id)
{
	size_t at = search(v, n, kind, id);

	return at < n && !id_cmp(&v[at]->o, kind, id) ? v[at] : NULL;
}

/* ---- lifetime ---- */

static struct cl_catalog *
snapshot_new(size_t n_max)
{
	struct arena *a = arena_new(NULL, "catalog");
	struct cl_catalog *c = NEW(a, struct cl_catalog);

	c->magic = CATALOG_MAGIC;
	c->refs = 1;
	c->arena = a;
	c->entries = NEW_N(a, struct entry *, n_max + 1);
	c->names = NEW_N(a, struct entry *, n_max + 1);
	return c;
}

struct cl_catalog *
cl_catalog_new(void)
{
	return snapshot_new(0);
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
	for (size_t i = 0; i < c->n; i++) {
		struct batch *b = c->entries[i]->batch;

		if (!--b->refs)
			arena_free(b->arena);
	}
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
	return c->n;
}

/* ---- access paths ---- */

static enum cl_kind
kind_of(enum relation r)
{
	static const enum cl_kind kinds[RELATIONS] = {[INDEX_OF] = CL_INDEX,
	    [FOREIGN_OF] = CL_FOREIGN,
	    [FOREIGN_TO] = CL_FOREIGN,
	    [FOREIGN_TO_KEY] = CL_FOREIGN,
	    [TRIGGER_OF] = CL_TRIGGER,
	    [POLICY_OF] = CL_POLICY,
	    [PARTITION_OF] = CL_TABLE};

	return kinds[r];
}

static uint32_t
table_of(const struct cl_object *o, enum relation r)
{
	const struct cl_foreign *f = &o->u.foreign;

	if (r == INDEX_OF)
		return o->u.index.table;
	if (r == TRIGGER_OF)
		return o->u.trigger.relation;
	if (r == POLICY_OF)
		return o->u.policy.table;
	if (r == PARTITION_OF)
		return o->unnamed ? 0 : o->u.table.partitioning.parent;
	if (r == FOREIGN_OF)
		return f->table;
	return r == FOREIGN_TO_KEY && f->key ? f->key : f->parent;
}

static uint32_t
bucket_of(const struct chains *h, uint32_t table)
{
	return (uint32_t)(table * UINT64_C(0x9e3779b97f4a7c15) >> 32) & h->mask;
}

static void
make_chains(struct cl_catalog *c, enum relation r)
{
	struct chains *h = &c->chains[r];
	size_t from = c->from[kind_of(r)], n = c->from[kind_of(r) + 1] - from;

	if (!n)
		return;
	while (h->mask < n)
		h->mask = h->mask * 2 + 1;
	h->first = NEW_N(c->arena, uint32_t, (size_t)h->mask + 1);
	h->next = NEW_N(c->arena, uint32_t, n);
	while (n-- > 0) {
		const struct cl_object *o = &c->entries[from + n]->o;
		uint32_t *first;

		if (o->deleted || (r == PARTITION_OF && !table_of(o, r)))
			continue;
		first = &h->first[bucket_of(h, table_of(o, r))];
		h->next[n] = *first;
		*first = (uint32_t)n + 1;
	}
}

/* The last step in making a snapshot. */
static void
make_paths(struct cl_catalog *c)
{
	c->ids = NEW_N(c->arena, uint32_t, c->n + 1);
	for (size_t i = 0; i < c->n; i++)
		c->ids[i] = c->entries[i]->o.id;
	for (unsigned k = 0; k <= CL_KIND_MAX + 1; k++)
		c->from[k] = search(c->entries, c->n, (enum cl_kind)k, 0);
	for (enum relation r = 0; r < RELATIONS; r++)
		make_chains(c, r);
}

static const struct entry *
find_entry(const struct cl_catalog *c, enum cl_kind kind, uint32_t id)
{
	size_t lo, hi;

	if ((unsigned)kind > CL_KIND_MAX)
		return NULL;
	for (lo = c->from[kind], hi = c->from[kind + 1]; lo < hi;) {
		size_t mid = lo + (hi - lo) / 2;

		if (c->ids[mid] == id)
			return c->entries[mid];
		if (c->ids[mid] < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	return NULL;
}

/* *at is the link of the object returned last; 0 before the first. */
static const struct cl_object *
next_related(
    const struct cl_catalog *c, enum relation r, uint32_t table, size_t *at)
{
	const struct chains *h = &c->chains[r];
	size_t from = c->from[kind_of(r)], n = c->from[kind_of(r) + 1] - from;
	uint32_t link = 0;

	if (n && *at <= n)
		link = *at ? h->next[*at - 1] : h->first[bucket_of(h, table)];
	for (; link; link = h->next[link - 1]) {
		const struct cl_object *o = &c->entries[from + link - 1]->o;

		if (table_of(o, r) == table) {
			*at = link;
			return o;
		}
	}
	*at = SIZE_MAX;
	return NULL;
}

/* ---- apply ---- */

static void
add_entry(struct cl_catalog *c, struct entry *e)
{
	c->entries[c->n++] = e;
	c->n_deleted += e->o.deleted;
	e->batch->refs++;
}

/* A copy is the decoding of the encoding: it shares no byte. */
static void
copy_object(struct entry *e, const struct cl_object *o)
{
	struct cl_object_change change;
	struct err *err;

	cl_change_of(e->batch->arena, o, &change);
	err = cl_change_object(e->batch->arena, &change, &e->o);
	ASSERT(!err);
	e->named = cl_object_name(&e->o, &e->parent, &e->name);
}

/* Copies, sorted, the last of each (kind, id); *n_out of them. */
static struct entry **
batch_of(const struct cl_object *const *objects, size_t n, size_t *n_out)
{
	struct arena *a = arena_new(NULL, "catalog objects");
	struct batch *b = NEW(a, struct batch);
	struct entry *e = NEW_N(a, struct entry, n + 1);
	struct entry **v = NEW_N(a, struct entry *, n + 1);
	size_t k = 0;

	b->arena = a;
	for (size_t i = 0; i < n; i++) {
		e[i].batch = b;
		copy_object(&e[i], objects[i]);
		v[i] = &e[i];
	}
	if (n)
		qsort(v, n, sizeof(struct entry *), entry_sort);
	for (size_t i = 0; i < n; i++) {
		if (!k || entry_cmp(v[k - 1], v[i]))
			v[k++] = v[i];
		else if (v[i] > v[k - 1]) /* later in `objects` */
			v[k - 1] = v[i];
	}
	*n_out = k;
	return v;
}

static void
merge_entries(struct cl_catalog *c, const struct cl_catalog *base,
    struct entry **v, size_t n)
{
	size_t i = 0, j = 0;

	while (i < base->n || j < n) {
		int r = i == base->n ? 1
			: j == n     ? -1
				     : entry_cmp(base->entries[i], v[j]);

		add_entry(c, r < 0 ? base->entries[i] : v[j]);
		i += r <= 0;
		j += r >= 0;
	}
}

/* The base's names without those of changed objects, and the new ones. */
static void
merge_names(struct cl_catalog *c, const struct cl_catalog *base,
    struct entry **v, size_t n)
{
	struct entry **fresh = NEW_N(c->arena, struct entry *, n + 1);
	size_t k = 0, j = 0;

	for (size_t i = 0; i < n; i++)
		if (v[i]->named)
			fresh[k++] = v[i];
	if (k)
		qsort(fresh, k, sizeof(struct entry *), entry_name_sort);
	for (size_t i = 0; i < base->n_names; i++) {
		struct entry *e = base->names[i];

		if (search_exact(v, n, e->o.kind, e->o.id))
			continue;
		while (j < k && entry_name_cmp(fresh[j], e) < 0)
			c->names[c->n_names++] = fresh[j++];
		c->names[c->n_names++] = e;
	}
	while (j < k)
		c->names[c->n_names++] = fresh[j++];
}

/* The objects, and of the base the unique indexes of tables among them: what
 * their entries are changes with the table. */
static const struct cl_object *const *
with_indexes(struct arena *a, const struct cl_catalog *base,
    const struct cl_object *const *objects, size_t *n)
{
	struct map *changed = map_new(a);
	const struct cl_object **all, *o;
	size_t k = 0, at = 0;

	for (size_t i = 0; i < *n; i++)
		if (objects[i]->kind == CL_TABLE)
			map_put(changed, MAP_KEY(&objects[i]->id), changed);
	if (!map_count(changed))
		return objects;
	all = NEW_N(a, const struct cl_object *, *n + base->n);
	/* In front: if the index itself is changed, too, that counts. */
	while ((o = cl_each(base, CL_INDEX, &at)))
		if (cl_index_has_entries(&o->u.index) &&
		    map_get(changed, MAP_KEY(&o->u.index.table)))
			all[k++] = o;
	memcpy(all + k, objects, *n * sizeof *all);
	*n += k;
	return all;
}

/* Once the tables are there. */
static void
derive_entries(struct cl_catalog *c, struct entry **v, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		struct cl_index *x = &v[i]->o.u.index;
		const struct entry *t;

		if (v[i]->o.kind != CL_INDEX || v[i]->o.deleted ||
		    !cl_index_has_entries(x) || x->state == CL_INDEX_FAILED)
			continue;
		t = search_exact(c->entries, c->n, CL_TABLE, x->table);
		if (t && !t->o.deleted)
			x->entries = cl_index_entries(
			    v[i]->batch->arena, &t->o.u.table, x);
	}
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
	uint64_t *versions;
	size_t k = 0, kept = 0;

	if (c->n_deleted <= DELETED_MAX)
		return;
	versions = NEW_N(c->arena, uint64_t, c->n_deleted);
	for (size_t i = 0; i < c->n; i++)
		if (c->entries[i]->o.deleted)
			versions[k++] = c->entries[i]->o.version;
	qsort(versions, k, sizeof *versions, version_sort);
	if (versions[k / 2] > c->floor)
		c->floor = versions[k / 2];
	c->n_deleted = 0;
	for (size_t i = 0; i < c->n; i++) {
		struct entry *e = c->entries[i];

		if (e->o.deleted && e->o.version <= c->floor) {
			ASSERT(e->batch->refs);
			if (!--e->batch->refs)
				arena_free(e->batch->arena);
			continue;
		}
		c->n_deleted += e->o.deleted;
		c->entries[kept++] = e;
	}
	c->n = kept;
}

struct cl_catalog *
cl_catalog_apply(const struct cl_catalog *base, uint64_t version,
    const struct cl_object *const *objects, size_t n)
{
	struct cl_catalog *c = snapshot_new(base->n + n);
	struct entry **v;
	size_t k;

	ASSERT(version >= base->version);
	c->version = version;
	c->floor = base->version ? base->floor : version;
	if (!n) {
		merge_entries(c, base, NULL, 0);
		merge_names(c, base, NULL, 0);
		make_paths(c);
		return c;
	}
	objects = with_indexes(c->arena, base, objects, &n);
	v = batch_of(objects, n, &k);
	merge_entries(c, base, v, k);
	derive_entries(c, v, k);
	merge_names(c, base, v, k);
	forget_deleted(c);
	make_paths(c);
	return c;
}

size_t
cl_catalog_changes(const struct cl_catalog *c, uint64_t since,
    const struct cl_object **out, size_t max)
{
	size_t k = 0;

	for (size_t i = 0; i < c->n && k < max; i++)
		if (c->entries[i]->o.version > since)
			out[k++] = &c->entries[i]->o;
	return k;
}

/* ---- look-ups ---- */

const struct cl_object *
cl_find(const struct cl_catalog *c, enum cl_kind kind, uint32_t id)
{
	const struct entry *e = find_entry(c, kind, id);

	if (!e && kind == CL_ROLE)
		return cl_predefined_role(id);
	return e && !e->o.deleted ? &e->o : NULL;
}

static const struct cl_object *
find_name(const struct cl_catalog *c, enum cl_kind kind, uint32_t parent,
    struct str name)
{
	size_t lo = 0, hi = c->n_names;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;
		int r = name_cmp(c->names[mid], kind, parent, name);

		if (!r)
			return &c->names[mid]->o;
		if (r < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return NULL;
}

bool
cl_member_named(struct str alias)
{
	uint64_t id;

	return alias.len && alias.len <= CL_ALIAS_MAX && !str_u64(alias, &id) &&
	       !memchr(alias.p, ',', alias.len);
}

const struct cl_object *
cl_find_name(const struct cl_catalog *c, enum cl_kind kind, uint32_t parent,
    struct str name)
{
	const struct cl_object *o = find_name(c, kind, parent, name);

	if (!o && kind == CL_ROLE)
		return cl_predefined_role_named(name);
	return o && o->kind == kind ? o : NULL;
}

const struct cl_object *
cl_find_relation(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	return find_name(c, CL_TABLE, schema, name);
}

const struct cl_object *
cl_relation_by_id(const struct cl_catalog *c, uint32_t id)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_SEQUENCE, CL_INDEX, CL_VIEW};
	const struct cl_object *o = NULL;

	for (size_t i = 0; !o && i < sizeof kinds / sizeof *kinds; i++)
		o = cl_find(c, kinds[i], id);
	return o;
}

const struct cl_object *
cl_row_type_owner(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_relation_by_id(c, id);
	size_t at = 0;

	if (o)
		return o->kind == CL_TABLE || o->kind == CL_VIEW ? o : NULL;
	while ((o = cl_each(c, CL_TABLE, &at)) && o->u.table.row_type != id)
		continue;
	return id ? o : NULL;
}

/* *at is one more than the place to look at next; 0 before the first. */
const struct cl_object *
cl_each(const struct cl_catalog *c, enum cl_kind kind, size_t *at)
{
	ASSERT((unsigned)kind <= CL_KIND_MAX);
	if (!*at)
		*at = c->from[kind] + 1;
	for (size_t i = *at - 1; i < c->from[kind + 1]; i++) {
		const struct cl_object *o = &c->entries[i]->o;

		*at = i + 2;
		if (o->kind != kind)
			break;
		if (!o->deleted)
			return o;
	}
	*at = c->n + 1;
	return NULL;
}

bool
cl_catalog_is_mirror(const struct cl_catalog *c)
{
	const struct cl_object *o;
	bool some = false;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at))) {
		if (!o->u.member.witness)
			return false;
		some = true;
	}
	return some;
}

const struct cl_cluster *
cl_catalog_cluster(const struct cl_catalog *c)
{
	const struct cl_object *o = cl_find(c, CL_CLUSTER, 0);

	return o ? &o->u.cluster : NULL;
}

const struct cl_table *
cl_catalog_table(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_TABLE, id);
	const struct cl_index *x;

	if (o)
		return &o->u.table;
	x = cl_catalog_index(c, id);
	return x ? x->entries : NULL;
}

const struct cl_sequence *
cl_catalog_sequence(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_SEQUENCE, id);

	return o ? &o->u.sequence : NULL;
}

const struct cl_index *
cl_catalog_index(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_INDEX, id);

	return o ? &o->u.index : NULL;
}

const struct cl_index *
cl_index_each(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_object *o = next_related(c, INDEX_OF, table, at);

	return o ? &o->u.index : NULL;
}

const struct cl_foreign *
cl_foreign_of(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_object *o = next_related(c, FOREIGN_OF, table, at);

	return o ? &o->u.foreign : NULL;
}

const struct cl_foreign *
cl_foreign_to(const struct cl_catalog *c, uint32_t parent, size_t *at)
{
	const struct cl_object *o = next_related(c, FOREIGN_TO, parent, at);

	return o ? &o->u.foreign : NULL;
}

const struct cl_trigger *
cl_trigger_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o = next_related(c, TRIGGER_OF, oid, at);

	return o ? &o->u.trigger : NULL;
}

const struct cl_policy *
cl_policy_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o = next_related(c, POLICY_OF, oid, at);

	return o ? &o->u.policy : NULL;
}

const struct cl_table *
cl_partition_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o = next_related(c, PARTITION_OF, oid, at);

	return o ? &o->u.table : NULL;
}

/* A signature sorts directly after the name that it begins with. *at is the
 * place in `names` after the routine returned last. */
const struct cl_routine *
cl_routine_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at)
{
	const struct entry *e;

	for (size_t hi = *at ? 0 : c->n_names; *at < hi;) {
		size_t mid = *at + (hi - *at) / 2;

		if (name_cmp(c->names[mid], CL_ROUTINE, schema, name) < 0)
			*at = mid + 1;
		else
			hi = mid;
	}
	e = *at < c->n_names ? c->names[*at] : NULL;
	if (!e || e->o.kind != CL_ROUTINE || e->parent != schema ||
	    !str_eq(e->o.u.routine.name, name))
		return NULL;
	++*at;
	return &e->o.u.routine;
}

bool
cl_is_referred(const struct cl_catalog *c, uint32_t table)
{
	size_t at = 0;

	return next_related(c, FOREIGN_TO_KEY, table, &at) != NULL;
}

bool
cl_catalog_rows_of(const struct cl_catalog *c, uint32_t id, uint32_t *placement)
{
	const struct cl_table *t = cl_catalog_table(c, id);

	*placement = t ? t->placement : CL_PLACEMENT_DEFAULT;
	return t || id == CL_TABLE_OUTCOMES || cl_catalog_sequence(c, id);
}

/* The lowest id above `after` of a kind under which there may be rows;
 * UINT32_MAX: none. */
static uint32_t
id_after(const struct cl_catalog *c, enum cl_kind kind, uint32_t after)
{
	if (after == UINT32_MAX)
		return UINT32_MAX;
	for (size_t i = search(c->entries, c->n, kind, after + 1);
	     i < c->n && c->entries[i]->o.kind == kind; i++) {
		const struct cl_object *o = &c->entries[i]->o;

		if (!o->deleted && (kind != CL_INDEX || o->u.index.entries))
			return o->id;
	}
	return UINT32_MAX;
}

bool
cl_catalog_rows_next(
    const struct cl_catalog *c, uint32_t *id, uint32_t *placement)
{
	static const enum cl_kind kinds[] = {CL_TABLE, CL_INDEX, CL_SEQUENCE};
	uint32_t next =
	    *id < CL_TABLE_OUTCOMES ? CL_TABLE_OUTCOMES : UINT32_MAX;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		uint32_t of_kind = id_after(c, kinds[i], *id);

		next = of_kind < next ? of_kind : next;
	}
	*id = next;
	return cl_catalog_rows_of(c, *id, placement);
}

bool
cl_table_replaced(const struct cl_catalog *c, const struct cl_table *t)
{
	return t->index || cl_find_name(c, CL_TABLE, t->schema, t->name);
}

const struct cl_placement *
cl_catalog_placement(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_PLACEMENT, id);

	return o ? &o->u.placement : NULL;
}

const struct cl_column *
cl_table_column(const struct cl_table *t, struct str name)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *k = &t->columns[i];

		if (!(k->flags & (CL_COL_DROPPED | CL_COL_HIDDEN)) &&
		    str_eq(k->name, name))
			return k;
	}
	return NULL;
}

const struct cl_column *
cl_table_column_id(const struct cl_table *t, uint32_t id)
{
	uint32_t lo = 0, hi = t->n_columns;

	while (lo < hi) {
		uint32_t mid = lo + (hi - lo) / 2;

		if (t->columns[mid].id == id)
			return &t->columns[mid];
		if (t->columns[mid].id < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	return NULL;
}

bool
cl_table_has_key(const struct cl_table *t)
{
	const struct cl_column *first =
	    t->n_pkey ? cl_table_column_id(t, t->pkey[0]) : NULL;

	return first && !(first->flags & CL_COL_HIDDEN);
}

static const struct cl_index *
primary_index(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(c, table, &at)) && !x->primary)
		continue;
	return x;
}

bool
cl_table_primary(const struct cl_catalog *c, const struct cl_table *t,
    struct cl_primary *out)
{
	const struct cl_index *x;

	*out = (struct cl_primary){.name = t->pkey_name};
	if (cl_table_has_key(t)) {
		out->n = t->n_pkey;
		memcpy(out->columns, t->pkey, t->n_pkey * sizeof *t->pkey);
		return true;
	}
	x = primary_index(c, t->id);
	if (!x)
		return false;
	out->index = x;
	out->name = x->name;
	out->n = x->n_columns;
	for (uint32_t i = 0; i < x->n_columns; i++)
		out->columns[i] = x->columns[i].column;
	return true;
}

bool
cl_table_in_key(const struct cl_table *t, uint32_t column)
{
	for (uint32_t i = 0; i < t->n_pkey; i++)
		if (t->pkey[i] == column)
			return true;
	return false;
}

uint32_t
cl_table_placing(const struct cl_table *t)
{
	if (!cl_table_has_key(t))
		return 0;
	return t->n_distribute ? t->n_distribute : t->n_pkey;
}
