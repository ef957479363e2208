#include "upgrade/catalog/kept_level.h"

#include "cluster/feature.h"
#include "cluster/msg.h"
#include "cluster/options.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/convert.h"

uint32_t
ex_release_level(uint32_t level)
{
	return level < CL_LEVEL_2 ? CL_LEVEL_2 : CL_RELEASED_LEVEL(level);
}

uint32_t
ex_kept_level(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *db = cl_find(c, CL_DATABASE, database);
	uint32_t converted = ex_converted_level(c);

	if (db && db->u.database.kept_level)
		return db->u.database.kept_level;
	return converted < CL_FEATURE_LEVEL ? ex_release_level(converted) : 0;
}

/* In a database's list, a role's id and a colon may precede the name. */
static bool
names_level(struct str name)
{
	const char *colon = name.len ? memchr(name.p, ':', name.len) : NULL;

	if (colon)
		name = str_skip(name, (size_t)(colon - name.p) + 1);
	return str_ieq(name, STR(EX_COMPAT_SETTING));
}

bool
ex_pin_current(struct arena *a, struct str *list, uint32_t from)
{
	/* No release below level 11 can have stored the parameter. */
	uint32_t level = from < CL_LEVEL_11 ? CL_LEVEL_11 : from;
	struct str rest = *list, name, value;
	bool found = false;
	struct buf b;

	buf_init(&b, a);
	while (cl_options_next(&rest, &name, &value)) {
		if (names_level(name) && str_ieq(value, STR("current"))) {
			value = str_c(arena_printf(a, "%u", level));
			found = true;
		}
		buf_printf(&b, "%.*s=%.*s", STR_FMT(name), STR_FMT(value));
		buf_u8(&b, 0);
	}
	if (found)
		*list = buf_view(&b);
	return found;
}
