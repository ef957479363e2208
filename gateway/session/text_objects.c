#include "gateway/session/text_objects.h"

#include "gateway/session/identity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_definitions.h"
#include "sql/bind/system.h"
#include "sql/bind/text_object.h"

static enum cl_kind
kind_of(uint32_t reg)
{
	if (reg == EX_REGCOLLATION)
		return CL_COLLATION;
	return reg == EX_REGCONFIG ? CL_TS_CONFIG : CL_TS_DICTIONARY;
}

static struct err *
find_once(const struct ex_env *ex, struct arena *a, uint32_t reg,
    const struct sql_name *name, uint32_t *oid)
{
	struct gw_env env;

	gw_env_now(gw_session_of(ex->arg), &env);
	/* A literal in stored SQL is resolved by the same notes as its labels.
	 */
	env.sql.stored = ex->label_arg;
	return sql_text_object_find(a, &env.sql, kind_of(reg), name, oid);
}

static struct err *
find(const struct ex_env *ex, struct arena *a, uint32_t reg, struct str text,
    uint32_t *oid)
{
	struct gw_session *s = gw_session_of(ex->arg);
	uint64_t version = gw_catalog_version(s->w->catalog);
	struct sql_name name;
	struct err *e;

	TRY(sql_name_read(a, text, &name));
	e = find_once(ex, a, reg, &name, oid);
	if (!e)
		return NULL;
	TRY(gw_session_missing(s, a, e, version));
	return find_once(ex, a, reg, &name, oid);
}

static const char *
name_of(const struct ex_env *ex, struct arena *a, uint32_t reg, uint32_t oid)
{
	struct gw_env env;

	return sql_text_object_name(a,
	    gw_identity_for_output(gw_session_of(ex->arg),
		gw_names_env(gw_session_of(ex->arg), &env)),
	    kind_of(reg), oid);
}

static const struct cl_catalog *
catalog_of(const struct ex_env *ex, uint32_t *database)
{
	struct gw_session *s = gw_session_of(ex->arg);

	*database = s->database;
	return gw_names_catalog(s);
}

const struct ex_text_objects gw_text_objects = {find, name_of, catalog_of};

struct err *
gw_qualify_search_config(
    struct gw_session *s, struct arena *a, const char **value)
{
	struct sql_text_object o;
	struct gw_env env;
	struct buf name;
	uint32_t oid;

	gw_env_now(s, &env);
	if (find(&env.ex, a, EX_REGCONFIG, str_c(*value), &oid))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid value for parameter "
		    "\"default_text_search_config\": \"%s\"",
		    *value);
	o = sql_text_object(a, gw_env_now(s, &env), CL_TS_CONFIG, oid);
	buf_init(&name, a);
	ex_quote_ident(
	    &name, sql_schema_name(env.sql.catalog, o.schema), false);
	buf_u8(&name, '.');
	ex_quote_ident(&name, str_c(o.name), false);
	*value = buf_cstr(&name);
	return NULL;
}
