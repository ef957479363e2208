#include "sql/bind/compatibility.h"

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

	return !env->stored && ex && ex->setting &&
	       !ex->setting(ex->arg, a, &s) &&
	       sql_compatibility_includes(s.value, release);
}
