#include "gateway/schema/affected.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "sql/partition/tree.h"

/* A search for the tables from which a statement can reach a given one. */
struct origins {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct map *seen;
	const struct cl_table **tables;
	uint32_t n, cap;
};

static void
add_origin(struct origins *o, const struct cl_table *t)
{
	if (!t || map_get(o->seen, MAP_KEY(&t->id)))
		return;
	map_put(o->seen, MAP_KEY(&t->id), o);
	o->tables = arena_more(o->arena, o->tables, o->n, &o->cap,
	    sizeof(const struct cl_table *));
	o->tables[o->n++] = t;
}

static struct origins
origins_of(
    struct arena *parent, const struct cl_catalog *c, const struct cl_table *t)
{
	struct arena *a = arena_new(parent, "origins");
	struct origins o = {.arena = a, .catalog = c, .seen = map_new(a)};

	add_origin(&o, t);
	return o;
}

/* Adds the party under each table but the first, and under their ancestors. */
static void
add_ancestors_and_end(struct origins *o, struct gw_user_wait *w,
    enum gw_rule rule, enum gw_party party)
{
	for (uint32_t i = 0; i < o->n; i++) {
		const struct cl_table *t = o->tables[i];

		if (i)
			gw_users_add(w, cl_table_oid(t), rule, party);
		if (t->partitioning.parent)
			add_origin(o, cl_table_by_oid(
					  o->catalog, t->partitioning.parent));
		for (uint32_t k = 0; k < t->n_parents; k++)
			add_origin(
			    o, cl_table_by_oid(o->catalog, t->parents[k]));
	}
	arena_free(o->arena);
}

/* Adds the tables whose writes can cascade to the first one. With
 * `with_searches`, it adds all parents of that one. */
static void
add_parents(struct origins *o, bool with_searches)
{
	const struct cl_catalog *c = o->catalog;
	const struct cl_foreign *f;

	for (uint32_t i = 0; i < o->n; i++)
		for (size_t at = 0;
		     (f = cl_foreign_of(c, o->tables[i]->id, &at));)
			if ((!i && with_searches) ||
			    f->on_delete > CL_RESTRICT ||
			    f->on_update > CL_RESTRICT)
				add_origin(o, cl_catalog_table(c, f->parent));
}

void
gw_affected_partner(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_table *replaced_child)
{
	struct origins o = origins_of(w->arena, c, t);

	gw_users_add(w, cl_table_oid(t), GW_RULE_ALTERS, GW_WRITERS_NEARBY);
	gw_users_add(w, cl_table_oid(t), GW_RULE_ALTERS, GW_PARTNERS);
	if (replaced_child) {
		gw_users_add(w, cl_table_oid(replaced_child), GW_RULE_ALTERS,
		    GW_PARTNERS);
		add_parents(&o, false);
	}
	add_ancestors_and_end(&o, w, GW_RULE_ALTERS, GW_WRITERS_NEARBY);
}

/* A write to a parent may cascade to the table. One to a child locks its rows.
 */
static void
add_writers(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t, enum gw_rule rule)
{
	struct origins o = origins_of(w->arena, c, t);
	const struct cl_foreign *f;

	add_parents(&o, true);
	if (rule == GW_RULE_ALTERS ||
	    !gw_has_level(w->stmt, CL_FEATURE_LOCK_RULES))
		for (size_t at = 0; (f = cl_foreign_to_rows(c, t->id, &at));)
			add_origin(&o, cl_catalog_table(c, f->table));
	gw_users_add(w, cl_table_oid(t), rule, GW_WRITERS);
	add_ancestors_and_end(&o, w, rule, GW_WRITERS_NEARBY);
}

void
gw_affected_writers(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t)
{
	add_writers(w, c, t, GW_RULE_ALTERS);
}

void
gw_affected_changers(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t)
{
	add_writers(w, c, t, GW_RULE_CONSTRAINS);
}

void
gw_affected_by_rule(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t, enum gw_rule rule)
{
	struct origins o;

	if (!t || mutate("readers_ignored"))
		return;
	o = origins_of(w->arena, c, t);
	gw_users_add(w, cl_table_oid(t), rule, GW_READERS);
	add_ancestors_and_end(&o, w, rule, GW_READERS_ABOVE);
}

