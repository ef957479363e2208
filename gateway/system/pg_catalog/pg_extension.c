/* pg_extension, pg_init_privs and the views of the available extensions. */
#include "base/guard.h"
#include "cluster/extension_member.h"
#include "gateway/extension/package.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/session/context.h"
#include "gateway/system/acl.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/extension.h"
#include "sql/bind/user_type.h"

/* ---- installed extensions ---- */

/* Returns the next extension of the database, or NULL; *at from 0. */
static const struct cl_object *
next_extension(const struct gw_fill *f, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(f->catalog, CL_EXTENSION, at)))
		if (cl_object_shown_in(f->catalog, o, f->env->database))
			break;
	return o;
}

static void
set_config(struct gw_fill *f, struct str list)
{
	/* Each entry takes at least three bytes. */
	uint32_t *oids = NEW_N(f->scratch, uint32_t, list.len / 3 + 1), n = 0;
	struct str *conditions =
	    NEW_N(f->scratch, struct str, list.len / 3 + 1);

	while (cl_config_next(&list, &oids[n], &conditions[n]))
		n++;
	if (!n)
		return;
	gw_set_ints(f, "extconfig", oids, n);
	gw_set_strs(f, "extcondition", conditions, n);
}

/* `x` is NULL if the extension has scripts, and `o` is NULL for plpgsql. */
static struct err *
emit_extension(
    struct gw_fill *f, const struct cl_object *o, const struct ex_extension *x)
{
	gw_set_int(f, "oid", o ? o->id : GW_PLPGSQL_EXTENSION);
	gw_set_str(f, "extname", o ? o->u.extension.name : str_c(x->name));
	gw_set_int(f, "extowner",
	    o ? cl_object_owner(f->catalog, o) : CL_ROLE_POSTGRES);
	gw_set_int(
	    f, "extnamespace", o ? o->u.extension.schema : SQL_SCHEMA_CATALOG);
	gw_set_bool(
	    f, "extrelocatable", o && (x || o->u.extension.relocatable));
	gw_set_str(
	    f, "extversion", x ? str_c(x->version) : o->u.extension.version);
	if (o)
		set_config(f, o->u.extension.config);
	return gw_emit(f);
}

static bool
is_installed(const struct gw_fill *f, const struct ex_extension *x)
{
	return x->always || sql_extension_installed(f->env, x);
}

static struct err *
fill_extension(struct gw_fill *f)
{
	const struct ex_extension *x;
	const struct cl_object *o;

	for (size_t i = 0; (x = ex_extension_at(i)); i++)
		if (is_installed(f, x) && !gw_package_is_bundled(x->name))
			TRY(emit_extension(
			    f, sql_extension_installed(f->env, x), x));
	for (size_t at = 0; (o = next_extension(f, &at));)
		if (!cl_extension_is_built_in(&o->u.extension))
			TRY(emit_extension(f, o, NULL));
	return NULL;
}

/* ---- initial privileges ---- */

static bool
role_exists(const struct cl_catalog *c, uint32_t role)
{
	return role < CL_ID_FIRST || cl_find(c, CL_ROLE, role);
}

/* An entry does not keep its roles from being dropped. */
static struct err *
emit_initial_acl(struct gw_fill *f, const struct cl_initial_acl *x)
{
	const struct cl_object *o = cl_initial_acl_object(f->catalog, x);
	uint32_t attnum = x->column;
	struct cl_acl acl = {0};
	struct cl_grant g;

	if (!o)
		return NULL;
	if (x->column && o->kind == CL_TABLE) {
		const struct cl_column *c =
		    cl_table_column_id(&o->u.table, x->column);

		if (!c || !sql_column_visible(c))
			return NULL;
		attnum = gw_attnum(&o->u.table, x->column);
	}
	for (uint32_t i = 0; cl_acl_entry(x->acl, i, &g); i++)
		if (role_exists(f->catalog, g.grantee) &&
		    role_exists(f->catalog, g.grantor))
			cl_acl_add(f->scratch, &acl, g);
	gw_set_int(f, "objoid", o->kind == CL_TYPE ? sql_type_oid(o) : x->oid);
	gw_set_int(f, "classoid", cl_kinds[o->kind].catalog);
	gw_set_int(f, "objsubid", attnum);
	gw_set_char(f, "privtype", 'e');
	TRY(gw_set_acl(f, "initprivs", cl_acl_encode(f->scratch, &acl)));
	return gw_emit(f);
}

