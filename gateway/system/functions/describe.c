/* pg_describe_object(): the objects that pg_depend names, in words. */
#include "cluster/catalog_kind.h"
#include "expr/fts/config.h"
#include "expr/scalar/reg.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/system/describing.h"
#include "gateway/system/functions/regclass.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/extension.h"
#include "sql/bind/operator.h"
#include "sql/bind/text_object.h"
#include "sql/constraint/opclass.h"
#include "sql/print/print.h"
#include "sql/print/print_object.h"
#include "sql/routine/signature.h"

enum { PG_OPCLASS = 2616, PG_OPFAMILY = 2753 };

/* Each function returns NULL if there is no such object. */

static const char *
named(struct arena *a, const char *kind, struct str name)
{
	return name.len ? arena_printf(a, "%s %.*s", kind, STR_FMT(name))
			: NULL;
}

static struct str
column_name(const struct gw_pg_class *c, uint32_t attnum)
{
	if (c->system && attnum - 1 < c->system->table.n_columns)
		return str_c(c->system->table.columns[attnum - 1].name);
	for (uint32_t i = 0; i < c->n_columns; i++)
		if (!(c->columns[i].flags & CL_COL_HIDDEN) && !--attnum)
			return c->columns[i].name;
	return STR_NONE;
}

static const char *
relation(
    struct arena *a, const struct sql_env *env, uint32_t oid, uint32_t attnum)
{
	struct gw_pg_class c;
	const char *whole, *column;

	if (!gw_class_by_oid(env, oid, &c))
		return NULL;
	whole = named(a,
	    c.kind == 'r' && c.table && c.table->query ? "materialized view"
	    : c.kind == 'r'                            ? "table"
	    : c.kind == 'v'                            ? "view"
	    : c.kind == 'i'                            ? "index"
	    : c.kind == 'S'                            ? "sequence"
						       : "composite type",
	    gw_regclass_text(a, env, oid));
	if (!attnum)
		return whole;
	column = named(a, "column", column_name(&c, attnum));
	return column ? arena_printf(a, "%s of %s", column, whole) : NULL;
}

static const char *
constraint_on(
    struct arena *a, const struct sql_env *env, struct str name, uint32_t table)
{
	const char *on = relation(a, env, table, 0);

	return on ? arena_printf(a, "constraint %.*s on %s", STR_FMT(name), on)
		  : NULL;
}

static const char *
constraint(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	const struct cl_object *o;
	const struct cl_check *check = sql_check_by_oid(env->catalog, oid, &o);
	struct str not_null = gw_not_null_by_oid(a, env, oid);
	const struct cl_table *t;
	const struct gw_not_null *of_column =
	    gw_table_not_null_by_oid(a, env, oid, &t);
	struct gw_pg_class c;

	if (of_column)
		return constraint_on(a, env, of_column->name, cl_table_oid(t));
	if (not_null.len)
		return named(a, "constraint", not_null);
	if (check)
		return o->kind == CL_TYPE ? named(a, "constraint", check->name)
					  : constraint_on(a, env, check->name,
						cl_object_oid(o));
	if (gw_class_by_oid(env, sql_key_index(env->catalog, oid), &c) &&
	    c.kind == 'i' && (!c.index || c.index->constraint))
		return constraint_on(a, env, c.name, cl_table_oid(c.table));
	if ((o = gw_foreign_by_oid(env->catalog, oid)) && !o->unnamed &&
	    (t = gw_shown_table(env, o->u.foreign.table)))
		return constraint_on(
		    a, env, o->u.foreign.name, cl_table_oid(t));
	if ((o = cl_find(env->catalog, CL_TRIGGER, oid - 1)) &&
	    gw_trigger_constraint_oid(&o->u.trigger) == oid)
		return constraint_on(
		    a, env, o->u.trigger.name, o->u.trigger.relation);
	return NULL;
}

static const char *
default_value(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	uint32_t at = 0, table, number;
	const char *column;

	while (sql_part_each(oid, &at, &table, &number))
		if (sql_default_attnum(number) &&
		    (column = relation(
			 a, env, table, sql_default_attnum(number))))
			return named(a, "default value for", str_c(column));
	return NULL;
}

static const char *
object(
    struct arena *a, const struct sql_env *env, uint32_t catalog, uint32_t id)
{
	const struct cl_catalog *c = env->catalog;

	CL_EACH_KIND (k) {
		const struct cl_object *o =
		    catalog && cl_kinds[k].catalog == catalog
			? cl_find(c, k, id)
			: NULL;

		if (o && !o->unnamed &&
		    (!cl_kinds[k].parent ||
			cl_object_shown_in(c, o, env->database)))
			return sql_describe_object(a, c, env, o);
	}
	return NULL;
}

