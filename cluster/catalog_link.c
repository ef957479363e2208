#include "cluster/catalog_link.h"

#include <xxhash.h>

#include "cluster/catalog_int.h"
#include "cluster/catalog_kind.h"
#include "cluster/needs.h"
#include "cluster/not_null_name.h"
#include "cluster/oid.h"
#include "cluster/options.h"
#include "cluster/pending.h"

/* An object's links follow from that object alone. So the code that added them
 * also finds them for removal, whatever else has changed. */
struct update {
	struct cl_catalog *catalog;
	struct tree_item *item;
	uint32_t id;
	bool add;
};

static void
link_from(const struct update *u, enum cl_link link, uint32_t key)
{
	struct tree **t = &u->catalog->links[link];

	if (u->add)
		tree_put(t, cl_pair_key(key, u->id), u->item);
	else if (tree_get(*t, cl_pair_key(key, u->id)) == u->item)
		tree_remove(t, cl_pair_key(key, u->id));
}

static void
link_if_set(const struct update *u, enum cl_link link, uint32_t key)
{
	if (key)
		link_from(u, link, key);
}

/* Some kinds number their objects separately, so the key includes the kind. A
 * signature is the routine's name, a zero byte and the argument types. */
uint32_t
cl_name_hash(enum cl_kind kind, uint32_t parent, struct str name)
{
	size_t len = name.len ? strnlen(name.p, name.len) : 0;

	_Static_assert(CL_KIND_MAX < 1 << 6, "the kind fits below the hash");
	return (uint32_t)XXH3_64bits_withSeed(name.p, len, parent) << 6 |
	       cl_name_kind(kind);
}

static uint32_t
any_name_hash(struct str name)
{
	return (uint32_t)XXH3_64bits(
	    name.p, name.len ? strnlen(name.p, name.len) : 0);
}

/* The key has one half of the column's type, below a hash of the rest. Tables
 * that agree on the type thus share both of their keys. `names` is the sum of
 * the hashes of all distribution columns, so their order does not matter. */
static uint32_t
placing_key(uint32_t database, uint32_t names, struct str column, uint32_t type,
    unsigned half)
{
	uint64_t seed = cl_pair_key(database, names + half);

	return (uint32_t)XXH3_64bits_withSeed(column.p, column.len, seed)
		   << 16 |
	       (type >> 16 * half & UINT16_MAX);
}

static void
link_placing_columns(const struct update *u, const struct cl_table *t)
{
	uint32_t n = cl_table_placing(t), names = 0;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);

		if (!c)
			return;
		names += any_name_hash(c->name);
	}
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);

		for (unsigned half = 0; half < 2 && !(c->flags & CL_COL_MIXED);
		     half++)
			link_from(u, CL_LINK_PLACING_COLUMN,
			    placing_key(
				t->database, names, c->name, c->type, half));
	}
}

static void
link_name(const struct update *u, struct str name)
{
	if (name.len)
		link_from(u, CL_LINK_ANY_NAME, any_name_hash(name));
}

static void
link_inner_name(const struct update *u, uint32_t schema, struct str name)
{
	link_name(u, name);
	if (name.len)
		link_from(u, CL_LINK_INNER_NAME,
		    cl_name_hash(CL_TABLE, schema, name));
}

static void
link_not_null(
    const struct update *u, struct str owner, const struct cl_column *c)
{
	struct str details = c->not_null, key, name;

	if (!(c->flags & CL_COL_NOT_NULL))
		return;
	while (cl_options_next(&details, &key, &name))
		if (str_eq(key, CL_NOT_NULL_NAME)) {
			link_name(u, name);
			return;
		}
	if (owner.len + c->name.len > CL_NOT_NULL_UNCUT)
		link_name(u, cl_not_null_stem(owner));
}

static void
link_names(const struct update *u, const struct cl_object *o, struct str name)
{
	/* Members are numbered separately, and a link has one object per id. */
	if (o->kind != CL_MEMBER)
		link_name(u, name);
	if (o->kind == CL_TABLE) {
		link_inner_name(u, o->u.table.schema, o->u.table.pkey_name);
		for (uint32_t i = 0; i < o->u.table.n_checks; i++)
			link_name(u, o->u.table.checks[i].name);
		for (uint32_t i = 0; i < o->u.table.n_columns; i++)
			link_not_null(u, name, &o->u.table.columns[i]);
	} else if (o->kind == CL_TYPE) {
		link_inner_name(u, o->u.type.schema, o->u.type.multirange);
		link_name(u, o->u.type.base.name);
		link_not_null(u, name, &o->u.type.base);
		for (uint32_t i = 0; i < o->u.type.n_checks; i++)
			link_name(u, o->u.type.checks[i].name);
	}
}

