#include "sql/bind/new_refusal.h"

#include "sql/bind/compatibility.h"

bool
sql_session_is_for_11(struct arena *a, const struct sql_env *env)
{
	struct sql_env session = *env;

	session.stored = NULL;
	return sql_written_for(a, &session, SQL_RELEASE_11);
}

struct err *
sql_refuse_or_warn(struct arena *a, const struct sql_env *env, struct err *e)
{
	if (!sql_session_is_for_11(a, env))
		return sql_hint_release_11(e);
	e->severity = ERR_WARNING;
	if (env->notice)
		env->notice(env->notice_arg, e);
	return NULL;
}