static const char *
routine(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	const struct cl_routine *f = gw_stored_routine(env, oid);
	const char *member =
	    sql_member_routine_name(a, env, EX_REGPROCEDURE, oid);
	struct buf b;

	if (f)
		return named(a, "function",
		    str_c(sql_routine_name(a, env->catalog, env, f)));
	if (member)
		return named(a, "function", str_c(member));
	buf_init(&b, a);
	ex_routine_put(&b, EX_REGPROCEDURE, oid);
	return named(a, "function", buf_view(&b));
}

static const char *
cast(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	const struct ex_cast *k = ex_cast_at(oid - EX_EXTENSION_CAST_BASE);
	const struct ex_extension *x = k ? ex_extension_of_cast(k) : NULL;

	if (!x || !sql_extension_installed(env, x))
		return object(a, env, GW_PG_CAST, oid);
	return arena_printf(a, "cast from %s to %s",
	    ex_type_format(a, k->from, -1), ex_type_format(a, k->to, -1));
}

static const char *
operator_class(
    struct arena *a, const struct sql_env *env, bool family, uint32_t oid)
{
	const struct sql_opclass *c;
	const char *schema;
	size_t method = 0;

	for (size_t i = 0; (c = sql_opclass_at(i)); i++)
		if ((family ? c->family : c->oid) == oid)
			break;
	if (!c || !sql_member_schema(env, c->extension))
		return NULL;
	while (sql_index_method_at(method)->oid != c->method)
		method++;
	schema = sql_member_qualifier(a, env, c->extension);
	return arena_printf(a, "operator %s %s%s%s for access method %s",
	    family ? "family" : "class",
	    schema ? sql_print_ident(a, str_c(schema)) : "", schema ? "." : "",
	    family ? c->family_name : c->name,
	    sql_index_method_at(method)->name);
}

#define TS_TEMPLATE_CATALOG 3764u

static const char *
describe(struct arena *a, const struct sql_env *env, uint32_t catalog,
    uint32_t oid, uint32_t attnum)
{
	struct gw_pg_class view;
	struct sql_operator op;

	for (enum cl_kind k = CL_COLLATION; cl_is_text_object(k); k++)
		if (catalog == cl_kinds[k].catalog)
			return named(a, cl_kind_name(k),
			    str_c(sql_text_object_name(a, env, k, oid)));
	if (catalog == TS_TEMPLATE_CATALOG && oid == TS_UNACCENT_TEMPLATE)
		return named(a, "text search template",
		    str_c(sql_text_object_name(
			a, env, CL_TS_DICTIONARY, TS_UNACCENT_DICTIONARY)));
	switch (catalog) {
	case GW_PG_CLASS:
		return relation(a, env, oid, attnum);
	case GW_PG_CONSTRAINT:
		return constraint(a, env, oid);
	case GW_PG_ATTRDEF:
		return default_value(a, env, oid);
	case GW_PG_REWRITE:
		if (cl_find(env->catalog, CL_RULE, oid))
			return object(a, env, catalog, oid);
		oid = sql_implied_by(oid);
		return gw_class_by_oid(env, oid, &view) &&
			       (view.kind == 'v' ||
				   (view.table && view.table->query))
			   ? named(a, "rule _RETURN on",
				 str_c(relation(a, env, oid, 0)))
			   : NULL;
	case GW_PG_TYPE:
		return ex_type_exists(a, oid)
			   ? named(a, "type", str_c(ex_type_format(a, oid, -1)))
			   : NULL;
	case GW_PG_PROC:
		return routine(a, env, oid);
	case GW_PG_CAST:
		return cast(a, env, oid);
	case GW_PG_OPERATOR:
		return sql_operator_by_oid(env, oid, &op)
			   ? named(a, "operator",
				 str_c(sql_operator_name(a, env, &op, true)))
			   : NULL;
	case PG_OPCLASS:
	case PG_OPFAMILY:
		return operator_class(a, env, catalog == PG_OPFAMILY, oid);
	case GW_PG_NAMESPACE:
		return named(a, "schema", sql_schema_name(env->catalog, oid));
	case GW_PG_LANGUAGE:
		return named(a, "language", str_c(gw_language_name(oid)));
	case GW_PG_EXTENSION:
		return oid == GW_PLPGSQL_EXTENSION
			   ? "extension plpgsql"
			   : object(a, env, catalog, oid);
	default:
		return object(a, env, catalog, oid);
	}
}

DEFINITION_BODY(describe_object)
{
	struct gw_caller caller;
	const char *text;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &caller));
	text = describe(ctx->arena, &caller.env, (uint32_t)args[0].u.i,
	    (uint32_t)args[1].u.i, (uint32_t)args[2].u.i);
	if (text)
		ex_set_str(out, str_c(text));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(3537, "pg_describe_object", describe_object, EX_TEXT, EX_OID,
	EX_OID, EX_INT4),
};
GW_FUNCTIONS(describe);