static void
link_collated(const struct update *u, const struct cl_column *c, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		link_if_set(u, CL_LINK_COLLATION, c[i].collation);
}

static void
link_collations(const struct update *u, const struct cl_object *o)
{
	if (o->kind == CL_TABLE) {
		link_collated(u, o->u.table.columns, o->u.table.n_columns);
	} else if (o->kind == CL_VIEW) {
		link_collated(u, o->u.view.columns, o->u.view.n_columns);
	} else if (o->kind == CL_TYPE) {
		link_collated(u, o->u.type.fields, o->u.type.n_fields);
		link_collated(u, &o->u.type.base, 1);
	} else if (o->kind == CL_INDEX) {
		for (uint32_t i = 0; i < o->u.index.n_columns; i++)
			link_if_set(u, CL_LINK_COLLATION,
			    o->u.index.columns[i].collation);
	}
}

static void
each_role_of_acl(struct str acl, cl_role_fn *fn, void *arg)
{
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(acl, i, &g); i++) {
		fn(arg, g.grantee);
		fn(arg, g.grantor);
	}
}

void
cl_each_named_role(const struct cl_object *o, cl_role_fn *fn, void *arg)
{
	uint32_t n_roles, n_columns;
	const uint32_t *roles = cl_object_roles(o, &n_roles);
	const struct cl_column *columns = cl_object_columns(o, &n_columns);

	fn(arg, cl_object_stored_owner(o));
	each_role_of_acl(cl_object_acl(o), fn, arg);
	for (uint32_t i = 0; i < n_columns; i++)
		each_role_of_acl(columns[i].acl, fn, arg);
	for (uint32_t i = 0; i < n_roles; i++)
		fn(arg, roles[i]);
}

/* Built-in roles cannot be dropped, so their objects need no link. */
static void
link_role(void *update, uint32_t role)
{
	if (role >= CL_ID_FIRST)
		link_from(update, CL_LINK_ROLE, role);
}

static void
link_roles(struct update *u, const struct cl_object *o)
{
	cl_each_named_role(o, link_role, u);
	if ((o->kind == CL_ROLE && o->u.role.default_acl.len) ||
	    (o->kind == CL_EXTENSION && o->u.extension.acls.len) ||
	    (o->kind == CL_SCHEMA && !o->u.schema.owner))
		link_from(u, CL_LINK_ROLE, 0);
}

static void
link_table(const struct update *u, const struct cl_object *o)
{
	const struct cl_table *t = &o->u.table;

	link_placing_columns(u, t);
	link_if_set(u, CL_LINK_ROW_TYPE, t->row_type);
	if (!o->unnamed)
		link_if_set(u, CL_LINK_PARTITIONS, t->partitioning.parent);
	for (uint32_t i = 0; !o->unnamed && i < t->n_parents; i++)
		link_from(u, CL_LINK_INHERITORS, t->parents[i]);
	link_from(u, CL_LINK_PLACED_TABLES, t->placement);
	link_if_set(u, CL_LINK_PLACED_TABLES, t->goes_to);
	if (t->goes_to)
		link_from(u, CL_LINK_MOVING_TABLES, 0);
	if (t->series.window_us)
		link_from(u, CL_LINK_SERIES_TABLES, 0);
	if (!t->ordered)
		link_from(u, CL_LINK_HASHED_TABLES, 0);
	if (t->unverified)
		link_from(u, CL_LINK_UNVERIFIED_TABLES, 0);
}

static void
link_index(const struct update *u, const struct cl_index *x)
{
	link_from(u, CL_LINK_INDEXES, x->table);
	if (x->term_libraries.len)
		link_from(u, CL_LINK_LIBRARY_INDEXES, 0);
	if (x->version)
		link_from(u, CL_LINK_ADDED_INDEXES, 0);
	if (x->state != CL_INDEX_PUBLIC)
		link_from(u, CL_LINK_INDEX_STATE, x->state);
}

static void
link_hold(const struct update *u, const struct cl_object *o)
{
	struct arena *a = arena_new(NULL, "hold");
	struct cl_hold h;

	if (cl_hold_read(a, o, &h)) {
		link_from(u, CL_LINK_HOLDS,
		    cl_hold_step_key(h.txn, cl_hold_step(&h)));
		for (uint32_t i = 0; i < h.n_names; i++)
			link_from(u, CL_LINK_HELD_NAMES,
			    cl_hold_name_key(h.txn, h.names[i]));
		for (uint32_t i = 0; i < h.n_uses; i++)
			link_from(u, CL_LINK_HELD_USES,
			    cl_hold_use_key(h.txn, h.uses[i]));
	}
	arena_free(a);
}

