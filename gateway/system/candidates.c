#include "gateway/system/candidates.h"

#include <stdlib.h>

#include "base/order.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/schema/not_null.h"
#include "sql/bind/large_object.h"
#include "sql/bind/user_type.h"

/* From this length on, the name of an array type may have lost the last
 * character of its element's name. */
#define ARRAY_NAME_CUT 60u

static void
add(struct gw_fill *f, struct gw_candidates *list, const struct cl_object *o)
{
	if (!o || o->unnamed)
		return;
	list->items = arena_more(
	    f->arena, list->items, list->n, &list->cap, sizeof *list->items);
	list->items[list->n++] = o;
}

static void
add_linked(struct gw_fill *f, struct gw_candidates *list, enum cl_link link,
    uint32_t key)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(f->catalog, link, key, &at));)
		add(f, list, o);
}

static void
add_named(struct gw_fill *f, struct gw_candidates *list, struct str name)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each_with_name(f->catalog, name, &at));)
		add(f, list, o);
}

static int
order_ids(const void *x, const void *y)
{
	const struct cl_object *const *p = x, *const *q = y;

	return ((*p)->id > (*q)->id) - ((*p)->id < (*q)->id);
}

static struct gw_candidates
sorted(struct gw_candidates list)
{
	list.n = (uint32_t)order_distinct(
	    list.items, list.n, sizeof *list.items, order_ids);
	return list;
}

static void
add_schema(
    struct gw_fill *f, struct gw_candidates *list, const struct cl_object *o)
{
	if (o && o->kind == CL_SCHEMA && !o->unnamed &&
	    o->u.schema.database == f->env->database &&
	    !sql_schema_is_hidden(o))
		add_linked(f, list, CL_LINK_CHILDREN, o->id);
}

struct gw_candidates
gw_in_database(struct gw_fill *f)
{
	struct gw_candidates list = {0};
	const struct cl_object *o;
	size_t at = 0;

	for (uint32_t i = 0; i < f->n_schemas; i++)
		if (!i || f->schemas[i] != f->schemas[i - 1])
			add_schema(f, &list,
			    cl_find(f->catalog, CL_SCHEMA, f->schemas[i]));
	while (!f->schemas && (o = cl_linked(f->catalog, CL_LINK_CHILDREN,
				   f->env->database, &at)))
		add_schema(f, &list, o);
	return sorted(list);
}

struct gw_candidates
gw_of_kind(struct gw_fill *f, enum cl_kind kind)
{
	struct gw_candidates list = {0};
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, kind, &at));)
		add(f, &list, o);
	return list;
}

struct gw_candidates
gw_with_name(struct gw_fill *f, struct str name)
{
	struct gw_candidates list = {0};

	if (name.len && name.p[0] == '_') {
		if (name.len >= ARRAY_NAME_CUT)
			list = gw_in_database(f);
		add_named(f, &list, str_skip(name, 1));
	}
	add_named(f, &list, name);
	return sorted(list);
}

struct origins {
	struct gw_fill *fill;
	struct gw_candidates *list;
};

/* A descendant may show the name of a NOT NULL without storing it. */
static void
add_origin_ev(void *arg, const struct cl_object *o)
{
	const struct origins *x = arg;
	struct gw_fill *f = x->fill;
	const struct cl_table **all;
	uint32_t n;

	if (o->kind != CL_TABLE) {
		add(f, x->list, o);
	} else if (f->env->postgres >= 18 &&
		   o->u.table.database == f->env->database) {
		all = cl_descendants(f->arena, f->catalog, &o->u.table, &n);
		for (uint32_t i = 0; i < n; i++)
			add(f, x->list,
			    cl_find(f->catalog, CL_TABLE, all[i]->id));
	}
}

