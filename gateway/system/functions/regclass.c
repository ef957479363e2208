/* The text form of regclass. */
#include "gateway/system/functions/regclass.h"

#include "gateway/system/pg_catalog/class.h"

struct str
gw_regclass_text(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	const struct cl_object *other = cl_relation_by_oid(env->catalog, oid);
	struct gw_pg_class c = {0};
	struct sql_name name;
	uint32_t found;
	struct buf b;

	/* A name of another database, which `database.table` reads. */
	if (!gw_class_by_oid(env, oid, &c) &&
	    !(other && cl_object_name(other, &c.schema, &c.name)))
		return STR_NONE;
	name = (struct sql_name){.name = arena_cstr(a, c.name)};
	buf_init(&b, a);
	if (sql_relation_oid(a, env, &name, &found) || found != oid) {
		ex_put_ident(&b, c.system
				     ? str_c(c.system->table.schema)
				     : sql_schema_name(env->catalog, c.schema));
		buf_u8(&b, '.');
	}
	ex_put_ident(&b, c.name);
	return buf_view(&b);
}
