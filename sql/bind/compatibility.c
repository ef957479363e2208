#include "sql/bind/compatibility.h"

#include "cluster/feature.h"
#include "expr/level.h"
#include "sql/bind/user_type.h"

bool
sql_compatibility_includes(const char *value, enum sql_release release)
{
	int64_t level;

	return value && str_i64(str_c(value), &level) && level <= release;
}

bool
sql_written_for(
    struct arena *a, const struct sql_env *env, enum sql_release release)
{
	struct ex_setting s = {.name = SQL_COMPATIBILITY_SETTING};
	const struct ex_env *ex = env->ex;

	if (env->stored)
		return false;
	/* No value can ask for a release above the cluster's level. */
	if (release >= SQL_RELEASE_11 && !ex_has_level(release + 1))
		return true;
	return ex && ex->setting && !ex->setting(ex->arg, a, &s) &&
	       sql_compatibility_includes(s.value, release);
}

struct err *
sql_hint_release_10(struct err *e)
{
	return e->hint ? err_hint(e, "%s " SQL_RELEASE_10_HINT, e->hint)
		       : err_hint(e, SQL_RELEASE_10_HINT);
}

struct err *
sql_hint_release_11(struct err *e)
{
	return e->hint ? err_hint(e, "%s " SQL_RELEASE_11_HINT, e->hint)
		       : err_hint(e, SQL_RELEASE_11_HINT);
}

bool
sql_creates_exact_types(struct arena *a, const struct sql_env *env)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(env->catalog);

	return (!cluster || cluster->level >= CL_FEATURE_EXACT_TYPES) &&
	       !sql_written_for(a, env, SQL_RELEASE_10);
}

bool
sql_domain_is_exact(const struct cl_catalog *c, uint32_t domain)
{
	const struct cl_object *o = sql_type_object(c, domain);

	return o && o->kind == CL_TYPE && o->u.type.exact;
}

int32_t
sql_exact_typmod(const struct cl_catalog *c, uint32_t domain)
{
	return sql_domain_is_exact(c, domain)
		   ? sql_type_declared(c, domain).typmod
		   : -1;
}
