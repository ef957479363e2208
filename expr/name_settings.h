/* The session's parameters that change what a name means. Few names depend on
 * them, so they are read only when such a name is met. */
#ifndef EXPR_NAME_SETTINGS_H
#define EXPR_NAME_SETTINGS_H

#include "expr/type.h"

#define EX_DATABASE_QUALIFIERS "skaidb.database_qualifiers"
#define EX_KEPT_NAMES          "skaidb.kept_names"
#define EX_OVERRIDABLE_NAMES   "skaidb.overridable_names"
#define EX_PREFER_USER_OBJECTS "skaidb.prefer_user_objects"

/* False where there is no session. */
static inline bool
ex_setting_is(const struct ex_env *env, const char *name, const char *value)
{
	struct ex_setting s = {.name = name};
	struct arena *a;
	bool same;

	if (!env || !env->setting)
		return false;
	a = arena_new(NULL, "setting");
	same = !env->setting(env->arg, a, &s) && s.value &&
	       strcmp(s.value, value) == 0;
	arena_free(a);
	return same;
}

#endif
