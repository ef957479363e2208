/* pg_extension and the views of the available extensions. */
#include "gateway/schema/ddl_object.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/extension.h"

static bool
is_installed(const struct gw_fill *f, const struct ex_extension *x)
{
	return x->always || sql_extension_installed(f->env, x);
}

static struct err *
fill_extension(struct gw_fill *f)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++) {
		const struct cl_object *o = sql_extension_installed(f->env, x);

		if (!is_installed(f, x))
			continue;
		gw_set_int(f, "oid", o ? o->id : GW_PLPGSQL_EXTENSION);
		gw_set_text(f, "extname", ex_extension_label(x));
		gw_set_int(f, "extowner",
		    o ? cl_object_owner(f->catalog, o) : CL_ROLE_POSTGRES);
		gw_set_int(f, "extnamespace",
		    o ? o->u.extension.schema : SQL_SCHEMA_CATALOG);
		gw_set_bool(f, "extrelocatable", !x->always);
		gw_set_text(f, "extversion", x->version);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_available(struct gw_fill *f)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++) {
		if (x != sql_extension_variant(f->catalog, f->env->database, x))
			continue;
		gw_set_text(f, "name", ex_extension_label(x));
		gw_set_text(f, "default_version", x->version);
		gw_set_text(f, "installed_version",
		    is_installed(f, x) ? x->version : NULL);
		gw_set_text(f, "comment", x->comment);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_versions(struct gw_fill *f)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++) {
		if (x != sql_extension_variant(f->catalog, f->env->database, x))
			continue;
		gw_set_text(f, "name", ex_extension_label(x));
		gw_set_text(f, "version", x->version);
		gw_set_bool(f, "installed", is_installed(f, x));
		gw_set_bool(f, "superuser", true);
		gw_set_bool(f, "trusted", true);
		if (x->prerequisite)
			gw_set_strs(f, "requires",
			    (const struct str[]){str_c(x->prerequisite)}, 1);
		gw_set_bool(f, "relocatable", !x->always);
		gw_set_text(f, "schema", x->always ? "pg_catalog" : NULL);
		gw_set_text(f, "comment", x->comment);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(GW_PG_EXTENSION, "pg_extension", 10074, 10073),
	.columns = "oid oid!, extname name!, extowner oid!, extnamespace oid!, "
		   "extrelocatable bool!, extversion text!, extconfig oid[], "
		   "extcondition text[]",
	.fill = fill_extension, .rows = 2},
    {.oid = 12081,
	.name = "pg_available_extensions",
	.columns = "name name, default_version text, installed_version text, "
		   "comment text",
	.fill = fill_available,
	.rows = 3},
    {.oid = 12085,
	.name = "pg_available_extension_versions",
	.columns = "name name, version text, installed bool, superuser bool, "
		   "trusted bool, relocatable bool, schema name, "
		   "requires name[], comment text",
	.fill = fill_versions,
	.rows = 3},
};
GW_RELATIONS(extension);
