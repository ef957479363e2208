/* The rows of virtual tables. Their typical numbers hold for a small catalog.
 * With many schemas the estimates follow the catalog, so that a query about one
 * schema does not read a relation whole, or by a name that all schemas have. */
#include <math.h>

#include "cluster/catalog_link.h"
#include "sql/bind/system.h"
#include "sql/plan/virtual_key.h"

#define ROWS_UNKNOWN    1000.0
#define ROWS_PER_KEY    2.0
#define OBJECTS_TYPICAL 1000.0 /* of a catalog with the typical numbers */
#define SCHEMAS_FEW     16.0

double
sql_virtual_schema_count(const struct sql_env *env)
{
	double n = (double)cl_linked_count(
	    env->catalog, CL_LINK_CHILDREN, env->database);

	return n > SCHEMAS_FEW ? n : 1;
}

/* The objects that schemas have, roughly. */
static double
all_objects(const struct cl_catalog *c)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_INDEX, CL_SEQUENCE, CL_VIEW, CL_TYPE, CL_ROUTINE};
	double n = 1;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		n += (double)cl_kind_count(c, kinds[i]);
	return n;
}

/* A table without a column for the schema may list the schemas themselves. */
static double
all_rows(const struct sql_env *env, const struct sql_virtual *t)
{
	double rows = t->rows ? t->rows : ROWS_UNKNOWN;
	double schemas = sql_virtual_schema_count(env);

	if (t->of_roles)
		return fmax(rows, (double)cl_kind_count(env->catalog, CL_ROLE));
	if (schemas <= 1 || !(t->keys | t->schema_keys))
		return rows;
	return rows * fmax(all_objects(env->catalog) / OBJECTS_TYPICAL,
			  t->schema_keys ? 1 : schemas / SCHEMAS_FEW);
}

double
sql_virtual_key_rows(const struct sql_env *env, const struct sql_virtual *t,
    const struct sql_virtual_keys *keys)
{
	double schemas = t->schema_keys ? sql_virtual_schema_count(env) : 1;
	double objects = 0;

	for (uint32_t i = 0; i < keys->n; i++) {
		const struct sql_virtual_key *k = &keys->items[i];
		bool known = !k->value.null && !keys->sampled;

		/* 0 refers to no object, as in most rows. */
		if (k->column && known && !val_has_bytes(k->value.type) &&
		    !k->value.u.i && t->schema_keys)
			objects += all_rows(env, t);
		else if (schemas <= 1 || !(t->keys >> k->column & 1) ||
			 t->columns[k->column].type != EX_NAME)
			objects++;
		else if (!known)
			objects += schemas;
		else
			objects += fmax(1, (double)cl_count_with_name(
					       env->catalog, k->value.u.s));
	}
	return objects * ROWS_PER_KEY;
}

static double
objects_in(const struct cl_catalog *c, uint32_t schema)
{
	return (double)cl_linked_count(c, CL_LINK_CHILDREN, schema);
}

double
sql_virtual_schema_share(
    const struct sql_env *env, const struct sql_virtual_keys *schemas)
{
	const struct cl_catalog *c = env->catalog;
	double n = sql_virtual_schema_count(env), objects = 0;

	if (n <= 1 || !schemas->n)
		return 1;
	for (uint32_t i = 0; i < schemas->n; i++) {
		struct val v = schemas->items[i].value;

		if (schemas->items[i].column == SQL_VIRTUAL_PATH)
			for (uint32_t k = 0; k < env->n_path; k++)
				objects += objects_in(c, env->path[k]);
		else if (!v.null)
			objects += objects_in(
			    c, val_has_bytes(v.type)
				   ? sql_schema_id(c, env->database, v.u.s)
				   : (uint32_t)v.u.i);
	}
	return fmin(1, fmax(objects / all_objects(c), schemas->n / n));
}

double
sql_virtual_estimate(const struct sql_env *env, const struct sql_rel *r,
    const struct sql_virtual_lookup *by)
{
	const struct sql_virtual *t = r->virtual;
	double share = sql_virtual_schema_share(env, &by->schemas);
	double rows = all_rows(env, t) * share;

	if (!by->keys.n)
		return rows;
	return fmin(rows, fmax(by->keys.n * ROWS_PER_KEY,
			      sql_virtual_key_rows(env, t, &by->keys) * share));
}
