#include "sql/bind/locale.h"

#include "expr/scalar/system_types.h"
#include "expr/text/collation.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"

const struct cl_locale *
sql_locale(const struct sql_env *env)
{
	return cl_database_locale(
	    env->catalog, env->locale_of ? env->locale_of : env->database);
}

uint32_t
sql_locale_of(const struct cl_catalog *c, uint32_t schema)
{
	const struct cl_object *o = cl_find(c, CL_SCHEMA, schema);

	return o ? o->u.schema.database : 0;
}

struct str
sql_order_locale(struct arena *a, const struct sql_env *env, uint32_t collation)
{
	struct cl_collation def;

	if (!collation)
		return cl_locale_order(sql_locale(env));
	if (ex_collation_orders_bytes(collation))
		return STR_NONE;
	def = sql_collation(a, env->catalog, collation);
	return sql_collation_order(sql_locale(env), &def);
}

bool
sql_is_unicode_fast(const struct sql_env *env, uint32_t collation)
{
	const struct cl_object *o =
	    cl_find(env->catalog, CL_COLLATION, cl_collation_id(collation));

	return collation == EX_COLLATION_PG_UNICODE_FAST ||
	       (o && o->u.collation.builtin &&
		   str_eq(o->u.collation.locale, EX_LOCALE_UNICODE_FAST));
}

enum cl_ctype
sql_ctype(const struct sql_env *env, uint32_t collation)
{
	const struct cl_object *o;

	if (!collation)
		return cl_locale_ctype(sql_locale(env));
	if (!ex_collation_knows_unicode(collation))
		return CL_CTYPE_ASCII;
	o = cl_find(env->catalog, CL_COLLATION, cl_collation_id(collation));
	return collation == EX_COLLATION_PG_C_UTF8 ||
		       (o && o->u.collation.builtin &&
			   !sql_is_unicode_fast(env, collation))
		   ? CL_CTYPE_UTF8
		   : CL_CTYPE_ICU;
}

bool
sql_order_is_outdated(
    struct arena *a, const struct sql_env *env, uint32_t collation)
{
	struct str recorded =
	    collation ? sql_collation(a, env->catalog, collation).version
		      : sql_locale(env)->version;
	struct str order = sql_order_locale(a, env, collation);
	struct str actual;

	return recorded.len && cl_order_uses_icu(order) &&
	       (ex_locale_version(a, order, &actual) ||
		   !str_eq(recorded, actual));
}

/* Where the default is C too, the binder need not know. */
bool
sql_is_name_type(uint32_t type)
{
	return type == EX_NAME || type == EX_NAME_ARRAY;
}

struct ex_collation
sql_type_collation(
    const struct sql_env *env, uint32_t type, struct ex_collation derived)
{
	if (sql_is_name_type(type) && !derived.id && !derived.is_default &&
	    !derived.is_explicit && !cl_locale_is_c(sql_locale(env)))
		(void)ex_collation_find(STR("C"), &derived.id);
	return derived;
}

uint32_t
sql_collation_pack(uint32_t type, struct ex_collation c)
{
	return !c.id && c.is_default && sql_is_name_type(type)
		   ? SQL_FORCED_DEFAULT
		   : c.id;
}

struct ex_collation
sql_collation_unpack(uint32_t number)
{
	return number == SQL_FORCED_DEFAULT
		   ? (struct ex_collation){.is_default = true}
		   : (struct ex_collation){.id = number};
}

uint32_t
sql_column_packed_collation(const struct cl_column *c)
{
	if (!c)
		return EX_COLLATION_DEFAULT;
	return c->default_collation ? SQL_FORCED_DEFAULT : c->collation;
}

struct ex_collation
sql_column_collation(const struct cl_column *c)
{
	return sql_collation_unpack(sql_column_packed_collation(c));
}

void
sql_column_collate_like(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *query, uint32_t i, struct cl_column *c)
{
	struct ex_collation derived =
	    sql_collation_unpack(query->collations ? query->collations[i] : 0);

	c->collation = derived.id;
	c->default_collation =
	    derived.is_default && sql_creates_exact_types(a, env);
}

bool
sql_names_keep_default(struct arena *a, const struct sql_env *env)
{
	return !cl_locale_is_c(sql_locale(env)) && sql_has_exact_types(a, env);
}

struct str
sql_index_order_locale(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, const struct cl_index *x,
    const struct cl_index_column *column, uint32_t collation)
{
	const struct sql_env env = {.catalog = c, .database = t->database};

	if (!cl_has_level(c, CL_FEATURE_LOCALES) || t->open || x->method.len ||
	    x->exclusion || !ex_order_key_suits(column->type) ||
	    !ex_collation_is_deterministic(collation) ||
	    strstr(arena_cstr(a, column->opclass), "_pattern_ops"))
		return STR_NONE;
	return arena_str(a, sql_order_locale(a, &env, collation));
}

struct err *
sql_check_same_locale(
    struct arena *a, const struct sql_env *env, const struct cl_database *other)
{
	if (cl_locale_same(sql_locale(env), &other->locale))
		return NULL;
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "references to a database with another locale are "
			    "not supported"),
	    "Connect to database \"%.*s\".", STR_FMT(other->name));
}
