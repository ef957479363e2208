#include "gateway/schema/not_null.h"

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/options.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "sql/bind/check.h"
#include "sql/bind/system.h"

/* ---- details ---- */

struct str
gw_not_null_detail(const struct cl_column *c, struct str key)
{
	struct str list = c->not_null, name, value;

	while (
	    c->flags & CL_COL_NOT_NULL && cl_options_next(&list, &name, &value))
		if (str_eq(name, key))
			return value;
	return STR_NONE;
}

void
gw_not_null_set(
    struct arena *a, struct cl_column *c, struct str key, struct str value)
{
	c->not_null = value.len ? cl_options_set(a, c->not_null, key, value)
				: cl_options_reset(a, c->not_null, key);
}

/* ---- checks ---- */

const struct cl_check *
gw_not_null_check(struct arena *a, const struct cl_table *t, struct str column)
{
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (t->checks[i].not_null &&
		    str_eq(sql_not_null_column(a, &t->checks[i]), column))
			return &t->checks[i];
	return NULL;
}

bool
gw_has_not_null(
    struct arena *a, const struct cl_table *t, const struct cl_column *c)
{
	return c->flags & CL_COL_NOT_NULL || gw_not_null_check(a, t, c->name);
}

bool
gw_has_not_null_like(
    struct arena *a, const struct cl_table *t, const struct cl_check *check)
{
	const struct cl_column *c =
	    check->not_null ? cl_table_column(t, sql_not_null_column(a, check))
			    : NULL;
	const struct cl_check *own =
	    c ? gw_not_null_check(a, t, c->name) : NULL;

	return c && (c->flags & CL_COL_NOT_NULL ||
			(own && !own->no_inherit &&
			    (own->validated || !check->validated)));
}

/* IS NOT NULL would test the fields of a composite value. */
struct sql_constraint
gw_not_null_as_check(
    struct arena *a, struct sql_constraint not_null, const char *column)
{
	struct sql_expr *e = NEW_N(a, struct sql_expr, 3);

	e[1] = (struct sql_expr){.kind = SQL_E_COLUMN,
	    .u.column = {
		.parts = arena_dup(a, &column, sizeof column), .n = 1}};
	e[2].kind = SQL_E_NULL;
	e[0] = (struct sql_expr){.kind = SQL_E_DISTINCT,
	    .args = NEW_N(a, struct sql_expr *, 2),
	    .n_args = 2};
	e[0].args[0] = &e[1];
	e[0].args[1] = &e[2];
	not_null.kind = SQL_CON_CHECK;
	not_null.not_null = true;
	not_null.expr = e;
	return not_null;
}

/* ---- inheritance ---- */

static const struct cl_table *
parent_at(const struct cl_catalog *c, const struct cl_table *t, uint32_t i)
{
	return cl_table_by_oid(
	    c, t->n_parents ? t->parents[i] : t->partitioning.parent);
}

/* Counts the parents that pass on a NOT NULL of the column, and sets *first. */
static uint32_t
count_parents(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str column, const struct cl_table **first)
{
	uint32_t n = 0;

	for (uint32_t i = t->n_parents + !!t->partitioning.parent; i-- > 0;) {
		const struct cl_table *parent = parent_at(c, t, i);
		const struct cl_column *above =
		    parent ? cl_table_column(parent, column) : NULL;
		const struct cl_check *check =
		    above ? gw_not_null_check(a, parent, column) : NULL;

		if (above && (above->flags & CL_COL_NOT_NULL ||
				 (check && !check->no_inherit))) {
			*first = parent;
			n++;
		}
	}
	return n;
}

static struct str
stored_name(struct arena *a, const struct cl_table *t, struct str column)
{
	const struct cl_check *check = gw_not_null_check(a, t, column);

	return check ? check->name
		     : gw_not_null_detail(
			   cl_table_column(t, column), GW_NOT_NULL_NAME);
}

/* ---- the list ---- */

static struct map *
other_names(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	struct map *names = map_new(a);
	const struct cl_foreign *k;
	const struct cl_index *x;

	map_put(names, t->pkey_name, names);
	for (uint32_t i = 0; i < t->n_checks; i++)
		map_put(names, t->checks[i].name, names);
	for (size_t at = 0; t->id && (k = cl_foreign_of(c, t->id, &at));)
		map_put(names, k->name, names);
	for (size_t at = 0; t->id && (x = cl_index_each(c, t->id, &at));)
		if (x->constraint)
			map_put(names, x->name, names);
	return names;
}

