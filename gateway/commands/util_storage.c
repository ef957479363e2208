/* Where and how PostgreSQL would keep a relation.  There is one way here: what
 * comes to the same is taken, and anything else is refused, as PostgreSQL does
 * with names that it does not know. */
#include "gateway/session/session_int.h"

struct err *
gw_check_tablespace(struct arena *a, const char *name)
{
	if (!name || strcmp(name, "pg_default") == 0)
		return NULL;
	if (strcmp(name, "pg_global") == 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "only shared relations can be placed in pg_global "
		    "tablespace");
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "tablespace \"%s\" does not exist", name);
}

struct err *
gw_check_method(struct arena *a, const char *name, const char *type)
{
	static const struct {
		const char *name, *type;
		bool built;
	} methods[] = {
	    {"heap", "TABLE", true},
	    {"btree", "INDEX", true},
	    {"hash", "INDEX", false},
	    {"gin", "INDEX", false},
	    {"gist", "INDEX", false},
	    {"spgist", "INDEX", false},
	    {"brin", "INDEX", false},
	};
	size_t i = 0, n = sizeof methods / sizeof *methods;

	while (name && i < n && strcmp(name, methods[i].name) != 0)
		i++;
	if (i == n)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "access method \"%s\" does not exist", name);
	if (name && strcmp(methods[i].type, type) != 0)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "access method \"%s\" is not of type %s", name, type);
	if (name && !methods[i].built)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "access method \"%s\" is not supported yet", name);
	return NULL;
}

/* Tools steer pages that are not there. */
static struct err *
check_options(struct arena *a, const struct sql_options *o)
{
	for (uint32_t i = 0; i < o->n; i++)
		if (strcmp(o->items[i].name, "fillfactor") != 0 &&
		    strcmp(o->items[i].name, "deduplicate_items") != 0)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "unrecognized parameter \"%s\"", o->items[i].name);
	return NULL;
}

struct err *
gw_check_index(
    struct arena *a, const struct sql_options *o, const char *tablespace)
{
	TRY(gw_check_tablespace(a, tablespace));
	return check_options(a, o);
}