/* Adds the tables and domains that may have a NOT NULL of this name. */
static void
add_not_nulls(struct gw_fill *f, struct gw_candidates *list, struct str name)
{
	struct origins x = {f, list};
	const struct cl_object *o;

	if (f->env->postgres >= 17)
		gw_not_null_visit_origins(
		    f->catalog, 0, name, add_origin_ev, &x);
	for (size_t at = 0; f->env->postgres >= 18 &&
			    (o = cl_each_with_name(f->catalog, name, &at));)
		if (o->kind == CL_TABLE &&
		    cl_child_each(f->catalog, &o->u.table, &(size_t){0}) &&
		    gw_not_null_named(
			gw_not_nulls_of(f->arena, f->catalog, &o->u.table),
			name))
			add_origin_ev(&x, o);
}

struct gw_candidates
gw_with_constraint(struct gw_fill *f, struct str name)
{
	struct gw_candidates list = gw_with_name(f, name);

	add_not_nulls(f, &list, name);
	return sorted(list);
}

/* sql/bind/system.h says how the OIDs of parts are computed. */
struct gw_candidates
gw_with_oid(struct gw_fill *f, uint32_t oid)
{
	const struct cl_catalog *c = f->catalog;
	struct gw_candidates list = {0};
	uint32_t owner, number;

	/* A hold and a shard list have the id of another object. */
	for (enum cl_kind kind = CL_SCHEMA; kind <= CL_KIND_MAX; kind++)
		if (kind != CL_HOLD && kind != CL_SHARDS)
			add(f, &list, cl_find(c, kind, oid));
	add_linked(f, &list, CL_LINK_OID, oid);
	add(f, &list, cl_relation_by_oid(c, sql_pkey_table(oid)));
	add(f, &list, sql_type_object(c, oid));
	add(f, &list, cl_find(c, CL_TRIGGER, oid - 1)); /* of its constraint */
	for (uint32_t at = 0; sql_part_each(oid, &at, &owner, &number);) {
		add(f, &list, cl_relation_by_oid(c, owner));
		add(f, &list, cl_find(c, CL_TYPE, owner));
	}
	return sorted(list);
}

struct gw_candidates
gw_candidates(struct gw_fill *f)
{
	if (!f->key)
		return gw_in_database(f);
	return val_has_bytes(f->key->value.type)
		   ? gw_with_name(f, f->key->value.u.s)
		   : gw_with_oid(f, (uint32_t)f->key->value.u.i);
}

struct gw_candidates
gw_tables_with_constraint(struct gw_fill *f, struct str name)
{
	const char *number = strchr(arena_cstr(f->arena, name), '_');
	const struct cl_catalog *c = f->catalog;
	struct gw_candidates list = {0};
	const struct cl_object *o;

	if (f->env->postgres >= 18)
		add_not_nulls(f, &list, name);
	for (size_t at = 0; (o = cl_each_with_name(c, name, &at));)
		add(f, &list,
		    cl_find(c, CL_TABLE,
			o->kind == CL_INDEX     ? o->u.index.table
			: o->kind == CL_FOREIGN ? o->u.foreign.table
						: o->id));
	/* NOT NULL is named SCHEMA_TABLE_COLUMN_not_null, by their numbers. */
	if (number)
		add(f, &list,
		    cl_relation_by_oid(
			c, (uint32_t)strtoul(number + 1, NULL, 10)));
	return sorted(list);
}

struct gw_candidates
gw_tables_around(struct gw_fill *f, struct gw_candidates list)
{
	const struct cl_foreign *k;

	for (uint32_t i = 0, n = list.n; i < n; i++)
		for (size_t at = 0;
		     (k = cl_foreign_to(f->catalog, list.items[i]->id, &at));)
			add(f, &list, cl_find(f->catalog, CL_TABLE, k->table));
	return sorted(list);
}

const struct cl_object *
gw_next_candidate(
    const struct gw_candidates *list, enum cl_kind kind, size_t *at)
{
	while (*at < list->n)
		if (list->items[(*at)++]->kind == kind)
			return list->items[*at - 1];
	return NULL;
}
