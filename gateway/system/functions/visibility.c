/* pg_*_is_visible: whether the unqualified name of an object finds it. Each
 * returns NULL for an OID that is not of its kind. */
#include "expr/agg/agg.h"
#include "expr/fts/config.h"
#include "gateway/system/describing.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/constraint/opclass.h"
#include "sql/routine/signature.h"

static bool
has_relation(const struct sql_env *env, uint32_t schema, struct str name)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_object *type;

	if (sql_schema_is_system(schema))
		return gw_system_by_name(schema, name) &&
		       !sql_type_yields(env, name);
	type = cl_find_name(c, CL_TYPE, schema, name);
	return cl_find_relation(c, schema, name) ||
	       (type && type->u.type.form == CL_COMPOSITE);
}

static bool
has_type(const struct sql_env *env, uint32_t schema, struct str name)
{
	const struct ex_type *t = ex_type_by_name(name);

	if (schema == SQL_SCHEMA_CATALOG)
		return t && str_eq(str_c(t->name), name) &&
		       !sql_type_yields(env, name);
	return sql_type_in_schema(env->catalog, schema, name) != 0 &&
	       !sql_type_is_passed_over(env, schema, name);
}

/* Whether the path reaches `schema` before another schema that has the name. */
static bool
comes_first(const struct sql_env *env, uint32_t schema, struct str name,
    bool (*has)(const struct sql_env *, uint32_t, struct str))
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);

	for (uint32_t i = 0; i < path.n; i++) {
		if (sql_schema_at(&path, i) == schema)
			return true;
		if (has(env, sql_schema_at(&path, i), name))
			break;
	}
	return false;
}

DEFINITION_BODY(table_is_visible)
{
	struct gw_caller call;
	struct gw_class c;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	c = gw_class_of(ctx->arena, &call.env, (uint32_t)args[0].u.i);
	if (c.kind && c.schema == SQL_SCHEMA_CATALOG &&
	    sql_type_yields(&call.env, c.name))
		ex_set_bool(out, gw_system_visible(&call.env, c.name) != NULL);
	else if (c.kind)
		ex_set_bool(out,
		    comes_first(&call.env, c.schema, c.name, has_relation));
	return NULL;
}

/* The schema and name of a type, or of the elements of a user's array type. */
static bool
type_name(
    const struct sql_env *env, uint32_t oid, uint32_t *schema, struct str *name)
{
	const struct cl_object *o = sql_type_object(env->catalog, oid);
	const struct gw_system *s;

	if (o)
		return cl_object_name(o, schema, name);
	*schema = sql_base_type_schema(env, oid);
	if (ex_type_kind(oid) == EX_KIND_BUILTIN && ex_type(oid)) {
		*name = str_c(ex_type(oid)->name);
		return *schema != 0;
	}
	for (size_t i = 0; oid && (s = gw_system_at(i)); i++)
		if (s->row_type == oid || s->array_type == oid) {
			*schema = s->schema;
			*name = str_c(s->def->name);
			return true;
		}
	return false;
}

BODY(type_is_visible)
{
	struct gw_caller call;
	uint32_t schema;
	struct str name;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	if (!type_name(&call.env, (uint32_t)args[0].u.i, &schema, &name))
		return NULL;
	if (sql_means_builtin_type(&call.env,
		&(struct sql_name){.name = arena_cstr(ctx->arena, name)}))
		ex_set_bool(out, schema == SQL_SCHEMA_CATALOG);
	else if (schema == SQL_SCHEMA_CATALOG &&
		 sql_type_yields(&call.env, name))
		ex_set_bool(out, !ex_type_by_name(name) &&
				     gw_system_visible(&call.env, name));
	else
		ex_set_bool(
		    out, !sql_type_is_passed_over(&call.env, schema, name) &&
			     comes_first(&call.env, schema, name, has_type));
	return NULL;
}

