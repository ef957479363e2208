/* pg_namespace, and the functions about the search path. */
#include "expr/array/array.h"
#include "expr/scalar/system_types.h"
#include "gateway/system/acl.h"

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
fill_namespace(struct gw_fill *f)
{
	static const uint32_t system[] = {
	    SQL_SCHEMA_TOAST, SQL_SCHEMA_CATALOG, SQL_SCHEMA_INFORMATION};
	const struct cl_object *o,
	    *database = cl_find(f->catalog, CL_DATABASE, f->env->database);
	struct cl_securable s = {{f->catalog, 0, CL_ROLE_POSTGRES},
	    CL_ACL_SCHEMA, .stored = CL_ACL_MARKED_DEFAULT};
	size_t at = 0;

	for (size_t i = 0; i < sizeof system / sizeof *system; i++)
		if (sql_schema_id(f->catalog, f->env->database,
			sql_schema_name(f->catalog, system[i])) == system[i])
			TRY(emit_schema(f, system[i], &s));
	while (database && (o = cl_each(f->catalog, CL_SCHEMA, &at)))
		if (o->u.schema.database == database->id &&
		    cl_securable_of(f->catalog, o, &s))
			TRY(emit_schema(f, o->id, &s));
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
