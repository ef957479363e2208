#include "gateway/schema/depend.h"

#include <stdlib.h>

#include "cluster/oid.h"
#include "sql/bind/standard_domain.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/partition/tree.h"

struct collector {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct gw_dependencies list;
	struct gw_dependency next; /* object, part and index are set */
	bool missing;              /* something that is needed does not exist */
};

/* ---- what an object needs ---- */

static void
add(struct collector *x, const struct cl_object *on, uint32_t type, bool owned)
{
	struct gw_dependencies *l = &x->list;

	x->missing |= !on;
	if (!on || on->id == x->next.object->id)
		return;
	l->items =
	    arena_more(x->arena, l->items, l->n, &l->cap, sizeof *l->items);
	l->items[l->n] = x->next;
	l->items[l->n].on = on;
	l->items[l->n].type = type;
	l->items[l->n++].owned = owned;
}

static void
need(struct collector *x, enum cl_kind kind, uint32_t id, bool owned)
{
	if (id)
		add(x, cl_find(x->catalog, kind, id), 0, owned);
}

static void
need_type(struct collector *x, uint32_t oid)
{
	if (ex_type_kind(oid) != EX_KIND_BUILTIN && !sql_standard_domain(oid))
		add(x, sql_type_object(x->catalog, oid), oid, false);
}

static void
need_references(struct collector *x, const struct cl_reference *r, uint32_t n)
{
	for (; n; r++, n--)
		if (r->kind == CL_ROUTINE)
			need(x, CL_ROUTINE, r->id, false);
		else if (r->kind != CL_TYPE)
			add(x, sql_stored_relation(x->catalog, r), 0, false);
		else if (!cl_reference_is_label(r))
			need_type(x, r->id);
}

static void
need_column_type(struct collector *x, const struct cl_column *c)
{
	need_type(x, c->domain ? c->domain : c->type);
}

/* A sequence that is created with the table is not in the snapshot yet. */
static void
need_default(struct collector *x, const struct cl_column *c)
{
	const struct cl_object *o;
	size_t at = 0;
	uint32_t id;

	while ((id = sql_default_next_sequence(c->default_sql, &at)))
		if ((o = cl_relation_by_oid(x->catalog, id)) &&
		    o->kind == CL_SEQUENCE)
			need(x, CL_SEQUENCE, o->id, false);
	need_references(x, c->default_types, c->n_default_types);
}

static void
part(struct collector *x, enum gw_part kind, uint32_t index)
{
	x->next.part = kind;
	x->next.index = index;
}

static void
add_columns(struct collector *x, const struct cl_column *columns, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		part(x, GW_COLUMN, i);
		need_column_type(x, &columns[i]);
		if (columns[i].generated)
			need_references(x, columns[i].generated->references,
			    columns[i].generated->n_references);
		part(x, GW_DEFAULT, i);
		need_default(x, &columns[i]);
	}
}

static void
add_checks(struct collector *x, const struct cl_check *checks, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		part(x, GW_CHECK, i);
		need_references(x, checks[i].condition.references,
		    checks[i].condition.n_references);
	}
}

static void
add_view(struct collector *x, const struct cl_view *v)
{
	need(x, CL_SCHEMA, v->schema, false);
	need_references(
	    x, v->definition.references, v->definition.n_references);
	for (uint32_t i = 0; i < v->n_columns; i++)
		need_column_type(x, &v->columns[i]);
	for (uint32_t i = 0; i < v->n_columns; i++) {
		part(x, GW_DEFAULT, i);
		need_default(x, &v->columns[i]);
	}
}

static void
add_type(struct collector *x, const struct cl_type *t)
{
	need(x, CL_SCHEMA, t->schema, false);
	if (t->subtype_diff >= CL_ID_FIRST)
		need(x, CL_ROUTINE, t->subtype_diff, false);
	need_column_type(x, &t->base);
	need_default(x, &t->base);
	add_columns(x, t->fields, t->n_fields);
	add_checks(x, t->checks, t->n_checks);
}

static void
add_routine(struct collector *x, const struct cl_routine *f)
{
	need(x, CL_SCHEMA, f->schema, false);
	need_type(x, f->returns);
	for (uint32_t i = 0; i < f->n_args; i++) {
		const struct cl_stored_sql *value = f->args[i].default_value;

		need_type(x, f->args[i].type);
		if (value)
			need_references(
			    x, value->references, value->n_references);
	}
	need_references(x, f->body.references, f->body.n_references);
}

/* An index on a plain column goes with that column. */
static void
add_index(struct collector *x, const struct cl_index *index)
{
	const struct cl_object *parent =
	    index->inherited_from
		? cl_relation_by_oid(x->catalog, index->inherited_from)
		: NULL;

	need(x, CL_TABLE, index->table, true);
	if (parent)
		add(x, parent, 0, true);
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (!index->columns[i].column)
			need_type(x, index->columns[i].type);
	need_references(x, index->references, index->n_references);
}

