#include "sql/bind/extension.h"

#include "expr/scalar/crypto.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"

static const struct sql_extension_def extensions[] = {
    {"btree_gist", "1.7", "scalar columns in gist indexes", false},
    {"pg_stat_statements", "1.10", "execution statistics of SQL statements",
	false},
    {"pgcrypto", "1.3", "hashes, HMAC and random bytes", false},
    {"plpgsql", "1.0", "the language of stored functions", true},
    {"uuid-ossp", "1.1", "UUIDs of versions 1, 3, 4 and 5", false},
};

const struct sql_extension_def *
sql_extension_at(size_t n)
{
	return n < sizeof extensions / sizeof *extensions ? &extensions[n]
							  : NULL;
}

const struct sql_extension_def *
sql_extension_named(struct str name)
{
	const struct sql_extension_def *x;

	for (size_t i = 0; (x = sql_extension_at(i)); i++)
		if (str_eq(name, str_c(x->name)))
			break;
	return x;
}

const struct sql_extension_def *
sql_extension_of(const struct ex_func *f)
{
	const char *dot = strchr(f->name, '.');

	return dot ? sql_extension_named(
			 str_of(f->name, (size_t)(dot - f->name)))
		   : NULL;
}

const struct cl_object *
sql_extension_installed(
    const struct sql_env *env, const struct sql_extension_def *x)
{
	ASSERT(x);
	return cl_find_name(
	    env->catalog, CL_EXTENSION, env->database, str_c(x->name));
}

bool
sql_extension_visible(
    const struct sql_env *env, const struct cl_object *extension)
{
	uint32_t path[SQL_FULL_PATH_MAX], n = sql_full_path(env, path);

	for (uint32_t i = 0; i < n; i++)
		if (path[i] == extension->u.extension.schema)
			return true;
	return false;
}

bool
sql_extension_aliases(const struct sql_env *env, const struct sql_name *name)
{
	struct str extension = STR("pg_stat_statements");
	const struct cl_object *o;

	if (!name->schema || !str_has_prefix(str_c(name->name), extension))
		return false;
	o = sql_extension_installed(env, sql_extension_named(extension));
	return o && sql_schema_id(env->catalog, env->database,
			str_c(name->schema)) == o->u.extension.schema;
}

/* ---- calls ---- */

static const struct ex_func *
function_named(const char *name)
{
	const struct ex_func *f;

	for (size_t i = 0; (f = ex_extension_func_at(i)); i++)
		if (!strcmp(strchr(f->name, '.') + 1, name))
			break;
	return f;
}

static bool
is_missing_from_pgcrypto(const char *name)
{
	static const char *const names[] = {"armor", "crypt", "dearmor",
	    "decrypt", "decrypt_iv", "encrypt", "encrypt_iv", "gen_salt"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (!strcmp(name, names[i]))
			return true;
	return str_has_prefix(str_c(name), STR("pgp_"));
}

static bool
is_noted(const struct sql_stored_names *s, uint32_t extension)
{
	for (uint32_t i = 0; s && i < s->n; i++)
		if (s->references[i].kind == CL_EXTENSION &&
		    s->references[i].id == extension)
			return true;
	return false;
}

/* Stored text keeps its meaning when the search path, the extension's schema or
 * that schema's name changes. */
static bool
is_meant(const struct sql_env *env, const struct sql_name *name,
    const struct cl_object *extension)
{
	bool of_system = !name->schema || !strcmp(name->schema, "pg_catalog");

	if (of_system && !strcmp(name->name, "gen_random_uuid"))
		return false; /* pg_catalog has one, too */
	if (is_noted(env->stored, extension->id) && !env->stored->recording)
		return true;
	if (!name->schema)
		return sql_extension_visible(env, extension);
	return sql_schema_id(env->catalog, env->database,
		   str_c(name->schema)) == extension->u.extension.schema;
}

struct err *
sql_extension_call(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, struct sql_extension_call *out)
{
	const struct ex_func *f = function_named(name->name);
	const struct cl_object *o;

	*out = (struct sql_extension_call){.extension = NULL};
	if (sql_extension_aliases(env, name)) {
		o = sql_extension_installed(
		    env, sql_extension_named(STR("pg_stat_statements")));
		*out = (struct sql_extension_call){o, str_c(name->name)};
		return NULL;
	}
	if (!f && !is_missing_from_pgcrypto(name->name))
		return NULL;
	o = sql_extension_installed(env,
	    f ? sql_extension_of(f) : sql_extension_named(STR("pgcrypto")));
	if (!o || !is_meant(env, name, o))
		return NULL;
	if (!f)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "function %s of pgcrypto is not supported yet", name->name);
	if (!is_noted(env->stored, o->id))
		sql_stored_note_extension(env, o->id);
	*out = (struct sql_extension_call){o, str_c(f->name)};
	return NULL;
}
