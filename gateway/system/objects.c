#include "gateway/system/objects.h"

#include "cluster/catalog_link.h"
#include "cluster/roles.h"

const struct cl_index *
gw_key_as_index(struct arena *a, const struct cl_table *t)
{
	struct cl_index_column *columns =
	    NEW_N(a, struct cl_index_column, t->n_pkey + 1);
	struct cl_index *x = NEW(a, struct cl_index);

	for (uint32_t i = 0; i < t->n_pkey; i++)
		columns[i].column = t->pkey[i];
	*x = (struct cl_index){.oid = sql_pkey_oid(cl_table_oid(t)),
	    .schema = t->schema,
	    .table = t->id,
	    .name = t->pkey_name,
	    .state = CL_INDEX_PUBLIC,
	    .n_columns = t->n_pkey,
	    .columns = columns,
	    .unique = true,
	    .constraint = true,
	    .primary = true,
	    .n_include = t->n_pkey_include,
	    .include = t->pkey_include,
	    .options = t->pkey_options};
	return x;
}

struct gw_class
gw_class_of_object(const struct sql_env *env, const struct cl_object *o)
{
	const struct cl_catalog *catalog = env->catalog;
	struct gw_class c = {.object = o};

	if (!cl_object_name(o, &c.schema, &c.name))
		return (struct gw_class){0};
	if (!gw_schema_is_local(env, c.schema))
		return (struct gw_class){0};
	if (o->kind == CL_TABLE) {
		c.kind = 'r';
		c.table = &o->u.table;
	} else if (o->kind == CL_INDEX) {
		c.index = &o->u.index;
		c.table = cl_catalog_table(catalog, c.index->table);
		c.kind = c.table ? 'i' : 0;
	} else if (o->kind == CL_VIEW) {
		c.kind = 'v';
		c.owner = o->u.view.owner;
	} else if (o->kind == CL_SEQUENCE) {
		c.kind = 'S';
		c.owner = o->u.sequence.owner;
	} else if (o->u.type.form == CL_COMPOSITE) {
		c.kind = 'c';
		c.owner = o->u.type.owner;
	}
	if (c.table)
		c.owner = c.table->owner;
	return c;
}

struct gw_class
gw_class_of(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	struct gw_pg_class c;

	if (!gw_class_by_oid(env, oid, &c))
		return (struct gw_class){0};
	if (c.kind == 'i' && !c.index)
		c.index = gw_key_as_index(a, c.table);
	return (struct gw_class){c.kind, c.schema, c.owner, c.name, c.object,
	    c.system, c.table, c.index};
}

const struct cl_column *
gw_class_column(const struct gw_class *c, int64_t attnum)
{
	const struct cl_column *column = NULL;

	if (c->system || attnum < 1 || attnum > INT16_MAX)
		return NULL;
	if (c->kind == 'r')
		column = cl_column_by_attnum(c->table, (uint32_t)attnum);
	else if (c->kind == 'v' && attnum <= c->object->u.view.n_columns)
		column = &c->object->u.view.columns[attnum - 1];
	else if (c->kind == 'c' && c->object &&
		 attnum <= c->object->u.type.n_fields)
		column = &c->object->u.type.fields[attnum - 1];
	return column && !(column->flags & CL_COL_DROPPED) ? column : NULL;
}

struct err *
gw_class_named(const struct ex_ctx *ctx, struct str text, uint32_t *oid)
{
	struct val v;

	TRY(ex_in(ctx->arena, ctx->env, EX_REGCLASS, -1, text, &v));
	*oid = (uint32_t)v.u.i;
	return NULL;
}

const struct cl_object *
gw_foreign_by_oid(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = cl_find(c, CL_FOREIGN, oid);
	size_t at = 0;

	/* Only a key that a rewrite has replaced has another id. */
	if (!o)
		while ((o = cl_linked(c, CL_LINK_OID, oid, &at)) &&
		       o->kind != CL_FOREIGN)
			continue;
	return o && cl_object_oid(o) == oid ? o : NULL;
}

struct err *
gw_no_such_object(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	(void)ctx;
	(void)args;
	(void)n;
	out->null = true;
	return NULL;
}

const struct cl_object *
gw_each_role(const struct cl_catalog *c, size_t *at)
{
	return cl_role_each(c, at);
}

struct str
gw_role_name(const struct cl_catalog *c, uint32_t role)
{
	const struct cl_object *o = cl_find(c, CL_ROLE, role);

	return o ? o->u.role.name : STR_NONE;
}

const char *
gw_qualified_name(struct arena *a, const struct cl_catalog *c, uint32_t schema,
    struct str name)
{
	return arena_printf(a, "%s.%s",
	    schema == CL_SCHEMA_TEMP
		? "pg_temp"
		: sql_print_ident(a, sql_schema_name(c, schema)),
	    sql_print_ident(a, name));
}

/* ---- lists of rows ---- */

struct gw_row_list *
gw_row_list_new(struct arena *a, uint32_t width)
{
	struct gw_row_list *list = NEW(a, struct gw_row_list);

	list->width = width;
	return list;
}

void
gw_row_list_add(
    struct arena *a, struct gw_row_list *list, const struct val *row)
{
	for (uint32_t i = 0; i < list->width; i++) {
		list->values = arena_more(
		    a, list->values, list->n, &list->cap, sizeof *list->values);
		list->values[list->n++] = row[i];
	}
}

struct err *
gw_row_list_next(
    const struct ex_ctx *ctx, void *state, struct val *out, bool *done)
{
	struct gw_row_list *list = state;

	(void)ctx;
	*done = list->at == list->n;
	for (uint32_t i = 0; !*done && i < list->width; i++, list->at++) {
		out[i].null = list->values[list->at].null;
		out[i].u = list->values[list->at].u;
	}
	return NULL;
}
