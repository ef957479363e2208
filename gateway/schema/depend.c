#include "gateway/schema/depend.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/order.h"
#include "cluster/catalog_kind.h"
#include "cluster/definition.h"
#include "cluster/oid.h"
#include "expr/extension/extension.h"
#include "sql/bind/stored.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"
#include "sql/partition/tree.h"

_Static_assert(CL_TYPE_ID_MASK == EX_USER_ID_MAX, "the id in a type's OID");
_Static_assert(CL_EXTENSION_TYPES_FROM == EX_EXTENSION_TYPE(0),
    "the first type of an extension");

struct collector {
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_object *object; /* the dependent one */
	uint32_t only; /* if not 0: the id of the one target of interest */
	struct gw_dependencies list;
	bool missing; /* something that is needed does not exist */
};

/* ---- resolving needs ---- */

const struct cl_object *
gw_need_target(const struct cl_catalog *c, const struct cl_need *need)
{
	const struct cl_object *o;

	if (need->kind == CL_TYPE && ex_extension_of_type(*need->number))
		return cl_find_name(c, CL_EXTENSION,
		    cl_object_database(c, need->of),
		    str_c(ex_extension_label(
			ex_extension_of_type(*need->number))));
	if (need->kind == CL_TYPE)
		return sql_type_object(c, *need->number);
	if (need->reference && need->reference->kind == CL_CONSTANT)
		return need->flags & CL_NEED_OID
			   ? cl_relation_by_oid(c, *need->number)
			   : cl_find(c, need->kind, *need->number);
	if (need->reference && need->kind != CL_ROUTINE)
		return sql_stored_relation(c, need->reference);
	if (!(need->flags & CL_NEED_OID))
		return cl_find(c, need->kind, *need->number);
	o = cl_relation_by_oid(c, *need->number);
	return o && need->flags & CL_NEED_OPTIONAL && o->kind != need->kind
		   ? NULL
		   : o;
}

static void
add(struct collector *x, struct gw_dependency d, enum cl_subobject part)
{
	struct gw_dependencies *l = &x->list;

	d.part = part;
	d.index = part == CL_SUB_WHOLE ? 0 : d.index;
	l->items = arena_more(x->arena, l->items, l->n, &l->cap, sizeof d);
	l->items[l->n++] = d;
}

/* Some parts cannot be dropped alone. A generation expression takes its column
 * with it, and a column of a view or of a partition key takes its relation. */
static void
resolve(void *arg, const struct cl_need *need)
{
	struct collector *x = arg;
	const struct cl_object *o = x->object;
	const struct cl_table *t = o->kind == CL_TABLE ? &o->u.table : NULL;
	const struct gw_dependency d = {.object = o,
	    .index = need->index,
	    .on = gw_need_target(x->catalog, need),
	    .type = need->kind == CL_TYPE ? *need->number : 0,
	    .on_column = need->column,
	    .in_sql = need->reference != NULL,
	    .by_fields =
		need->reference && cl_reference_is_fields(need->reference),
	    .by_constant =
		need->reference && need->reference->kind == CL_CONSTANT,
	    .owned = need->flags & CL_NEED_OWNED};
	bool column = need->part == CL_SUB_COLUMN;

	x->missing |= !d.on && !(need->flags & CL_NEED_OPTIONAL);
	if (!d.on || d.on->id == o->id || (x->only && d.on->id != x->only) ||
	    sql_builtin_type_object(d.type))
		return;
	/* A computed column goes with its index, which needs the same type. */
	if (t && column && t->columns[d.index].flags & CL_COL_HIDDEN)
		return;
	if (t && need->part == CL_SUB_DEFAULT && t->columns[d.index].generated)
		add(x, d, CL_SUB_COLUMN);
	else
		add(x, d,
		    column && o->kind == CL_VIEW ? CL_SUB_WHOLE : need->part);
	if (t && column &&
	    (t->query || sql_part_key_reads(x->arena, t,
			     arena_cstr(x->arena, t->columns[d.index].name))))
		add(x, d, CL_SUB_WHOLE);
}

/* ---- dependents ---- */

