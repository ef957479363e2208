#include "gateway/schema/renumber.h"

#include "cluster/catalog_link.h"
#include "cluster/definition.h"
#include "cluster/oid.h"
#include "gateway/schema/depend.h"

struct gw_renumbering {
	struct gw_change *ch;
	struct map *ids; /* old -> new */
	/* The renumbered ones; gw_renumber_apply adds their dependents. */
	const struct cl_object **objects;
	uint32_t n, cap;
	bool changed; /* the object that is being updated */
};

struct gw_renumbering *
gw_renumbering_new(struct gw_change *ch)
{
	struct gw_renumbering *m = NEW(ch->own, struct gw_renumbering);

	m->ch = ch;
	m->ids = map_new(ch->own);
	return m;
}

static void
note(struct gw_renumbering *m, const struct cl_object *o)
{
	m->objects = arena_more(
	    m->ch->own, m->objects, m->n, &m->cap, sizeof(struct cl_object *));
	m->objects[m->n++] = o;
}

void
gw_renumber(struct gw_renumbering *m, const struct cl_object *old, uint32_t id)
{
	map_put(
	    m->ids, MAP_KEY(&old->id), arena_dup(m->ch->own, &id, sizeof id));
	note(m, old);
}

uint32_t
gw_renumbered(const struct gw_renumbering *m, uint32_t id)
{
	const uint32_t *to = map_get(m->ids, MAP_KEY(&id));

	return to ? *to : id;
}

/* A build finds its index by id, and so does the drop of a failed one. */
struct err *
gw_renumber_check(
    struct gw_change *ch, const struct cl_table *t, const char *verb)
{
	const struct cl_index *x;
	size_t at = 0;

	TRY(gw_place_check(ch, t));
	while ((x = cl_index_each(ch->catalog, t->id, &at)))
		if (x->state != CL_INDEX_PUBLIC)
			return err_hint(
			    ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
				"cannot %s \"%.*s\" because its index \"%.*s\" "
				"is being built",
				verb, STR_FMT(t->name), STR_FMT(x->name)),
			    "Wait until the index is built, or drop the "
			    "index.");
	return NULL;
}

/* ---- the objects themselves ---- */

/* The catalog of feature level 2 cannot store an OID. */
static bool
keeps_oid(const struct gw_renumbering *m, uint32_t id)
{
	return cl_id_is_temp(id) ||
	       cl_has_level(m->ch->catalog, CL_FEATURE_TRANSACTIONAL_DDL);
}

static void
keep_oid(const struct gw_renumbering *m, const struct cl_object *old,
    struct cl_object *o)
{
	if (!keeps_oid(m, old->id))
		return;
	if (o->kind == CL_TABLE) {
		o->u.table.oid = cl_object_oid(old);
		o->u.table.row_type = cl_table_row_type(&old->u.table);
	} else if (o->kind == CL_INDEX) {
		o->u.index.oid = cl_object_oid(old);
	} else {
		o->u.sequence.oid = cl_object_oid(old);
	}
}

/* Stores `o`, which has its old id, under the new one if it has one. */
static void
put(struct gw_renumbering *m, struct cl_object *o)
{
	const struct cl_object *old = cl_find(m->ch->catalog, o->kind, o->id);

	o->id = gw_renumbered(m, old->id);
	if (o->id != old->id) {
		keep_oid(m, old, o);
		cl_ddl_drop(m->ch->ddl, old->kind, old->id);
	}
	if (cl_find(m->ch->catalog, o->kind, o->id))
		cl_ddl_replace(m->ch->ddl, o);
	else
		cl_ddl_create(m->ch->ddl, o);
}

/* The definition with which an object continues, still under its old id. */
static struct cl_object
successor(const struct gw_renumbering *m, const struct cl_object *old)
{
	const struct cl_object *made =
	    cl_find(m->ch->catalog, old->kind, gw_renumbered(m, old->id));
	struct cl_object o = made ? *made : *old;

	/* A truncated table may be loaded again. */
	if (!made && o.kind == CL_TABLE)
		o.u.table.load_key = 0;
	o.id = old->id;
	o.unnamed = old->unnamed;
	o.extension = old->extension;
	return o;
}

/* ---- references ---- */

