#include "gateway/schema/not_null.h"

#include "base/map.h"
#include "cluster/catalog_link.h"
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
	if (check)
		x.local = t->n_parents && !check->inherited;
	else
		x.local =
		    x.name.len &&
		    !gw_not_null_detail(column, GW_NOT_NULL_INHERITED).len;
	x.local |= !x.n_parents;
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

/* ---- keeping names ---- */

bool
gw_not_null_is_passed_on(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str column)
{
	const struct cl_table *first;

	return count_parents(a, c, t, column, &first) > 0;
}

bool
gw_not_null_is_derived(const struct gw_not_null *x)
{
	return !x->check &&
	       (!gw_not_null_detail(x->column, GW_NOT_NULL_NAME).len ||
		   (x->local &&
		       gw_not_null_detail(x->column, GW_NOT_NULL_INHERITED)
			   .len));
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
	     x++) {
		struct cl_column *c = &columns[x->column - t->columns];

		if (!gw_not_null_is_derived(x))
			continue;
		gw_not_null_set(a, c, GW_NOT_NULL_NAME, x->name);
		gw_not_null_set(a, c, GW_NOT_NULL_INHERITED,
		    x->local ? STR_NONE : GW_NOT_NULL_YES);
	}
}

/* ---- choosing names ---- */

/* Returns what precedes "_not_null" and a number, or nothing. */
static struct str
without_label(struct str name)
{
	const struct str label = STR("_" GW_NOT_NULL_LABEL);

	while (name.len && name.p[name.len - 1] >= '0' &&
	       name.p[name.len - 1] <= '9')
		name.len--;
	return name.len > label.len &&
		       str_eq(str_skip(name, name.len - label.len), label)
		   ? str_of(name.p, name.len - label.len)
		   : STR_NONE;
}

void
gw_not_null_visit_origins(const struct cl_catalog *c, uint32_t schema,
    struct str name, void (*fn)(void *arg, const struct cl_object *o),
    void *arg)
{
	const struct str parts = without_label(name);
	const struct cl_object *o;

	for (size_t n = 1; n <= parts.len; n++) {
		const struct str owner = str_of(name.p, n);

		if (name.p[n] != '_')
			continue;
		if (schema && (o = cl_find_relation(c, schema, owner)))
			fn(arg, o);
		for (size_t at = 0;
		     !schema && (o = cl_each_with_name(c, owner, &at));)
			fn(arg, o);
	}
	/* A cut between characters can leave three bytes unused. */
	for (size_t at = 0;
	     parts.len + 3 >= CL_NOT_NULL_UNCUT &&
	     (o = cl_each_with_name(c, cl_not_null_stem(parts), &at));)
		fn(arg, o);
}

/* A search for a name among the constraints of a table's neighbours. */
struct clash {
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_table *table;
	struct str name;
	bool found;
};

static bool
is_neighbour(const struct clash *x, const struct cl_table *t)
{
	return t && t->schema == x->table->schema && t->id != x->table->id;
}

static void
match_stored_ev(void *arg, const struct cl_object *o)
{
	struct clash *x = arg;
	const struct cl_table *t = o->kind == CL_TABLE ? &o->u.table : NULL;

	if (o->kind == CL_FOREIGN)
		x->found |= str_eq(o->u.foreign.name, x->name) &&
			    is_neighbour(x, cl_catalog_table(x->catalog,
						o->u.foreign.table));
	if (!is_neighbour(x, t))
		return;
	x->found |= str_eq(t->pkey_name, x->name) ||
		    gw_checks_find(t->checks, t->n_checks, x->name);
	for (uint32_t i = 0; i < t->n_columns; i++)
		x->found |=
		    cl_column_is_visible(&t->columns[i]) &&
		    str_eq(gw_not_null_detail(&t->columns[i], GW_NOT_NULL_NAME),
			x->name);
}

static void
match_derived_ev(void *arg, const struct cl_object *o)
{
	struct clash *x = arg;

	if (o->kind == CL_TABLE && is_neighbour(x, &o->u.table)) {
		struct arena *a = arena_new(x->arena, "names");

		x->found |= !!gw_not_null_named(
		    gw_not_nulls_of(a, x->catalog, &o->u.table), x->name);
		arena_free(a);
	}
}

static bool
is_taken_in_schema(struct clash x)
{
	const uint32_t schema = x.table->schema;
	const struct cl_object *o = cl_find_relation(x.catalog, schema, x.name);

	x.found = o && o->kind == CL_INDEX && o->u.index.constraint;
	cl_visit_constraint_name(
	    x.catalog, schema, x.name, match_stored_ev, &x);
	gw_not_null_visit_origins(
	    x.catalog, schema, x.name, match_derived_ev, &x);
	return x.found;
}

/* The names of t's constraints, without those that are yet to be chosen. */
static struct map *
own_names(struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	const struct gw_not_nulls all = gw_not_nulls_of(a, c, t);
	struct map *names = other_names(a, c, t);

	for (const struct gw_not_null *x = all.items; x < all.items + all.n;
	     x++)
		if (gw_not_null_detail(x->column, GW_NOT_NULL_NAME).len ||
		    !gw_not_null_detail(x->column, GW_NOT_NULL_DECLARED).len)
			map_put(names, x->name, names);
	return names;
}

static struct str
choose_name(struct clash x, struct str column, struct map *own)
{
	struct arena *a = x.arena;

	x.name = gw_object_name(a, x.table->name, column, GW_NOT_NULL_LABEL);
	for (unsigned i = 1; map_get(own, x.name) || is_taken_in_schema(x); i++)
		x.name = gw_object_name(a, x.table->name, column,
		    arena_printf(a, GW_NOT_NULL_LABEL "%u", i));
	map_put(own, x.name, own);
	return x.name;
}

struct str
gw_not_null_new_name(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str column)
{
	return choose_name(
	    (struct clash){a, c, .table = t}, column, own_names(a, c, t));
}

void
gw_not_null_name_declared(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct cl_column *columns)
{
	struct map *own = own_names(a, c, t);

	for (struct cl_column *x = columns; x < columns + t->n_columns; x++) {
		if (!gw_not_null_detail(x, GW_NOT_NULL_DECLARED).len)
			continue;
		gw_not_null_set(a, x, GW_NOT_NULL_DECLARED, STR_NONE);
		if (!gw_not_null_detail(x, GW_NOT_NULL_NAME).len)
			gw_not_null_set(a, x, GW_NOT_NULL_NAME,
			    choose_name((struct clash){a, c, .table = t},
				x->name, own));
	}
}