static struct err *
fill_init_privs(struct gw_fill *f)
{
	const struct cl_object *o;
	struct cl_initial_acl x;

	for (size_t at = 0; (o = next_extension(f, &at));)
		for (size_t k = 0;
		     cl_initial_acl_next(o->u.extension.initial_acls, &k, &x);)
			TRY(emit_initial_acl(f, &x));
	return NULL;
}

/* ---- available extensions ---- */

/* A function may read the view, and must not leave while files are read. */
static struct err *
find_offers(const struct gw_fill *f, struct gw_offers *out)
{
	struct guard_frame *guard = guard_suspend();
	struct err *e =
	    gw_package_offers(gw_session_stmt(f->session), f->arena, out);

	guard_resume(guard);
	return e;
}

/* Empty if the package is not installed. */
static struct str
installed_version(const struct gw_fill *f, const struct gw_package *p)
{
	const struct cl_object *o = cl_find_name(
	    f->catalog, CL_EXTENSION, f->env->database, str_c(p->name));

	return o ? o->u.extension.version : STR_NONE;
}

/* A package is left out if its default version cannot be installed. */
static struct err *
fill_packages(struct gw_fill *f)
{
	const struct gw_package *shown = NULL;
	struct gw_offers offers;

	TRY(find_offers(f, &offers));
	for (uint32_t i = 0; i < offers.n; i++) {
		const struct gw_package *p = offers.items[i].package;
		const char *usual = p->control.default_version;

		if (p == shown ||
		    (usual && strcmp(usual, offers.items[i].version) != 0))
			continue;
		shown = p;
		gw_set_text(f, "name", p->name);
		gw_set_text(f, "default_version", usual);
		if (installed_version(f, p).len)
			gw_set_str(
			    f, "installed_version", installed_version(f, p));
		gw_set_text(f, "comment", p->control.comment);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_package_versions(struct gw_fill *f)
{
	struct gw_offers offers;

	TRY(find_offers(f, &offers));
	for (uint32_t i = 0; i < offers.n; i++) {
		const struct gw_offer *o = &offers.items[i];
		const struct gw_control *c = &o->control;

		gw_set_text(f, "name", o->package->name);
		gw_set_text(f, "version", o->version);
		gw_set_bool(f, "installed",
		    str_eq(
			installed_version(f, o->package), str_c(o->version)));
		gw_set_bool(f, "superuser", c->superuser);
		gw_set_bool(f, "trusted", c->trusted);
		gw_set_bool(f, "relocatable", c->relocatable);
		gw_set_text(f, "schema", c->schema);
		if (c->required.n)
			gw_set_strs(
			    f, "requires", c->required.items, c->required.n);
		gw_set_text(f, "comment", c->comment);
		TRY(gw_emit(f));
	}
	return NULL;
}

static bool
is_offered_without_files(const struct gw_fill *f, const struct ex_extension *x)
{
	return x == sql_extension_variant(f->catalog, f->env->database, x) &&
	       !gw_package_is_bundled(x->name);
}

static struct err *
fill_available(struct gw_fill *f)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++) {
		if (!is_offered_without_files(f, x))
			continue;
		gw_set_text(f, "name", ex_extension_label(x));
		gw_set_text(f, "default_version", x->version);
		gw_set_text(f, "installed_version",
		    is_installed(f, x) ? x->version : NULL);
		gw_set_text(f, "comment", x->comment);
		TRY(gw_emit(f));
	}
	return fill_packages(f);
}

static struct err *
fill_versions(struct gw_fill *f)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++) {
		if (!is_offered_without_files(f, x))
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
	return fill_package_versions(f);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(GW_PG_EXTENSION, "pg_extension", 10074, 10073),
	.columns = "oid oid!, extname name!, extowner oid!, extnamespace oid!, "
		   "extrelocatable bool!, extversion text!, extconfig oid[], "
		   "extcondition text[]",
	.fill = fill_extension, .rows = 2},
    {GW_TABLE(3394, "pg_init_privs", 10090, 10089),
	.columns = "objoid oid!, classoid oid!, objsubid int4!, "
		   "privtype char!, initprivs aclitem[]!",
	.fill = fill_init_privs, .rows = 10},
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