static void
link_foreign(const struct update *u, const struct cl_foreign *f)
{
	link_from(u, CL_LINK_FOREIGN_OF, f->table);
	link_from(u, CL_LINK_FOREIGN_TO, f->parent);
	link_from(u, CL_LINK_FOREIGN_TO_KEY, f->key ? f->key : f->parent);
}

/* Stored SQL finds a relation by name if the id that it has noted is gone. */
static void
link_need(void *arg, const struct cl_need *need)
{
	const struct cl_reference *r = need->reference;

	link_from(arg, CL_LINK_DEPENDENTS,
	    need->kind == CL_TYPE && cl_is_extension_type(*need->number)
		? CL_EXTENSION_TYPES_FROM
		: *need->number & CL_TYPE_ID_MASK);
	if (r && cl_name_kind(r->kind) == CL_TABLE)
		link_from(arg, CL_LINK_DEPENDENTS,
		    cl_name_hash(r->kind, r->schema, r->name));
}

const struct cl_object *
cl_next_dependent(
    const struct cl_catalog *c, const struct cl_object *o, size_t *at)
{
	uint32_t keys[4] = {o->id, cl_object_oid(o)}, n = 2, parent;
	const struct cl_object *first = NULL;
	struct str name;

	if (o->kind == CL_TABLE)
		keys[n++] = cl_table_row_type(&o->u.table);
	if (o->kind == CL_EXTENSION)
		keys[n++] = CL_EXTENSION_TYPES_FROM;
	if (cl_object_name(o, &parent, &name))
		keys[n++] = cl_name_hash(o->kind, parent, name);
	while (n--) {
		size_t from = *at;
		const struct cl_object *next =
		    cl_linked(c, CL_LINK_DEPENDENTS, keys[n], &from);

		if (next && (!first || next->id < first->id))
			first = next;
	}
	if (first)
		*at = (size_t)first->id + 1;
	return first;
}

void
cl_links_update(struct cl_catalog *c, struct tree_item *item, bool add)
{
	const struct cl_object *o = &((struct cl_catalog_entry *)item)->o;
	struct update u = {c, item, o->id, add};
	uint32_t parent;
	struct str name;

	if (cl_object_name(o, &parent, &name)) {
		link_from(
		    &u, CL_LINK_NAME, cl_name_hash(o->kind, parent, name));
		link_if_set(&u, CL_LINK_CHILDREN, parent);
		link_names(&u, o, name);
	}
	link_collations(&u, o);
	link_roles(&u, o);
	cl_each_need(o, link_need, &u);
	if (cl_object_oid(o) != o->id)
		link_from(&u, CL_LINK_OID, cl_object_oid(o));
	if (o->kind == CL_TABLE)
		link_table(&u, o);
	else if (o->kind == CL_INDEX)
		link_index(&u, &o->u.index);
	else if (o->kind == CL_ENTRY_TABLE)
		link_from(&u, CL_LINK_ENTRY_TABLES, o->u.entry_table.def.table);
	else if (o->kind == CL_HOLD)
		link_hold(&u, o);
	else if (o->kind == CL_FOREIGN)
		link_foreign(&u, &o->u.foreign);
	else if (o->kind == CL_TYPE && o->u.type.form == CL_DOMAIN)
		link_from(&u, CL_LINK_DOMAINS, 0);
	else if (o->kind == CL_SCHEMA && o->u.schema.unbound)
		link_from(&u, CL_LINK_UNBOUND_SCHEMAS, 0);
	else if (o->kind == CL_SEQUENCE)
		link_if_set(&u, CL_LINK_SEQUENCES, o->u.sequence.table);
	else if (o->kind == CL_TRIGGER)
		link_from(&u, CL_LINK_TRIGGERS, o->u.trigger.relation);
	else if (o->kind == CL_EVENT_TRIGGER)
		link_from(
		    &u, CL_LINK_EVENT_TRIGGERS, o->u.event_trigger.database);
	else if (o->kind == CL_STATISTICS)
		link_from(&u, CL_LINK_ATTACHED, o->u.statistics.table);
	else if (cl_kinds[o->kind].attached)
		link_from(&u, CL_LINK_ATTACHED, cl_object_parent_id(o));
}

const struct cl_object *
cl_linked(
    const struct cl_catalog *c, enum cl_link link, uint32_t key, size_t *at)
{
	uint64_t next = cl_pair_key(key, (uint32_t)*at);
	const struct tree_item *item;

	if (!c->links[link] || *at > UINT32_MAX)
		return NULL;
	item = tree_next(c->links[link], &next, 0);
	if (!item || next >> 32 != key)
		return NULL;
	*at = (size_t)(uint32_t)next + 1;
	return cl_item_object(item);
}

