/* pg_database and pg_tablespace. */
#include "cluster/roles.h"
#include "expr/text/tailoring.h"
#include "gateway/system/acl.h"

#define ENCODING_UTF8      6
#define TABLESPACE_DEFAULT 1663u
#define TABLESPACE_GLOBAL  1664u

/* Clients of PostgreSQL 15 do not know the provider builtin. Its locales are
 * the same as those of libc. */
static void
set_locale(struct gw_fill *f, struct cl_locale l)
{
	if (l.provider == CL_PROVIDER_BUILTIN && f->env->postgres < 17)
		l = (struct cl_locale){.collate = l.name, .ctype = l.name};
	gw_set_char(f, "datlocprovider",
	    l.provider == CL_PROVIDER_ICU       ? 'i'
	    : l.provider == CL_PROVIDER_BUILTIN ? 'b'
						: 'c');
	gw_set_str(f, "datcollate", l.collate.len ? l.collate : STR("C"));
	gw_set_str(f, "datctype", l.ctype.len ? l.ctype : STR("C"));
	if (l.name.len)
		gw_set_str(f, "daticulocale", ex_tailored_locale(l.name));
	if (ex_tailored_rules(l.name).len)
		gw_set_str(f, "daticurules", ex_tailored_rules(l.name));
	if (l.version.len)
		gw_set_str(f, "datcollversion", l.version);
}

static struct err *
fill_database(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_DATABASE, &at));) {
		gw_set_int(f, "oid", o->id);
		gw_set_str(f, "datname", o->u.database.name);
		gw_set_int(f, "datdba", o->u.database.owner);
		gw_set_int(f, "encoding", ENCODING_UTF8);
		gw_set_bool(f, "datistemplate", o->u.database.is_template);
		gw_set_bool(f, "datallowconn", !o->u.database.no_connections);
		gw_set_int(f, "datconnlimit",
		    cl_database_connection_limit(&o->u.database));
		gw_set_int(f, "datfrozenxid", sql_catalog_xid(f->catalog));
		gw_set_int(f, "datminmxid", 1);
		gw_set_int(f, "dattablespace", TABLESPACE_DEFAULT);
		set_locale(f, o->u.database.locale);
		TRY(gw_set_acl(f, "datacl", o->u.database.acl));
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
emit_tablespace(struct gw_fill *f, uint32_t oid, const char *name)
{
	gw_set_int(f, "oid", oid);
	gw_set_text(f, "spcname", name);
	gw_set_int(f, "spcowner", CL_ROLE_POSTGRES);
	return gw_emit(f);
}

static struct err *
fill_tablespace(struct gw_fill *f)
{
	TRY(emit_tablespace(f, TABLESPACE_DEFAULT, "pg_default"));
	return emit_tablespace(f, TABLESPACE_GLOBAL, "pg_global");
}

static const struct gw_relation relations[] = {
    {GW_TABLE(1262, "pg_database", 1248, 10052), .fill = fill_database,
	.rows = 3, .shared = true,
	.columns = "oid oid!, datname name!, datdba oid!, encoding int4!, "
		   "datlocprovider char!, datistemplate bool!, "
		   "datallowconn bool!, datconnlimit int4!, "
		   "datfrozenxid xid!, datminmxid xid!, dattablespace oid!, "
		   "datcollate text!, datctype text!, daticulocale text, "
		   "datcollversion text, datacl aclitem[]"},
    {GW_TABLE(1213, "pg_tablespace", 10056, 10055), .fill = fill_tablespace,
	.rows = 2, .shared = true,
	.columns = "oid oid!, spcname name!, spcowner oid!, "
		   "spcacl aclitem[], spcoptions text[]"},
};
GW_RELATIONS(database);
