/* pg_namespace, and the functions about the search path. */
#include "expr/array/array.h"
#include "expr/scalar/system_types.h"
#include "gateway/pgviews/objects.h"

static bool
is_public(const struct gw_fill *f, uint32_t id)
{
	return str_eq(sql_schema_name(f->catalog, id), STR("public"));
}

static struct err *
emit_schema(struct gw_fill *f, uint32_t id, uint32_t owner)
{
	struct val acl;

	gw_set_int(f, "oid", id);
	gw_set_str(f, "nspname", sql_schema_name(f->catalog, id));
	gw_set_int(f, "nspowner", owner);
	if (is_public(f, id) && gw_wants(f, "nspacl")) {
		TRY(gw_public_schema_acl(f->scratch, f->catalog, owner, &acl));
		gw_set(f, "nspacl", acl);
	}
	return gw_emit(f);
}

static struct err *
fill_namespace(struct gw_fill *f)
{
	static const uint32_t system[] = {
	    SQL_SCHEMA_TOAST, SQL_SCHEMA_CATALOG, SQL_SCHEMA_INFORMATION};
	const struct cl_object *o,
	    *database = cl_find(f->catalog, CL_DATABASE, f->env->database);
	size_t at = 0;

	for (size_t i = 0; i < sizeof system / sizeof *system; i++)
		if (sql_schema_id(f->catalog, f->env->database,
			sql_schema_name(f->catalog, system[i])) == system[i])
			TRY(emit_schema(f, system[i], CL_ROLE_POSTGRES));
	while (database && (o = cl_each(f->catalog, CL_SCHEMA, &at)))
		if (o->u.schema.database == database->id)
			TRY(emit_schema(f, o->id,
			    o->u.schema.owner ? o->u.schema.owner
			    : is_public(f, o->id)
				? GW_ROLE_DATABASE_OWNER
				: database->u.database.owner));
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2615, "pg_namespace", 10047, 10046), .fill = fill_namespace,
	.rows = 8,
	.columns = "oid oid!, nspname name!, nspowner oid!, nspacl aclitem[]"},
};
GW_RELATIONS(namespace);

BODY(current_schemas)
{
	uint32_t path[SQL_FULL_PATH_MAX], count;
	struct val names[SQL_FULL_PATH_MAX];
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	count = args[0].u.b ? sql_full_path(&call.env, path) : call.env.n_path;
	for (uint32_t i = 0; i < count; i++)
		names[i] =
		    val_str(EX_NAME, sql_schema_name(call.catalog,
					 args[0].u.b ? path[i] : call.path[i]));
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