static int
compare(uint32_t x, uint32_t y)
{
	return x < y ? -1 : x > y;
}

/* PostgreSQL reports first what hangs on an object's sequences, indexes and
 * array type, which it creates with the object. */
static bool
is_indirect(const struct gw_dependency *d)
{
	return d->owned || d->type & EX_USER_ARRAY;
}

/* The order is total, so that it does not depend on the sort. */
static int
by_report_order(const void *left, const void *right)
{
	const struct gw_dependency *x = left, *y = right;
	int r = compare(is_indirect(x), is_indirect(y));

	if (!r)
		r = compare(cl_object_oid(y->object), cl_object_oid(x->object));
	if (!r)
		r = compare(y->part, x->part);
	if (!r)
		r = x->part == CL_SUB_COLUMN ? compare(x->index, y->index)
					     : compare(y->index, x->index);
	if (!r)
		r = compare(x->on_column, y->on_column);
	if (!r)
		r = compare(x->type, y->type);
	if (!r)
		r = compare(x->by_fields, y->by_fields);
	return r ? r : compare(x->in_sql, y->in_sql);
}

struct gw_dependencies
gw_dependents(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *on)
{
	struct collector x = {.arena = a, .catalog = c, .only = on->id};

	for (size_t at = 0; (x.object = cl_next_dependent(c, on, &at));)
		cl_each_need(x.object, resolve, &x);
	if (x.list.n)
		qsort(x.list.items, x.list.n, sizeof *x.list.items,
		    by_report_order);
	return x.list;
}

struct gw_depend_walk {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct map *followed;
	struct gw_dependencies rest; /* on the current object */
	const struct cl_object **pending;
	uint32_t n, cap;
};

struct gw_depend_walk *
gw_depend_walk(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *start)
{
	const struct gw_depend_walk w = {
	    a, c, map_new(a), gw_dependents(a, c, start), NULL, 0, 0};

	return arena_dup(a, &w, sizeof w);
}

const struct gw_dependency *
gw_depend_next(struct gw_depend_walk *w)
{
	while (!w->rest.n && w->n)
		w->rest =
		    gw_dependents(w->arena, w->catalog, w->pending[--w->n]);
	if (!w->rest.n)
		return NULL;
	w->rest.n--;
	return w->rest.items++;
}

bool
gw_depend_follow(struct gw_depend_walk *w, const struct cl_object *o)
{
	if (map_get(w->followed, MAP_KEY(&o->id)))
		return false;
	map_put(w->followed, MAP_KEY(&o->id), w);
	w->pending = arena_more(
	    w->arena, w->pending, w->n, &w->cap, sizeof(struct cl_object *));
	w->pending[w->n++] = o;
	return true;
}

static int
by_kind_and_id(const void *left, const void *right)
{
	const struct cl_object *const *x = left, *const *y = right;
	int r = compare((*x)->kind, (*y)->kind);

	return r ? r : compare((*x)->id, (*y)->id);
}

uint32_t
gw_sort_objects(const struct cl_object **objects, uint32_t n)
{
	return (uint32_t)order_distinct(
	    objects, n, sizeof(struct cl_object *), by_kind_and_id);
}

/* ---- new objects ---- */

struct gw_dependencies
gw_dependencies_needed(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct collector x = {.arena = a, .catalog = c, .object = o};

	cl_each_need(o, resolve, &x);
	return x.list;
}

bool
gw_needs_temporary(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct collector x = {.arena = a, .catalog = c, .object = o};

	cl_each_need(o, resolve, &x);
	for (uint32_t i = 0; i < x.list.n; i++)
		if (cl_id_is_temp(x.list.items[i].on->id))
			return true;
	return false;
}

struct err *
gw_dependencies_check(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct collector x = {.arena = a, .catalog = c, .object = o};

	cl_each_need(o, resolve, &x);
	if (x.missing)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "an object that the %s needs was dropped while the "
		    "statement ran",
		    cl_kind_name(o->kind));
	if (!cl_id_is_temp(o->id) && gw_needs_temporary(a, c, o))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a permanent %s cannot depend on a temporary object",
		    cl_kind_name(o->kind));
	return NULL;
}
