#include "expr/level.h"

#include "expr/user_type.h"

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
	    "Use ALTER CLUSTER SET FEATURE LEVEL %u.", level);
}
