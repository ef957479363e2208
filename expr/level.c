#include "expr/level.h"

#include "cluster/msg.h"
#include "expr/type.h"
#include "expr/user_type.h"
#include "upgrade/catalog/compat.h"

static uint32_t
known_level(void)
{
	const struct ex_user_types *hook = ex_user_types();

	return hook && hook->level ? hook->level(hook->arg) : UINT32_MAX;
}

bool
ex_has_level(uint32_t level)
{
	return known_level() >= level;
}

struct err *
ex_need_level(struct arena *a, uint32_t level, const char *what)
{
	if (ex_has_level(level))
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "%s needs feature level %u, and the cluster is at "
			    "level %u",
			    what, level, known_level()),
	    "Use ALTER CLUSTER SET FEATURE LEVEL %d.", CL_FEATURE_LEVEL);
}

bool
ex_values_have(uint32_t level)
{
	const struct ex_user_types *hook = ex_user_types();

	return hook && hook->value_level ? hook->value_level(hook->arg) >= level
					 : ex_has_level(level);
}

struct err *
ex_values_need(struct arena *a, uint32_t level, const char *what)
{
	if (ex_values_have(level))
		return NULL;
	TRY(ex_need_level(a, level, what));
	return err_detail(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			      "%s needs feature level %u", what, level),
	    "Either %s is lower, or the raise of the level is not complete.",
	    EX_COMPAT_SETTING);
}

bool
ex_has_number_forms(const struct ex_env *env)
{
	return env && env->no_compat ? ex_has_level(CL_FEATURE_NUMBER_FORMS)
				     : ex_values_have(CL_FEATURE_NUMBER_FORMS);
}
