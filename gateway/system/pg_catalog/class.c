#include "gateway/system/pg_catalog/class.h"

#include "cluster/catalog_link.h"
#include "cluster/options.h"
#include "expr/record/composite.h"
#include "sql/bind/check.h"
#include "sql/bind/extension.h"
#include "sql/bind/large_object.h"

/* ---- from objects ---- */

bool
gw_schema_is_local(const struct sql_env *env, uint32_t schema)
{
	const struct cl_object *o = cl_find(env->catalog, CL_SCHEMA, schema);

	return o && o->u.schema.database == env->database &&
	       !sql_schema_is_hidden(o);
}

const struct cl_table *
gw_shown_table(const struct sql_env *env, uint32_t id)
{
	const struct cl_object *o = cl_find(env->catalog, CL_TABLE, id);

	return o && !o->unnamed && gw_schema_is_local(env, o->u.table.schema)
		   ? &o->u.table
		   : NULL;
}

static bool
class_of(
    const struct sql_env *env, const struct cl_object *o, struct gw_pg_class *c)
{
	*c = (struct gw_pg_class){.oid = cl_object_oid(o), .object = o};
	if (!cl_object_name(o, &c->schema, &c->name) ||
	    !gw_schema_is_local(env, c->schema))
		return false;
	switch (o->kind) {
	case CL_TABLE:
		c->kind = 'r';
		c->table = &o->u.table;
		c->owner = c->table->owner;
		c->columns = c->table->columns;
		c->n_columns = c->table->n_columns;
		return true;
	case CL_INDEX:
		c->kind = 'i';
		c->index = &o->u.index;
		c->table = gw_shown_table(env, c->index->table);
		c->owner = c->table ? c->table->owner : 0;
		return c->table != NULL;
	case CL_SEQUENCE:
		c->kind = 'S';
		c->owner = o->u.sequence.owner;
		return true;
	case CL_VIEW:
		c->kind = 'v';
		c->owner = o->u.view.owner;
		c->columns = o->u.view.columns;
		c->n_columns = o->u.view.n_columns;
		return true;
	default:
		c->kind = 'c';
		c->owner = o->u.type.owner;
		c->columns = o->u.type.fields;
		c->n_columns = o->u.type.n_fields;
		return o->u.type.form == CL_COMPOSITE;
	}
}

/* The index of the key that orders a table's rows is no catalog object. */
static bool
key_index_of(const struct gw_pg_class *table, struct gw_pg_class *out)
{
	*out = *table;
	if (table->kind != 'r' || !table->table ||
	    !cl_table_has_key(table->table))
		return false;
	out->oid = sql_pkey_oid(out->oid);
	out->name = out->table->pkey_name;
	out->kind = 'i';
	out->n_columns = 0;
	return true;
}

static bool
system_class(const struct gw_system *s, struct gw_pg_class *out)
{
	*out = (struct gw_pg_class){.oid = s->table.oid,
	    .schema = s->schema,
	    .owner = CL_ROLE_POSTGRES,
	    .name = str_c(s->table.name),
	    .kind = s->table.is_table ? 'r' : 'v',
	    .system = s};
	return s->schema != 0;
}

/* The relation of an installed extension's composite type. */
static bool
member_class(const struct sql_env *env, uint32_t type, struct gw_pg_class *out)
{
	const struct ex_composite *t = ex_composite(type);

	if (!t)
		return false;
	*out = (struct gw_pg_class){.oid = type + EX_COMPOSITE_RELATION,
	    .schema = sql_base_type_schema(env, type),
	    .owner = CL_ROLE_POSTGRES,
	    .name = str_c(t->type.name),
	    .kind = 'c',
	    .columns = t->fields,
	    .n_columns = t->n_fields};
	return out->schema != 0;
}

/* PostgreSQL makes no index for a foreign key, and no second one for a primary
 * key, so tools expect none. */
static bool
is_implicit(const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_foreign *k;
	size_t at = 0;

	while (!x->unique && (k = cl_foreign_of(c, x->table, &at)))
		if (k->index == x->id)
			return true;
	return x->sorts_pkey;
}

bool
gw_class_by_oid(
    const struct sql_env *env, uint32_t oid, struct gw_pg_class *out)
{
	const struct gw_system *s =
	    gw_system_as(gw_system_by_oid(oid), env->postgres);
	uint32_t table = sql_pkey_table(oid);
	const struct cl_object *o = cl_find(env->catalog, CL_TYPE, oid);
	struct gw_pg_class c;

	if (s)
		return system_class(s, out);
	if (!o)
		o = cl_relation_by_oid(env->catalog, table ? table : oid);
	if (!o)
		return member_class(env, oid - EX_COMPOSITE_RELATION, out);
	if (!class_of(env, o, &c))
		return false;
	if (table)
		return key_index_of(&c, out);
	*out = c;
	return !c.index || !is_implicit(env->catalog, c.index);
}

bool
gw_has_index(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(c, CL_LINK_INDEXES, table, &at));)
		if (!o->unnamed && !is_implicit(c, &o->u.index))
			return true;
	return false;
}

static bool
links_named(const struct cl_catalog *c, enum cl_link link, uint32_t key)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(c, link, key, &at));)
		if (!o->unnamed)
			return true;
	return false;
}

bool
gw_has_foreign_key(const struct cl_catalog *c, uint32_t table)
{
	return links_named(c, CL_LINK_FOREIGN_OF, table) ||
	       links_named(c, CL_LINK_FOREIGN_TO, table);
}

/* ---- walks ---- */

static struct err *
visit_object(
    struct gw_fill *f, const struct cl_object *o, gw_class_visit *visit)
{
	struct gw_pg_class c, key;

