/* pg_am, pg_opclass, pg_opfamily and pg_collation. */
#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "expr/scalar/reg.h"
#include "expr/text/collation.h"
#include "expr/text/tailoring.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/extension.h"
#include "sql/bind/locale.h"
#include "sql/bind/text_object.h"
#include "sql/define/bind_opclass.h"

#define ENCODING_ANY  (-1)
#define ENCODING_UTF8 6

/* ---- access methods ---- */

static struct err *
emit_am(struct gw_fill *f, uint32_t oid, const char *name, char type)
{
	gw_set_int(f, "oid", oid);
	gw_set_text(f, "amname", name);
	gw_set_char(f, "amtype", type);
	return gw_emit(f);
}

static struct err *
fill_am(struct gw_fill *f)
{
	const struct sql_index_method *m;

	TRY(emit_am(f, GW_AM_HEAP, "heap", 't'));
	for (size_t i = 0; (m = sql_index_method_at(i)); i++)
		if (sql_has_index_method(f->env, m))
			TRY(emit_am(f, m->oid, m->name, 'i'));
	return NULL;
}

/* ---- operator classes ---- */

static struct err *
fill_opclass(struct gw_fill *f)
{
	const struct sql_opclass *c;

	for (size_t i = 0; (c = sql_opclass_at(i)); i++) {
		uint32_t schema = sql_member_schema(f->env, c->extension);

		if (!schema)
			continue;
		gw_set_int(f, "oid", c->oid);
		gw_set_int(f, "opcmethod", c->method);
		gw_set_text(f, "opcname", c->name);
		gw_set_int(f, "opcnamespace", schema);
		gw_set_int(f, "opcowner", CL_ROLE_POSTGRES);
		gw_set_int(f, "opcfamily", c->family);
		gw_set_int(f, "opcintype", c->type);
		gw_set_bool(f, "opcdefault", c->is_default);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_opfamily(struct gw_fill *f)
{
	const struct sql_opclass *c;

	for (size_t i = 0; (c = sql_opclass_at(i)); i++) {
		uint32_t schema = sql_member_schema(f->env, c->extension);

		if (!schema ||
		    (i && sql_opclass_at(i - 1)->family == c->family))
			continue;
		gw_set_int(f, "oid", c->family);
		gw_set_int(f, "opfmethod", c->method);
		gw_set_text(f, "opfname", c->family_name);
		gw_set_int(f, "opfnamespace", schema);
		gw_set_int(f, "opfowner", CL_ROLE_POSTGRES);
		TRY(gw_emit(f));
	}
	return NULL;
}

/* ---- collations ---- */

static struct err *
emit_collation(struct gw_fill *f, struct map *seen, uint32_t number)
{
	struct cl_collation c = sql_collation(f->scratch, f->catalog, number);

	if (map_get(seen, MAP_KEY(&number)))
		return NULL;
	map_put(seen, MAP_KEY(&number), seen);
	gw_set_int(f, "oid", c.id);
	gw_set_str(f, "collname", c.name);
	gw_set_int(f, "collnamespace", c.schema);
	gw_set_int(f, "collowner", c.owner);
	/* Clients of PostgreSQL 15 do not know the provider builtin. */
	c.builtin &= f->env->postgres >= 17;
	gw_set_char(f, "collprovider",
	    !number     ? 'd'
	    : c.icu     ? 'i'
	    : c.builtin ? 'b'
			: 'c');
	gw_set_bool(f, "collisdeterministic", !c.nondeterministic);
	gw_set_int(f, "collencoding",
	    c.icu || c.id < CL_ID_FIRST ? ENCODING_ANY : ENCODING_UTF8);
	if (c.icu || c.builtin) {
		gw_set_str(f, "colliculocale", ex_tailored_locale(c.locale));
		if (ex_tailored_rules(c.locale).len)
			gw_set_str(
			    f, "collicurules", ex_tailored_rules(c.locale));
	} else if (number) {
		gw_set_str(f, "collcollate", c.locale);
		gw_set_str(f, "collctype", c.ctype);
	}
	if (!cl_collation_id(number) && gw_wants(f, "collversion"))
		TRY(sql_collation_version(
		    f->arena, sql_locale(f->env), &c, &c.version));
	if (c.version.len)
		gw_set_str(f, "collversion", c.version);
	return gw_emit(f);
}

/* Every locale of ICU has collations. The common ones, those in use and one
 * that the query names are listed. */
static struct err *
fill_collation(struct gw_fill *f)
{
	static const char *const common[] = {"default", "C", "POSIX",
	    "ucs_basic", "C.utf8", "en_US.utf8", "und-x-icu", "en-x-icu",
	    "en-US-x-icu"};
	struct map *seen = map_new(f->arena);
	uint32_t number;
	const struct cl_object *o;
	struct str name;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_COLLATION, &at));)
		if (cl_object_shown_in(f->catalog, o, f->env->database))
			TRY(emit_collation(
			    f, seen, sql_collation_number(f->catalog, o->id)));
	if (gw_key_name(f, "collname", &name))
		return ex_collation_find(name, &number) &&
			       f->env->postgres >= ex_collation_version(number)
			   ? emit_collation(f, seen, number)
			   : NULL;
	for (size_t i = 0; i < sizeof common / sizeof *common; i++)
		if (ex_collation_find(str_c(common[i]), &number))
			TRY(emit_collation(f, seen, number));
	for (number = EX_COLLATION_PG_C_UTF8;
	     ex_collation_is_recent(number) &&
	     f->env->postgres >= ex_collation_version(number);
	     number++)
		TRY(emit_collation(f, seen, number));
	for (number = 0;
	     cl_link_next_key(f->catalog, CL_LINK_COLLATION, &number);)
		if (!cl_collation_id(number))
			TRY(emit_collation(f, seen, number));
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2601, "pg_am", 10015, 10014), .fill = fill_am, .rows = 7,
	.columns = "oid oid!, amname name!, amhandler regproc!, amtype char!"},
    {GW_TABLE(2616, "pg_opclass", 10013, 10012), .fill = fill_opclass,
	.rows = 100,
	.columns = "oid oid!, opcmethod oid!, opcname name!, "
		   "opcnamespace oid!, opcowner oid!, opcfamily oid!, "
		   "opcintype oid!, opcdefault bool!, opckeytype oid!"},
    {GW_TABLE(2753, "pg_opfamily", 10011, 10010), .fill = fill_opfamily,
	.rows = 70,
	.columns = "oid oid!, opfmethod oid!, opfname name!, "
		   "opfnamespace oid!, opfowner oid!"},
    {GW_TABLE(3456, "pg_collation", 10095, 10094), .fill = fill_collation,
	.rows = 10,
	.columns = "oid oid!, collname name!*, collnamespace oid!, "
		   "collowner oid!, collprovider char!, "
		   "collisdeterministic bool!, collencoding int4!, "
		   "collcollate text, collctype text, colliculocale text, "
		   "collversion text"},
};
GW_RELATIONS(opclass);
