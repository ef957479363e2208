#include "sql/bind/system_row.h"

#include "sql/bind/standard_domain.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"

#define TYPES_MAX  256u
#define FIELDS_MAX 2560u

static struct cl_object types[TYPES_MAX];
static struct cl_column fields[FIELDS_MAX];
static bool versioned[TYPES_MAX];
static uint32_t n_types, n_fields;

uint32_t
sql_system_row_define(
    const struct sql_virtual *view, uint32_t schema, bool later)
{
	ASSERT(n_types < TYPES_MAX && n_fields + view->n_columns <= FIELDS_MAX);
	versioned[n_types] = later;
	types[n_types] = (struct cl_object){CL_TYPE, view->oid,
	    .u.type = {view->oid, schema, CL_ROLE_POSTGRES, str_c(view->name),
		CL_COMPOSITE, .n_fields = view->n_columns,
		.fields = &fields[n_fields]}};
	for (uint32_t i = 0; i < view->n_columns; i++)
		fields[n_fields++] =
		    (struct cl_column){i + 1, str_c(view->columns[i].name),
			view->columns[i].type, .typmod = -1};
	return sql_type_oid(&types[n_types++]);
}

static const struct cl_object *
row_type_of(uint32_t view)
{
	for (uint32_t i = 0; view < CL_ID_FIRST && i < n_types; i++)
		if (types[i].id == view)
			return &types[i];
	return NULL;
}

/* Older builds could not read a definition that uses one. */
const struct cl_object *
sql_system_row_find(
    struct arena *a, const struct sql_env *env, const struct sql_name *name)
{
	const struct sql_virtual *view =
	    env->find_virtual ? env->find_virtual(a, env, name) : NULL;
	const struct cl_object *o = view ? row_type_of(view->oid) : NULL;

	return o && !versioned[o - types] &&
		       cl_has_level(env->catalog, CL_FEATURE_SYSTEM_TYPES)
		   ? o
		   : NULL;
}

uint32_t
sql_system_row_in(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	if (schema == SQL_SCHEMA_CATALOG && !str_has_prefix(name, STR("pg_")))
		return 0;
	for (uint32_t i = 0; i < n_types; i++)
		if (!versioned[i] && types[i].u.type.schema == schema &&
		    str_eq(types[i].u.type.name, name) &&
		    cl_has_level(c, CL_FEATURE_SYSTEM_TYPES))
			return sql_type_oid(&types[i]);
	return 0;
}

const struct cl_object *
sql_builtin_type_object(uint32_t oid)
{
	return ex_type_kind(oid) == EX_KIND_COMPOSITE
		   ? row_type_of(ex_user_type_id(oid))
		   : sql_standard_domain(oid);
}

struct err *
sql_system_column_type(struct arena *a, const struct sql_virtual *table,
    const char *column, uint32_t *type)
{
	for (uint32_t i = 0; i < table->n_columns; i++) {
		*type = table->columns[i].type;
		if (strcmp(table->columns[i].name, column) == 0)
			return NULL;
	}
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" of relation \"%s\" does not exist", column,
	    table->name);
}