/* A function outside pg_catalog has its schema or extension in its name. */
BODY(function_is_visible)
{
	const struct ex_func *f = ex_func((uint32_t)args[0].u.i);
	const struct ex_agg *g = f ? NULL : ex_agg((uint32_t)args[0].u.i);
	const struct ex_extension *x = ex_extension_of_name(f   ? f->name
							    : g ? g->name
								: "");
	const struct cl_routine *stored;
	const struct cl_object *o;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	if (sql_built_in_is_overridden(
		&call.env, (uint32_t)args[0].u.i, false)) {
		ex_set_bool(out, false);
		return NULL;
	}
	if (!x && (f || g)) {
		ex_set_bool(out, !f || !strchr(f->name, '.'));
		return NULL;
	}
	stored = gw_stored_routine(&call.env, (uint32_t)args[0].u.i);
	if (stored)
		ex_set_bool(out, sql_routine_is_visible(&call.env, stored));
	o = x ? sql_extension_installed(&call.env, x) : NULL;
	if (o)
		ex_set_bool(out, sql_extension_visible(&call.env, o));
	return NULL;
}

/* For the kinds of objects that exist only in pg_catalog, which every search
 * path includes. */
BODY(builtin_is_visible)
{
	UNUSED(ctx);
	UNUSED(n);
	if (args[0].u.i)
		ex_set_bool(out, true);
	return NULL;
}

/* A class of an extension has the same OID as its family. */
BODY(opclass_is_visible)
{
	const struct sql_opclass *c;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	for (size_t i = 0; (c = sql_opclass_at(i)); i++)
		if ((c->oid == args[0].u.i || c->family == args[0].u.i) &&
		    sql_member_schema(&call.env, c->extension))
			ex_set_bool(out,
			    sql_member_rank(&call.env, c->extension, NULL));
	return NULL;
}

static struct err *
text_object_is_visible(
    const struct ex_ctx *ctx, enum cl_kind kind, int64_t oid, struct val *out)
{
	struct sql_text_object o;
	struct gw_caller call;

	TRY(gw_caller_of(ctx, &call));
	o = sql_text_object(ctx->arena, &call.env, kind, (uint32_t)oid);
	if (o.name)
		ex_set_bool(out, o.visible);
	return NULL;
}

BODY(collation_is_visible)
{
	UNUSED(n);
	return text_object_is_visible(ctx, CL_COLLATION, args[0].u.i, out);
}

BODY(config_is_visible)
{
	UNUSED(n);
	return text_object_is_visible(ctx, CL_TS_CONFIG, args[0].u.i, out);
}

BODY(dictionary_is_visible)
{
	UNUSED(n);
	return text_object_is_visible(ctx, CL_TS_DICTIONARY, args[0].u.i, out);
}

BODY(template_is_visible)
{
	if (args[0].u.i != TS_UNACCENT_TEMPLATE)
		return builtin_is_visible(ctx, args, n, out);
	return text_object_is_visible(
	    ctx, CL_TS_DICTIONARY, TS_UNACCENT_DICTIONARY, out);
}

#define VISIBLE(id, kind, body)                                                \
	FN_STABLE(id, "pg_" kind "_is_visible", body, EX_BOOL, EX_OID)
static const struct ex_func funcs[] = {
    VISIBLE(2079, "table", table_is_visible),
    VISIBLE(2080, "type", type_is_visible),
    VISIBLE(2081, "function", function_is_visible),
    VISIBLE(2083, "opclass", opclass_is_visible),
    VISIBLE(3829, "opfamily", opclass_is_visible),
    VISIBLE(3815, "collation", collation_is_visible),
    VISIBLE(2093, "conversion", gw_no_such_object),
    VISIBLE(3756, "ts_parser", builtin_is_visible),
    VISIBLE(3757, "ts_dict", dictionary_is_visible),
    VISIBLE(3758, "ts_config", config_is_visible),
    VISIBLE(3768, "ts_template", template_is_visible),
};
GW_FUNCTIONS(visibility);