	if (!class_of(f->env, o, &c) ||
	    (c.index && is_implicit(f->catalog, c.index)))
		return NULL;
	TRY(visit(f, &c));
	return key_index_of(&c, &key) ? visit(f, &key) : NULL;
}

struct err *
gw_each_class_in(
    struct gw_fill *f, const struct gw_candidates *list, gw_class_visit *visit)
{
	static const enum cl_kind kinds[] = {
	    CL_TYPE, CL_SEQUENCE, CL_TABLE, CL_INDEX, CL_VIEW};
	const struct cl_object *o;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0;
		     (o = gw_next_candidate(list, kinds[i], &at));)
			TRY(visit_object(f, o, visit));
	return NULL;
}

struct err *
gw_each_class(struct gw_fill *f, const char *key, gw_class_visit *visit)
{
	struct gw_candidates list;
	const struct gw_system *s;
	struct gw_pg_class c;
	struct str name;
	uint32_t oid;
	bool named = gw_key_name(f, "relname", &name);

	if (key && gw_key_oid(f, key, &oid))
		return gw_class_by_oid(f->env, oid, &c) ? visit(f, &c) : NULL;
	list = named ? gw_with_name(f, name) : gw_in_database(f);
	TRY(gw_each_class_in(f, &list, visit));
	for (size_t i = 0; (s = gw_system_at(i)); i++)
		if ((s = gw_system_as(s, f->env->postgres)) &&
		    system_class(s, &c) && gw_wants_schema(f, c.schema) &&
		    (!named || str_eq(name, c.name)))
			TRY(visit(f, &c));
	for (uint32_t i = 0; i < EX_EXTENSION_TYPES_MAX; i++)
		if (member_class(f->env, EX_EXTENSION_TYPE(i), &c) &&
		    gw_wants_schema(f, c.schema) &&
		    (!named || str_eq(name, c.name)))
			TRY(visit(f, &c));
	return NULL;
}

struct err *
gw_each_index_of(
    struct gw_fill *f, const struct gw_pg_class *table, gw_class_visit *visit)
{
	const struct cl_index *x;
	struct gw_pg_class key;
	size_t at = 0;

	if (table->kind != 'r' || !table->table)
		return NULL;
	if (key_index_of(table, &key))
		TRY(visit(f, &key));
	while ((x = cl_index_each(f->catalog, table->table->id, &at)))
		TRY(visit_object(
		    f, cl_find(f->catalog, CL_INDEX, x->id), visit));
	return NULL;
}

/* ---- indexes and columns ---- */

uint32_t
gw_referenced_index(const struct cl_catalog *c, const struct cl_foreign *k)
{
	const struct cl_index *x = cl_catalog_index(c, k->key);
	const struct cl_table *parent = cl_catalog_table(c, k->parent);

	if (x)
		return cl_index_oid(x);
	return parent ? sql_pkey_oid(cl_table_oid(parent)) : 0;
}

uint32_t
gw_index_n_keys(const struct gw_pg_class *c)
{
	return c->index ? c->index->n_columns : c->table->n_pkey;
}

uint32_t
gw_index_n_columns(const struct gw_pg_class *c)
{
	return gw_index_n_keys(c) +
	       (c->index ? c->index->n_include : c->table->n_pkey_include);
}

struct gw_index_column
gw_index_column(const struct gw_pg_class *c, uint32_t i)
{
	const struct cl_table *t = c->table;
	uint32_t n = gw_index_n_keys(c), id;
	struct gw_index_column out = {0};

	if (i >= n) {
		id = (c->index ? c->index->include : t->pkey_include)[i - n];
	} else if (c->index) {
		out.key = &c->index->columns[i];
		out.type = out.key->type;
		id = out.key->column;
	} else {
		id = t->pkey[i];
	}
	out.column = id ? cl_table_column_id(t, id) : NULL;
	if (out.column) {
		out.type = out.column->type;
		out.attnum = cl_column_attnum(t, out.column);
	}
	if (!out.type || out.type == EX_UNKNOWN)
		out.type = EX_TEXT;
	return out;
}

uint32_t
gw_attnum(const struct cl_table *t, uint32_t column)
{
	const struct cl_column *c = t ? cl_table_column_id(t, column) : NULL;

	return c ? cl_column_attnum(t, c) : 0;
}

bool
gw_has_default(const struct cl_column *c)
{
	return (sql_has_default(c) || c->generated) &&
	       !(c->flags & (CL_COL_HIDDEN | CL_COL_DROPPED | CL_COL_ALWAYS |
				CL_COL_IDENTITY));
}

/* ---- values ---- */

void
gw_set_options(struct gw_fill *f, const char *column, struct str list)
{
	struct str *entries, name, value;
	uint32_t n = 0;

	if (!list.len || !gw_wants(f, column))
		return;
	entries = NEW_N(f->scratch, struct str, list.len);
	while (cl_options_next(&list, &name, &value))
		entries[n++] = str_c(arena_printf(
		    f->scratch, "%.*s=%.*s", STR_FMT(name), STR_FMT(value)));
	gw_set_strs(f, column, entries, n);
}

const char *
gw_tree_handle(struct arena *a, const char *kind, uint32_t id, uint32_t part)
{
	return arena_printf(a, "{%s %u %u}", kind, id, part);
}

void
gw_set_tree(struct gw_fill *f, const char *column, const char *kind,
    uint32_t id, uint32_t part)
{
	if (gw_wants(f, column))
		gw_set_text(
		    f, column, gw_tree_handle(f->scratch, kind, id, part));
}
