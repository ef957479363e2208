#include "sql/bind/large_object.h"

const struct cl_object *
sql_lo_relation(const struct cl_catalog *c, uint32_t database, const char *name)
{
	const struct cl_object *schema =
	    cl_find_name(c, CL_SCHEMA, database, STR(SQL_LO_SCHEMA));

	return schema ? cl_find_relation(c, schema->id, str_c(name)) : NULL;
}

const struct sql_env *
sql_lo_env(struct arena *a, const struct sql_env *env)
{
	const struct cl_object *schema = cl_find_name(
	    env->catalog, CL_SCHEMA, env->database, STR(SQL_LO_SCHEMA));
	struct sql_env *own = arena_dup(a, env, sizeof *env);
	/* The temporary schema comes first unless the path lists it. */
	const uint32_t path[] = {schema ? schema->id : 0, CL_SCHEMA_TEMP};

	own->path = arena_dup(a, path, sizeof path);
	own->n_path = 2;
	own->role = 0;
	own->stored = NULL;
	own->body = NULL;
	own->trigger = NULL;
	return own;
}

const char *
sql_lo_query(const struct sql_env *env, uint32_t relation)
{
	if ((relation != SQL_PG_LARGEOBJECT &&
		relation != SQL_PG_LARGEOBJECT_METADATA) ||
	    !sql_lo_relation(env->catalog, env->database, "objects"))
		return NULL;
	if (relation == SQL_PG_LARGEOBJECT)
		return "SELECT loid, pageno, data FROM pages";
	return "SELECT loid AS oid, owner AS lomowner, "
	       "skaidb.large_object_acl(roles, rights) AS lomacl FROM objects";
}