void
gw_affected_blocks(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_object *relation)
{
	const struct cl_table *t = &relation->u.table;
	bool is_child = relation->kind == CL_TABLE &&
			(t->partitioning.parent || t->n_parents);
	struct origins o;

	gw_users_add(w, cl_object_oid(relation), GW_RULE_ALTERS, GW_BLOCKS);
	if (!is_child)
		return;
	o = origins_of(w->arena, c, t);
	gw_users_add(w, cl_table_oid(t), GW_RULE_ALTERS, GW_BLOCKS_OF_CHILD);
	add_ancestors_and_end(&o, w, GW_RULE_ALTERS, GW_BLOCKS_ABOVE);
}

static void
add_readers_of_parents(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *t)
{
	if (t->partitioning.parent)
		gw_affected_by_rule(w, c,
		    cl_table_by_oid(c, t->partitioning.parent),
		    GW_RULE_LOSES_CHILD);
	for (uint32_t i = 0; i < t->n_parents; i++)
		gw_affected_by_rule(w, c, cl_table_by_oid(c, t->parents[i]),
		    GW_RULE_LOSES_CHILD);
}

static bool
keeps_columns(const struct cl_table *from, const struct cl_table *to)
{
	for (uint32_t i = 0; i < from->n_columns; i++) {
		const struct cl_column *was = &from->columns[i];
		const struct cl_column *is = cl_table_column_id(to, was->id);

		if (!(was->flags & (CL_COL_DROPPED | CL_COL_HIDDEN)) &&
		    (!is || is->flags & CL_COL_DROPPED ||
			!str_eq(is->name, was->name) ||
			(to->id != from->id && is->type != was->type)))
			return false;
	}
	return true;
}

bool
gw_keeps_parents(const struct cl_table *from, const struct cl_table *to)
{
	for (uint32_t i = 0; i < from->n_parents; i++)
		if (i >= to->n_parents || to->parents[i] != from->parents[i])
			return false;
	return !from->partitioning.parent ||
	       from->partitioning.parent == to->partitioning.parent;
}

bool
gw_keeps_rows(const struct cl_table *from, const struct cl_table *to)
{
	return to && cl_table_generation(to) == cl_table_generation(from);
}

void
gw_affected_by_table(struct gw_user_wait *w, const struct cl_catalog *c,
    const struct cl_table *from, const struct cl_table *to)
{
	if (!gw_keeps_rows(from, to))
		gw_affected_by_rule(w, c, from,
		    to && cl_table_was_truncated(to) &&
			    gw_has_level(w->stmt, CL_FEATURE_LOCK_RULES)
			? GW_RULE_EMPTIES
			: GW_RULE_REMOVES_ROWS);
	else if (to->id != from->id ||
		 cl_table_has_key(to) != cl_table_has_key(from))
		gw_affected_by_rule(w, c, from, GW_RULE_MOVES_ROWS);
	if (to && !keeps_columns(from, to))
		gw_affected_by_rule(w, c, from, GW_RULE_REMOVES_COLUMN);
	if (to && !gw_keeps_parents(from, to))
		add_readers_of_parents(w, c, from);
}

/* A new partition takes keys from the default one, where an older snapshot may
 * have their rows. */
static bool
narrows_default(const struct cl_catalog *from, const struct cl_catalog *to,
    const struct cl_table *t)
{
	const struct cl_table *part;
	bool has_default = false, has_new = false;

	for (size_t at = 0;
	     t->partitioning.strategy && (part = cl_child_each(to, t, &at));) {
		const struct cl_table *was =
		    cl_table_by_oid(from, cl_table_oid(part));

		if (!was || was->partitioning.parent != cl_table_oid(t))
			has_new = true;
		else
			has_default |= sql_part_is_default(part);
	}
	return has_default && has_new;
}

static bool
keeps_names(const struct cl_object *from, const struct cl_object *to)
{
	uint32_t old_schema = 0, new_schema = 0;
	struct str was = STR_NONE, is = STR_NONE;

	for (uint32_t i = 0;
	     from->kind == CL_VIEW && i < from->u.view.n_columns; i++)
		if (i >= to->u.view.n_columns ||
		    !str_eq(from->u.view.columns[i].name,
			to->u.view.columns[i].name))
			return false;
	(void)cl_object_name(from, &old_schema, &was);
	(void)cl_object_name(to, &new_schema, &is);
	return old_schema == new_schema && str_eq(was, is);
}

