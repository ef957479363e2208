/* pg_namespace, and the functions about the search path. */
#include "cluster/catalog_link.h"
#include "expr/array/array.h"
#include "expr/scalar/system_types.h"
#include "gateway/system/acl.h"
#include "sql/bind/large_object.h"

static struct err *
emit_schema(struct gw_fill *f, uint32_t id, const struct cl_securable *s)
{
	struct cl_acl acl = cl_securable_acl(f->scratch, s);

	gw_set_int(f, "oid", id);
	gw_set_str(f, "nspname", sql_schema_name(f->catalog, id));
	gw_set_int(f, "nspowner", s->context.owner);
	/* An empty field grants more than a NULL here would say. */
	if (!str_eq(s->stored, CL_ACL_MARKED_DEFAULT) && id != CL_SCHEMA_TEMP)
		TRY(gw_set_acl_list(f, "nspacl", &acl));
	return gw_emit(f);
}

static struct err *
emit_by_id(struct gw_fill *f, uint32_t id)
{
	const struct cl_catalog *c = f->catalog;
	const struct cl_object *o = cl_find(c, CL_SCHEMA, id);
	struct cl_securable s = {{c, 0, CL_ROLE_POSTGRES}, CL_ACL_SCHEMA,
	    .stored = CL_ACL_MARKED_DEFAULT};
	uint32_t database = f->env->database;
	bool shown;

	if (o)
		shown = o->u.schema.database == database &&
			!sql_schema_is_hidden(o) &&
			cl_find(c, CL_DATABASE, database) &&
			cl_securable_of(c, o, &s);
	else
		shown =
		    sql_schema_is_system(id) &&
		    sql_schema_id(c, database, sql_schema_name(c, id)) == id;
	return shown ? emit_schema(f, id, &s) : NULL;
}

static struct err *
fill_namespace(struct gw_fill *f)
{
	static const uint32_t system[] = {
	    SQL_SCHEMA_TOAST, SQL_SCHEMA_CATALOG, SQL_SCHEMA_INFORMATION};
	uint32_t id, database = f->env->database;
	const struct cl_object *o;
	struct str name;
	size_t at = 0;

	if (gw_key_oid(f, "oid", &id))
		return emit_by_id(f, id);
	if (gw_key_name(f, "nspname", &name))
		return emit_by_id(f, sql_schema_id(f->catalog, database, name));
	for (size_t i = 0; i < sizeof system / sizeof *system; i++)
		TRY(emit_by_id(f, system[i]));
	while ((o = cl_linked(f->catalog, CL_LINK_CHILDREN, database, &at)))
		TRY(emit_by_id(f, o->id));
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2615, "pg_namespace", 10047, 10046), .fill = fill_namespace,
	.rows = 8,
	.columns =
	    "oid oid!*, nspname name!*, nspowner oid!, nspacl aclitem[]"},
};
GW_RELATIONS(namespace);

BODY(current_schemas)
{
	struct sql_schemas path;
	uint32_t skip, count;
	struct val *names;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	path = sql_schemas_for(&call.env, NULL);
	skip = args[0].u.b ? 0 : path.n_first;
	count = path.n - skip;
	names = NEW_N(ctx->arena, struct val, count + 1);
	for (uint32_t i = 0; i < count; i++)
		names[i] =
		    val_str(EX_NAME, sql_schema_name(call.catalog,
					 sql_schema_at(&path, skip + i)));
	return ex_array_make(ctx->arena, EX_NAME, names, count, out);
}

BODY(my_temp_schema)
{
	struct gw_caller call;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	ex_set_int(out,
	    sql_schema_id(call.catalog, call.env.database, STR("pg_temp")));
	return NULL;
}

/* A session sees no temporary schema but its own. */
BODY(is_other_temp_schema)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	ex_set_bool(out, false);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(1403, "current_schemas", current_schemas, EX_NAME_ARRAY, EX_BOOL),
    FN_STABLE(2854, "pg_my_temp_schema", my_temp_schema, EX_OID),
    FN_STABLE(
	2855, "pg_is_other_temp_schema", is_other_temp_schema, EX_BOOL, EX_OID),
};
GW_FUNCTIONS(namespace);