bool
cl_link_next_key(const struct cl_catalog *c, enum cl_link link, uint32_t *key)
{
	uint64_t next = cl_pair_key(*key + 1, 0);

	if (*key == UINT32_MAX || !tree_next(c->links[link], &next, 0))
		return false;
	*key = (uint32_t)(next >> 32);
	return true;
}

/* Returns the type of the column if t is distributed by just these columns, and
 * has one type in it; else 0. */
static uint32_t
placing_type_in(const struct cl_table *t, const struct str *columns, uint32_t n,
    struct str column)
{
	uint32_t type = 0;

	if (cl_table_placing(t) != n)
		return 0;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);
		uint32_t k = 0;

		while (k < n && !str_eq(columns[k], c->name))
			k++;
		if (k == n)
			return 0;
		if (str_eq(c->name, column) && !(c->flags & CL_COL_MIXED))
			type = c->type;
	}
	return type;
}

/* Two types differ in one of their halves, so one table for each key is enough.
 * Hashes collide, so that table must have the key for the column in question.
 */
uint32_t
cl_placing_type(const struct cl_catalog *c, uint32_t database,
    const struct str *columns, uint32_t n, struct str column)
{
	const enum cl_link link = CL_LINK_PLACING_COLUMN;
	uint32_t names = 0, agreed = 0;

	for (uint32_t i = 0; i < n; i++)
		names += any_name_hash(columns[i]);
	for (unsigned half = 0; half < 2; half++) {
		const uint32_t first =
		    placing_key(database, names, column, 0, half);
		uint32_t key = first;

		do {
			const struct cl_object *o;

			for (size_t at = 0;
			     (o = cl_linked(c, link, key, &at));) {
				uint32_t type = placing_type_in(
				    &o->u.table, columns, n, column);

				if (!type || o->u.table.database != database ||
				    key != (first | (type >> 16 * half &
							UINT16_MAX)))
					continue;
				if (agreed && type != agreed)
					return 0;
				agreed = type;
				break;
			}
		} while (cl_link_next_key(c, link, &key) &&
			 key - first <= UINT16_MAX);
	}
	return agreed;
}

const struct cl_object *
cl_each_with_name(const struct cl_catalog *c, struct str name, size_t *at)
{
	return cl_linked(c, CL_LINK_ANY_NAME, any_name_hash(name), at);
}

size_t
cl_count_with_name(const struct cl_catalog *c, struct str name)
{
	return cl_linked_count(c, CL_LINK_ANY_NAME, any_name_hash(name));
}

const struct cl_object *
cl_each_with_inner_name(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at)
{
	return cl_linked(
	    c, CL_LINK_INNER_NAME, cl_name_hash(CL_TABLE, schema, name), at);
}

/* A foreign key or trigger does not store its schema, so no link leads to it
 * from there. This walks the shorter list: by name, or by schema. */
void
cl_visit_constraint_name(const struct cl_catalog *c, uint32_t schema,
    struct str name, void (*fn)(void *arg, const struct cl_object *o),
    void *arg)
{
	const struct cl_object *o, *named;
	size_t at = 0;

	if (cl_linked_count(c, CL_LINK_ANY_NAME, any_name_hash(name)) <=
	    cl_linked_count(c, CL_LINK_CHILDREN, schema)) {
		while ((o = cl_each_with_name(c, name, &at)))
			fn(arg, o);
		return;
	}
	while ((o = cl_linked(c, CL_LINK_CHILDREN, schema, &at))) {
		if (o->kind != CL_TABLE)
			continue;
		fn(arg, o);
		if ((named = cl_find_name(c, CL_FOREIGN, o->id, name)))
			fn(arg, named);
		if ((named = cl_find_name(
			 c, CL_TRIGGER, cl_object_oid(o), name)))
			fn(arg, named);
	}
}

const struct cl_object *
cl_each_of_roles(
    const struct cl_catalog *c, const uint32_t *roles, uint32_t n, size_t *at)
{
	const struct cl_object *first = NULL;

	for (uint32_t i = 0; i <= n; i++) {
		size_t from = *at;
		const struct cl_object *o =
		    cl_linked(c, CL_LINK_ROLE, i < n ? roles[i] : 0, &from);

		if (o && (!first || o->id < first->id))
			first = o;
	}
	if (first)
		*at = (size_t)first->id + 1;
	return first;
}

size_t
cl_linked_count(const struct cl_catalog *c, enum cl_link link, uint32_t key)
{
	return tree_count_below(c->links[link], cl_pair_key(key, UINT32_MAX)) -
	       tree_count_below(c->links[link], cl_pair_key(key, 0));
}
