#include "sql/bind/standard_domain.h"

#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"

#define LITERAL(text)                                                          \
	{                                                                      \
		text, sizeof(text) - 1                                         \
	}
#define DOMAIN(id_, name_, ...)                                                \
	{                                                                      \
		.kind = CL_TYPE, .id = id_, .u.type = {                        \
			.id = id_,                                             \
			.schema = SQL_SCHEMA_INFORMATION,                      \
			.owner = CL_ROLE_POSTGRES,                             \
			.name = LITERAL(name_),                                \
			.form = CL_DOMAIN,                                     \
			__VA_ARGS__                                            \
		}                                                              \
	}

#define VARCHAR_3 7 /* the type modifier */

static const struct cl_check not_negative = {
    .name = LITERAL("cardinal_number_domain_check"),
    .condition.text = LITERAL("VALUE >= 0"),
    .validated = true};
static const struct cl_check yes_or_no = {.name = LITERAL("yes_or_no_check"),
    .condition.text = LITERAL("VALUE IN ('YES', 'NO')"),
    .validated = true};

/* The ids are on disk, in the type OIDs of columns and references. */
static const struct cl_object domains[] = {
    DOMAIN(13001, "cardinal_number", .base = {.type = EX_INT4, .typmod = -1},
	.n_checks = 1, .checks = &not_negative),
    DOMAIN(13002, "time_stamp",
	.base = {.type = EX_TIMESTAMPTZ,
	    .typmod = 2,
	    .default_sql = LITERAL("CURRENT_TIMESTAMP(2)")}),
    DOMAIN(13003, "yes_or_no",
	.base = {.type = EX_VARCHAR, .typmod = VARCHAR_3}, .n_checks = 1,
	.checks = &yes_or_no),
};

const struct cl_object *
sql_standard_domain_at(size_t i)
{
	return i < sizeof domains / sizeof *domains ? &domains[i] : NULL;
}

const struct cl_object *
sql_standard_domain(uint32_t oid)
{
	const struct cl_object *o;

	for (size_t i = 0; (o = sql_standard_domain_at(i)); i++)
		if (sql_type_oid(o) == (oid & ~EX_USER_ARRAY))
			break;
	return o;
}

/* Older builds take these names for the base types, and SQL that they stored
 * keeps that meaning. */
static bool
means_domain(const struct sql_env *env, const struct sql_name *n)
{
	if (env->stored && !env->stored->recording)
		return sql_stored_find(env->stored, true, n);
	return cl_has_level(env->catalog, CL_FEATURE_SYSTEM_TYPES);
}

/* Returns a type OID, or 0. A domain that admits every value stands for its
 * base type. */
static uint32_t
type_named(const struct sql_env *env, const struct sql_name *n)
{
	const struct cl_object *o;

	for (size_t i = 0; (o = sql_standard_domain_at(i)); i++)
		if (str_eq(o->u.type.name, str_c(n->name)))
			return means_domain(env, n) ? sql_type_oid(o)
						    : o->u.type.base.type;
	if (strcmp(n->name, "character_data") == 0)
		return EX_VARCHAR;
	return strcmp(n->name, "sql_identifier") == 0 ? EX_NAME : 0;
}

bool
sql_standard_domain_find(const struct sql_env *env,
    const struct sql_typename *t, struct sql_declared *out)
{
	const struct sql_name *n = &t->name;
	uint32_t oid;

	if (t->n_mods || !n->schema ||
	    strcmp(n->schema, "information_schema") != 0 ||
	    !(oid = type_named(env, n)))
		return false;
	if (sql_standard_domain(oid)) {
		sql_stored_note_type(env, n, oid, SQL_SCHEMA_INFORMATION);
		oid |= t->dims ? EX_USER_ARRAY : 0;
	} else if (t->dims) {
		oid = ex_type_array(oid);
	}
	*out = sql_type_declared(env->catalog, oid);
	return true;
}