/* Both change a private copy of an object, in which nothing is constant. */
static void
follow_id(struct gw_renumbering *m, const uint32_t *id)
{
	uint32_t to = gw_renumbered(m, *id);

	m->changed |= to != *id;
	*(uint32_t *)(uintptr_t)id = to;
}

static void
follow_default(struct gw_renumbering *m, const struct cl_column *c)
{
	struct str old = c->default_sql, text = old;
	uint32_t id;

	for (size_t at = 0; (id = sql_default_next_sequence(old, &at));)
		if (!keeps_oid(m, id) &&
		    cl_catalog_sequence(m->ch->catalog, id))
			text = sql_default_renumber(
			    m->ch->own, text, id, gw_renumbered(m, id));
	m->changed |= !str_eq(text, old);
	((struct cl_column *)(uintptr_t)c)->default_sql = text;
}

static void
follow_need(void *arg, const struct cl_need *need)
{
	if (need->kind != CL_TYPE && !(need->flags & CL_NEED_OID))
		follow_id(arg, need->number);
}

/* An index that was rebuilt on the same table keeps its name and its roles, and
 * takes from the copy all that describes the entries. */
static struct cl_object
rebuilt_index(const struct cl_object *old, const struct cl_index *copy)
{
	struct cl_object o = *old;
	struct cl_index *x = &o.u.index;

	*x = *copy;
	x->name = old->u.index.name;
	x->options = old->u.index.options;
	x->constraint = old->u.index.constraint;
	x->primary = old->u.index.primary;
	x->constraint_comment = old->u.index.constraint_comment;
	x->copy_of = old->u.index.copy_of;
	x->inherited_from = old->u.index.inherited_from;
	return o;
}

/* Version 0: every writer of the new table knows the index. */
static void
put_index(struct gw_renumbering *m, const struct cl_object *old)
{
	struct cl_object o = successor(m, old);

	o.u.index.table = gw_renumbered(m, old->u.index.table);
	if (o.u.index.table == old->u.index.table)
		o = rebuilt_index(old, &o.u.index);
	else
		o.u.index.version = 0;
	put(m, &o);
}

/* An index that is not renumbered stays with the rows that it was built for. */
static void
update(struct gw_renumbering *m, const struct cl_object *old)
{
	struct cl_object o = successor(m, old);

	m->changed = gw_renumbered(m, o.id) != o.id;
	if (o.kind == CL_INDEX && m->changed)
		put_index(m, old);
	if (o.kind == CL_INDEX || (o.kind == CL_TABLE && o.unnamed))
		return;
	o = *cl_object_copy(m->ch->own, &o);
	/* Without a prepared successor, the table continues without rows. */
	if (o.kind == CL_TABLE && m->changed &&
	    !cl_find(m->ch->catalog, CL_TABLE, gw_renumbered(m, o.id)))
		o.u.table.generation = 0;
	if (o.kind == CL_SEQUENCE && m->changed)
		o.u.sequence.first = o.u.sequence.start;
	if (o.kind == CL_FOREIGN)
		follow_id(m, &o.u.foreign.index);
	for (uint32_t i = 0; o.kind == CL_TABLE && i < o.u.table.n_columns; i++)
		follow_default(m, &o.u.table.columns[i]);
	if (o.kind == CL_TYPE)
		follow_default(m, &o.u.type.base);
	cl_each_need(&o, follow_need, m);
	if (m->changed)
		put(m, &o);
}

/* A foreign key does not need the index that was made for it, but has its id.
 */
void
gw_renumber_apply(struct gw_renumbering *m)
{
	const struct cl_catalog *c = m->ch->catalog;
	const struct cl_object *o;

	for (uint32_t i = 0, n = m->n; i < n; i++) {
		const struct cl_object *old = m->objects[i];

		for (size_t at = 0; (o = cl_next_dependent(c, old, &at));)
			note(m, o);
		for (size_t at = 0; old->kind == CL_INDEX &&
				    (o = cl_linked(c, CL_LINK_FOREIGN_OF,
					 old->u.index.table, &at));)
			note(m, o);
	}
	m->n = gw_sort_objects(m->objects, m->n);
	for (uint32_t i = 0; i < m->n; i++)
		if ((o = cl_find(c, m->objects[i]->kind, m->objects[i]->id)))
			update(m, o);
}
