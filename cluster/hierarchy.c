#include "cluster/hierarchy.h"

#include "base/map.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"

/* ---- parents and children ---- */

const struct cl_table *
cl_table_by_oid(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = oid ? cl_relation_by_oid(c, oid) : NULL;

	return o && o->kind == CL_TABLE ? &o->u.table : NULL;
}

const struct cl_table *
cl_child_each(const struct cl_catalog *c, const struct cl_table *t, size_t *at)
{
	const struct cl_object *o = cl_linked(c,
	    t->partitioning.key ? CL_LINK_PARTITIONS : CL_LINK_INHERITORS,
	    cl_table_oid(t), at);

	return o ? &o->u.table : NULL;
}

bool
cl_has_inheritors(const struct cl_catalog *c, const struct cl_table *t)
{
	return cl_linked(c, CL_LINK_INHERITORS, cl_table_oid(t), &(size_t){0});
}

/* A temporary table may outlive a parent that another session drops. */
static const struct cl_table *
parent_each(const struct cl_catalog *c, const struct cl_table *t, size_t *at)
{
	const struct cl_table *parent = NULL;

	if (!t->n_parents)
		return (*at)++ ? NULL
			       : cl_table_by_oid(c, t->partitioning.parent);
	while (!parent && *at < t->n_parents)
		parent = cl_table_by_oid(c, t->parents[(*at)++]);
	return parent;
}

typedef const struct cl_table *neighbor_fn(
    const struct cl_catalog *c, const struct cl_table *t, size_t *at);

static const struct cl_table **
reachable(struct arena *a, const struct cl_catalog *c, const struct cl_table *t,
    neighbor_fn *next, uint32_t *n)
{
	const struct cl_table **all = arena_dup(a, &t, sizeof t);
	struct map *seen = NULL;
	uint32_t cap = *n = 1;

	for (uint32_t i = 0; i < *n; i++)
		for (size_t at = 0; (t = next(c, all[i], &at));) {
			/* Only inheritance has two paths to one table. */
			if (!seen &&
			    (t->n_parents > 1 || all[i]->n_parents > 1))
				seen = map_new(a);
			if (seen && map_get(seen, MAP_KEY(&t->id)))
				continue;
			if (seen)
				map_put(seen, MAP_KEY(&t->id), seen);
			all = arena_more(a, all, *n, &cap, sizeof t);
			all[(*n)++] = t;
		}
	return all;
}

const struct cl_table **
cl_descendants(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, uint32_t *n)
{
	return reachable(a, c, t, cl_child_each, n);
}

bool
cl_descends_from(const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_table *ancestor)
{
	const struct cl_table **all;
	struct arena *a;
	uint32_t n;

	while (t && t->id != ancestor->id && t->n_parents < 2)
		t = parent_each(c, t, &(size_t){0});
	if (!t || t->id == ancestor->id)
		return t != NULL;
	a = arena_new(NULL, "ancestors");
	all = reachable(a, c, t, parent_each, &n);
	while (n && all[n - 1]->id != ancestor->id)
		n--;
	arena_free(a);
	return n > 0;
}

/* ---- columns and checks ---- */

const struct cl_check *
cl_inheritable_check(const struct cl_table *t, struct str name)
{
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (!t->checks[i].no_inherit && str_eq(t->checks[i].name, name))
			return &t->checks[i];
	return NULL;
}

uint32_t
cl_column_parents(
    const struct cl_catalog *c, const struct cl_table *t, struct str name)
{
	const struct cl_table *parent;
	uint32_t n = 0;

	for (size_t at = 0; (parent = parent_each(c, t, &at));)
		n += cl_table_column(parent, name) != NULL;
	return n;
}

uint32_t
cl_check_parents(
    const struct cl_catalog *c, const struct cl_table *t, struct str name)
{
	const struct cl_table *parent;
	uint32_t n = 0;

	for (size_t at = 0; (parent = parent_each(c, t, &at));)
		n += cl_inheritable_check(parent, name) != NULL;
	return n;
}

/* ---- keys of partitioned tables ---- */

static bool
is_attached_below(
    const struct cl_catalog *c, const struct cl_index *x, uint32_t oid)
{
	while (cl_index_oid(x) != oid) {
		const struct cl_object *o =
		    x->inherited_from ? cl_relation_by_oid(c, x->inherited_from)
				      : NULL;

		if (!o)
			return false;
		x = &o->u.index;
	}
	return true;
}

const struct cl_index *
cl_index_below(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t oid)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		if (!x->copy_of && is_attached_below(c, x, oid))
			break;
	return x;
}

const struct cl_foreign *
cl_foreign_to_rows(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_foreign *first = NULL;

	if (!cl_kind_count(c, CL_FOREIGN))
		return NULL;
	for (const struct cl_table *t = cl_catalog_table(c, table); t;
	     t = cl_table_by_oid(c, t->partitioning.parent)) {
		const struct cl_foreign *f =
		    cl_foreign_to(c, t->id, &(size_t){*at});

		if (f && (!first || f->id < first->id))
			first = f;
	}
	if (first)
		*at = (size_t)first->id + 1;
	return first;
}

uint32_t
cl_foreign_key_in(const struct cl_catalog *c, const struct cl_foreign *f,
    const struct cl_table *t)
{
	const struct cl_table *top;
	const struct cl_index *x;

	if (t->id == f->parent)
		return f->key ? f->key : t->id;
	if (f->key) {
		x = cl_catalog_index(c, f->key);
		x = x ? cl_index_below(c, t, cl_index_oid(x)) : NULL;
		return x ? x->id : 0;
	}
	top = cl_catalog_table(c, f->parent);
	if (!top || top->n_pkey != t->n_pkey)
		return 0;
	for (uint32_t i = 0; i < t->n_pkey; i++)
		if (cl_table_column(
			t, cl_table_column_id(top, top->pkey[i])->name) !=
		    cl_table_column_id(t, t->pkey[i]))
			return 0;
	return t->id;
}