/* The first reference of a WHEN condition lists columns of the relation. */
static void
add_trigger(struct collector *x, const struct cl_trigger *t)
{
	add(x, cl_relation_by_oid(x->catalog, t->relation), 0, true);
	if (t->referenced)
		add(x, cl_relation_by_oid(x->catalog, t->referenced), 0, true);
	if (t->inherited_from) {
		need(x, CL_TRIGGER, t->inherited_from, true);
		return;
	}
	if (t->routine >= CL_ID_FIRST)
		need(x, CL_ROUTINE, t->routine, false);
	if (t->when)
		need_references(
		    x, t->when->references + 1, t->when->n_references - 1);
}

/* The columns of a partition key cannot be dropped without their table. */
static void
add_partitioning(struct collector *x, const struct cl_table *t)
{
	const struct cl_partitioning *p = &t->partitioning;

	if (p->parent)
		add(x, cl_relation_by_oid(x->catalog, p->parent), 0, true);
	if (!p->key)
		return;
	need_references(x, p->key->references, p->key->n_references);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if ((c->domain || ex_type_kind(c->type) != EX_KIND_BUILTIN) &&
		    sql_part_key_reads(
			x->arena, t, arena_cstr(x->arena, c->name)))
			need_column_type(x, c);
	}
}

static void
add_policy(struct collector *x, const struct cl_policy *p)
{
	add(x, cl_relation_by_oid(x->catalog, p->table), 0, true);
	if (p->visible)
		need_references(
		    x, p->visible->references, p->visible->n_references);
	if (p->check)
		need_references(
		    x, p->check->references, p->check->n_references);
}

static void
add_object(struct collector *x, const struct cl_object *o)
{
	x->next = (struct gw_dependency){.object = o};
	switch (o->kind) {
	case CL_SCHEMA:
		if (!cl_id_is_temp(o->id))
			need(x, CL_DATABASE, o->u.schema.database, true);
		break;
	case CL_TABLE:
		need(x, CL_SCHEMA, o->u.table.schema, false);
		if (o->u.table.query)
			need_references(x, o->u.table.query->references,
			    o->u.table.query->n_references);
		for (uint32_t i = 0;
		     o->u.table.query && i < o->u.table.n_columns; i++)
			need_column_type(x, &o->u.table.columns[i]);
		add_partitioning(x, &o->u.table);
		add_columns(x, o->u.table.columns, o->u.table.n_columns);
		add_checks(x, o->u.table.checks, o->u.table.n_checks);
		break;
	case CL_INDEX:
		add_index(x, &o->u.index);
		break;
	case CL_SEQUENCE:
		need(x, CL_SCHEMA, o->u.sequence.schema, false);
		need(x, CL_TABLE, o->u.sequence.table, true);
		break;
	case CL_FOREIGN:
		need(x, CL_TABLE, o->u.foreign.table, true);
		need(x, CL_TABLE, o->u.foreign.parent, false);
		need(x, CL_INDEX, o->u.foreign.key, false);
		break;
	case CL_EXTENSION:
		need(x, CL_DATABASE, o->u.extension.database, true);
		if (o->u.extension.schema != SQL_SCHEMA_CATALOG)
			need(x, CL_SCHEMA, o->u.extension.schema, false);
		break;
	case CL_POLICY:
		add_policy(x, &o->u.policy);
		break;
	case CL_VIEW:
		add_view(x, &o->u.view);
		break;
	case CL_TRIGGER:
		add_trigger(x, &o->u.trigger);
		break;
	case CL_TYPE:
		add_type(x, &o->u.type);
		break;
	case CL_ROUTINE:
		add_routine(x, &o->u.routine);
		break;
	default:
		break;
	}
}

/* ---- the list ---- */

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
by_target(const void *left, const void *right)
{
	const struct gw_dependency *x = left, *y = right;
	int r = compare(x->on->id, y->on->id);

	if (!r)
		r = compare(is_indirect(x), is_indirect(y));
	if (!r)
		r = compare(cl_object_oid(y->object), cl_object_oid(x->object));
	if (!r)
		r = compare(y->part, x->part);
	if (!r)
		r = x->part == GW_COLUMN ? compare(x->index, y->index)
					 : compare(y->index, x->index);
	return r ? r : compare(x->type, y->type);
}

struct gw_dependencies
gw_dependencies_of(struct arena *a, const struct cl_catalog *c)
{
	struct collector x = {.arena = a, .catalog = c};

	for (enum cl_kind kind = CL_SCHEMA; kind <= CL_POLICY; kind++) {
		const struct cl_object *o;
		size_t at = 0;

		while ((o = cl_each(c, kind, &at)))
			add_object(&x, o);
	}
	if (x.list.n)
		qsort(x.list.items, x.list.n, sizeof *x.list.items, by_target);
	return x.list;
}

uint32_t
gw_dependencies_on(const struct gw_dependencies *all, uint32_t id)
{
	uint32_t low = 0, high = all->n;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (all->items[middle].on->id < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* ---- new objects ---- */

struct gw_dependencies
gw_dependencies_needed(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct collector x = {.arena = a, .catalog = c};

	add_object(&x, o);
	return x.list;
}

bool
gw_needs_temporary(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct collector x = {.arena = a, .catalog = c};

	add_object(&x, o);
	for (uint32_t i = 0; i < x.list.n; i++)
		if (cl_id_is_temp(x.list.items[i].on->id))
			return true;
	return false;
}

struct err *
gw_dependencies_check(
    struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	struct collector x = {.arena = a, .catalog = c};

	add_object(&x, o);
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
