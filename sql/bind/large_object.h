/* The hidden schema in which a database stores its large objects
 * (doc/internals/large-objects.md). Users' statements cannot name it. */
#ifndef SQL_BIND_LARGE_OBJECT_H
#define SQL_BIND_LARGE_OBJECT_H

#include "sql/sql.h"

#define SQL_LO_SCHEMA               "pg_large_objects"
#define SQL_PG_LARGEOBJECT          2613u
#define SQL_PG_LARGEOBJECT_METADATA 2995u

static inline bool
sql_schema_is_hidden(const struct cl_object *schema)
{
	return schema && schema->kind == CL_SCHEMA &&
	       str_eq(schema->u.schema.name, STR(SQL_LO_SCHEMA));
}

/* Returns a relation of that schema, or NULL before its first use. */
const struct cl_object *sql_lo_relation(
    const struct cl_catalog *c, uint32_t database, const char *name);
/* Returns an environment that resolves only built-in names and those of that
 * schema. */
const struct sql_env *sql_lo_env(struct arena *a, const struct sql_env *env);
/* Returns the query that computes a system relation in such an environment.
 * NULL: it is another relation, or the database never had a large object. */
const char *sql_lo_query(const struct sql_env *env, uint32_t relation);

#endif