/* The same text can name other tables at another time. */
bool
gw_redirects_view(const struct cl_object *was, const struct cl_object *is)
{
	return !is || !keeps_names(was, is) ||
	       !str_eq(
		   was->u.view.definition.text, is->u.view.definition.text) ||
	       was->u.view.definition.now_us != is->u.view.definition.now_us;
}

void
gw_affected_readers(struct gw_user_wait *w, const struct cl_catalog *from,
    const struct cl_catalog *to, uint32_t id)
{
	const struct cl_object *was = cl_relation_by_id(from, id), *is;

	if (!was || was->unnamed)
		return;
	if (was->kind == CL_INDEX) {
		if (was->u.index.state == CL_INDEX_PUBLIC &&
		    !cl_catalog_index(to, id))
			gw_affected_by_rule(w, from,
			    cl_catalog_table(from, was->u.index.table),
			    GW_RULE_DROPS_INDEX);
		return;
	}
	is = cl_relation_by_oid(to, cl_object_oid(was));
	if (was->kind == CL_TABLE)
		gw_affected_by_table(
		    w, from, &was->u.table, is ? &is->u.table : NULL);
	if (is && is->kind == CL_TABLE &&
	    narrows_default(from, to, &is->u.table))
		gw_affected_by_rule(
		    w, from, &was->u.table, GW_RULE_NARROWS_DEFAULT);
	if (!is || !keeps_names(was, is))
		gw_users_add(
		    w, cl_object_oid(was), GW_RULE_REMOVES_NAME, GW_READERS);
	else if (was->kind == CL_VIEW && gw_redirects_view(was, is))
		gw_users_add(
		    w, cl_object_oid(was), GW_RULE_REDIRECTS_VIEW, GW_WRITERS);
}

void
gw_affected_newcomers_by_rule(struct gw_user_wait *w,
    const struct cl_catalog *c, const struct cl_table *t, enum gw_rule rule)
{
	struct origins o = origins_of(w->arena, c, t);

	gw_users_add(w, cl_table_oid(t), rule, GW_NEWCOMERS);
	add_ancestors_and_end(&o, w, rule, GW_NEWCOMERS_ABOVE);
}

/* Unlike that of TRUNCATE, the new table of a rewrite exists already or keeps
 * its generation. No reader of a materialized view goes on to write it. */
void
gw_affected_newcomers(struct gw_user_wait *w, const struct cl_catalog *from,
    const struct cl_catalog *to, uint32_t id)
{
	const struct cl_index *x = cl_catalog_index(from, id);
	const struct cl_object *was =
				   cl_find(from, CL_TABLE, x ? x->table : id),
			       *is;
	const struct cl_object *view = cl_find(from, CL_VIEW, id);

	if (view && gw_redirects_view(view, cl_find(to, CL_VIEW, id)) &&
	    !mutate("view_writer_passes"))
		gw_users_add(w, cl_object_oid(view), GW_RULE_REDIRECTS_VIEW,
		    GW_NEWCOMERS);
	if (!was || was->unnamed || was->u.table.query ||
	    (x && cl_catalog_index(to, id)))
		return;
	is = cl_relation_by_oid(to, cl_object_oid(was));
	if (!is || (!cl_catalog_table(from, is->id) &&
		       !gw_keeps_rows(&was->u.table, &is->u.table)))
		gw_affected_newcomers_by_rule(
		    w, from, &was->u.table, GW_RULE_REMOVES_ROWS);
	else if (x || is->id != was->id)
		gw_affected_newcomers_by_rule(w, from, &was->u.table,
		    x ? GW_RULE_DROPS_INDEX : GW_RULE_MOVES_ROWS);
	if (is && !keeps_names(was, is))
		gw_affected_newcomers_by_rule(
		    w, from, &was->u.table, GW_RULE_REMOVES_NAME);
	if (is && !keeps_columns(&was->u.table, &is->u.table))
		gw_affected_newcomers_by_rule(
		    w, from, &was->u.table, GW_RULE_REMOVES_COLUMN);
}