static struct str
derived_name(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str column, const struct map *taken)
{
	const struct cl_table *top = t;
	struct str name = STR_NONE;

	while (!name.len && count_parents(a, c, top, column, &top))
		name = stored_name(a, top, column);
	if (!name.len)
		name = gw_object_name(a, top->name, column, GW_NOT_NULL_LABEL);
	for (unsigned i = 1; map_get(taken, name); i++)
		name = gw_object_name(a, t->name, column,
		    arena_printf(a, GW_NOT_NULL_LABEL "%u", i));
	return name;
}

static struct gw_not_null
describe(struct arena *a, const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_column *column, const struct cl_check *check)
{
	const struct cl_table *first;
	struct gw_not_null x = {column, check,
	    .n_parents = count_parents(a, c, t, column->name, &first)};

	x.name =
	    check ? check->name : gw_not_null_detail(column, GW_NOT_NULL_NAME);
	x.comment = check ? check->comment
			  : gw_not_null_detail(column, GW_NOT_NULL_COMMENT);
	x.local =
	    !x.n_parents ||
	    (t->n_parents && (check ? !check->inherited : x.name.len > 0));
	x.oid = sql_not_null_oid(t, column, check);
	return x;
}

struct gw_not_nulls
gw_not_nulls_of(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	struct gw_not_nulls all = {
	    NEW_N(a, struct gw_not_null, t->n_columns + 1), 0};
	const struct cl_check **checks =
	    NEW_N(a, const struct cl_check *, t->n_columns + 1);
	struct map *taken = other_names(a, c, t);

	for (const struct cl_check *k = t->checks;
	     k && k < t->checks + t->n_checks; k++) {
		const struct cl_column *column =
		    k->not_null ? cl_table_column(t, sql_not_null_column(a, k))
				: NULL;

		if (column)
			checks[column - t->columns] = k;
	}
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (cl_column_is_visible(&t->columns[i]) &&
		    (checks[i] || t->columns[i].flags & CL_COL_NOT_NULL))
			all.items[all.n++] =
			    describe(a, c, t, &t->columns[i], checks[i]);
	/* Stored names come first. A session of an earlier version may have
	 * given one of them to another constraint. */
	for (int derives = 0; derives < 2; derives++)
		for (struct gw_not_null *x = all.items; x < all.items + all.n;
		     x++) {
			if (x->check || derives != !x->name.len)
				continue;
			if (derives)
				x->name = derived_name(
				    a, c, t, x->column->name, taken);
			if (map_get(taken, x->name))
				x->name = STR_NONE;
			else
				map_put(taken, x->name, taken);
		}
	return all;
}

const struct gw_not_null *
gw_not_null_on(struct gw_not_nulls all, struct str column)
{
	for (uint32_t i = 0; i < all.n; i++)
		if (str_eq(all.items[i].column->name, column))
			return &all.items[i];
	return NULL;
}

const struct gw_not_null *
gw_not_null_named(struct gw_not_nulls all, struct str name)
{
	for (uint32_t i = 0; i < all.n; i++)
		if (str_eq(all.items[i].name, name))
			return &all.items[i];
	return NULL;
}

const struct gw_not_null *
gw_table_not_null_by_oid(struct arena *a, const struct sql_env *env,
    uint32_t oid, const struct cl_table **table)
{
	uint32_t owner, number;

	for (uint32_t at = 0;
	     env->postgres >= 18 && sql_part_each(oid, &at, &owner, &number);) {
		struct gw_not_nulls all;

		if (!(*table = cl_table_by_oid(env->catalog, owner)))
			continue;
		all = gw_not_nulls_of(a, env->catalog, *table);
		for (uint32_t i = 0; i < all.n; i++)
			if (all.items[i].oid == oid && !all.items[i].check)
				return &all.items[i];
	}
	return NULL;
}

void
gw_not_null_keep_names(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct cl_column *columns)
{
	struct gw_not_nulls all;

	if (env->postgres < 18)
		return;
	all = gw_not_nulls_of(a, env->catalog, t);
	for (const struct gw_not_null *x = all.items; x < all.items + all.n;
	     x++)
		if (x->local && !x->check)
			gw_not_null_set(a, &columns[x->column - t->columns],
			    GW_NOT_NULL_NAME, x->name);
}
