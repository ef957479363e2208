#include "gateway/schema/renumber.h"

#include "cluster/oid.h"

struct gw_renumbering {
	struct gw_change *ch;
	struct map *ids;                 /* old -> new */
	const struct cl_sequence **seqs; /* that restart */
	uint32_t n_seqs, seqs_cap;
};

struct gw_renumbering *
gw_renumbering_new(struct gw_change *ch)
{
	struct gw_renumbering *m = NEW(ch->own, struct gw_renumbering);

	m->ch = ch;
	m->ids = map_new(ch->own);
	return m;
}

void
gw_renumber(struct gw_renumbering *m, const struct cl_object *old, uint32_t id)
{
	map_put(
	    m->ids, MAP_KEY(&old->id), arena_dup(m->ch->own, &id, sizeof id));
	if (old->kind != CL_SEQUENCE)
		return;
	m->seqs = arena_more(m->ch->own, m->seqs, m->n_seqs, &m->seqs_cap,
	    sizeof(const struct cl_sequence *));
	m->seqs[m->n_seqs++] = &old->u.sequence;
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
	       cl_catalog_cluster(m->ch->catalog)->level >= CL_LEVEL_QUERY;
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

	o.id = old->id;
	o.unnamed = old->unnamed;
	return o;
}

/* ---- references ---- */

/* Defaults name the sequences that they draw from by OID. */
static bool
renumber_default(struct gw_renumbering *m, struct cl_column *c)
{
	bool changed = false;

	for (uint32_t k = 0; k < m->n_seqs; k++) {
		uint32_t id = m->seqs[k]->id;

		if (keeps_oid(m, id) || !sql_default_needs(c->default_sql, id))
			continue;
		c->default_sql = sql_default_renumber(
		    m->ch->own, c->default_sql, id, gw_renumbered(m, id));
		changed = true;
	}
	return changed;
}

/* This and the next two return whether they changed anything. */
static bool
put_defaults(struct gw_renumbering *m, struct cl_table *t)
{
	struct cl_column *columns =
	    arena_dup(m->ch->own, t->columns, t->n_columns * sizeof *columns);
	bool changed = false;

	for (uint32_t i = 0; i < t->n_columns; i++)
		changed |= renumber_default(m, &columns[i]);
	t->columns = columns;
	return changed;
}

static bool
renumber_references(struct gw_renumbering *m, struct cl_stored_sql *s)
{
	struct cl_reference *list = arena_dup(
	    m->ch->own, s->references, s->n_references * sizeof *list);
	bool changed = false;

	for (uint32_t i = 0; i < s->n_references; i++) {
		changed |= gw_renumbered(m, list[i].id) != list[i].id;
		list[i].id = gw_renumbered(m, list[i].id);
	}
	s->references = list;
	return changed;
}

static bool
renumber_checks(
    struct gw_renumbering *m, const struct cl_check **checks, uint32_t n)
{
	struct cl_check *list =
	    arena_dup(m->ch->own, *checks, n * sizeof *list);
	bool changed = false;

	for (uint32_t i = 0; i < n; i++)
		changed |= renumber_references(m, &list[i].condition);
	*checks = list;
	return changed;
}

static void
put_views_and_types(struct gw_renumbering *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_VIEW, &at))) {
		struct cl_object o = *old;

		if (renumber_references(m, &o.u.view.definition))
			put(m, &o);
	}
	for (at = 0; (old = cl_each(m->ch->catalog, CL_ROUTINE, &at));) {
		struct cl_object o = *old;

		if (renumber_references(m, &o.u.routine.body))
			put(m, &o);
	}
	for (at = 0; (old = cl_each(m->ch->catalog, CL_TYPE, &at));) {
		struct cl_object o = *old;
		bool drawn = renumber_default(m, &o.u.type.base);

		if (renumber_checks(m, &o.u.type.checks, o.u.type.n_checks) ||
		    drawn)
			put(m, &o);
	}
}

static bool
renumber_optional(struct gw_renumbering *m, const struct cl_stored_sql **sql)
{
	struct cl_stored_sql *copy;

	if (!*sql)
		return false;
	*sql = copy = arena_dup(m->ch->own, *sql, sizeof *copy);
	return renumber_references(m, copy);
}

static void
put_policies(struct gw_renumbering *m)
{
	const struct cl_object *old;

	for (size_t at = 0; (old = cl_each(m->ch->catalog, CL_POLICY, &at));) {
		struct cl_object o = *old;
		bool changed = renumber_optional(m, &o.u.policy.visible);

		if (renumber_optional(m, &o.u.policy.check) || changed)
			put(m, &o);
	}
}

static void
put_tables(struct gw_renumbering *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_TABLE, &at))) {
		struct cl_object o = successor(m, old);
		bool drawn;

		if (old->unnamed)
			continue;
		drawn = m->n_seqs && put_defaults(m, &o.u.table);
		drawn |= renumber_optional(m, &o.u.table.query);
		if (renumber_checks(m, &o.u.table.checks, o.u.table.n_checks) ||
		    drawn || gw_renumbered(m, o.id) != o.id)
			put(m, &o);
	}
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
put_indexes(struct gw_renumbering *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_INDEX, &at))) {
		struct cl_object o;

		if (gw_renumbered(m, old->id) == old->id)
			continue;
		o = successor(m, old);
		o.u.index.table = gw_renumbered(m, old->u.index.table);
		if (o.u.index.table == old->u.index.table)
			o = rebuilt_index(old, &o.u.index);
		else
			o.u.index.version = 0;
		put(m, &o);
	}
}

static void
put_sequences(struct gw_renumbering *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_SEQUENCE, &at))) {
		struct cl_object o = *old;
		struct cl_sequence *q = &o.u.sequence;

		if (gw_renumbered(m, q->table) == q->table)
			continue;
		q->table = gw_renumbered(m, q->table);
		if (gw_renumbered(m, o.id) != o.id)
			q->first = q->start;
		put(m, &o);
	}
}

static void
put_foreigns(struct gw_renumbering *m)
{
	const struct cl_object *old;
	size_t at = 0;

	while ((old = cl_each(m->ch->catalog, CL_FOREIGN, &at))) {
		struct cl_object o = *old;
		struct cl_foreign *f = &o.u.foreign;

		f->table = gw_renumbered(m, f->table);
		f->parent = gw_renumbered(m, f->parent);
		f->key = gw_renumbered(m, f->key);
		f->index = gw_renumbered(m, f->index);
		if (f->table != old->u.foreign.table ||
		    f->parent != old->u.foreign.parent ||
		    f->key != old->u.foreign.key ||
		    f->index != old->u.foreign.index)
			put(m, &o);
	}
}

void
gw_renumber_apply(struct gw_renumbering *m)
{
	put_tables(m);
	put_views_and_types(m);
	put_policies(m);
	put_indexes(m);
	put_sequences(m);
	put_foreigns(m);
}
