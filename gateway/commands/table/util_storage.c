/* Where and how PostgreSQL would keep a relation.  There is one way here: what
 * comes to the same is taken, and anything else is refused, as PostgreSQL does
 * with names that it does not know. */
#include "gateway/commands/index/index.h"
#include "sql/constraint/opclass.h"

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
	const char *is = !name                           ? type
			 : strcmp(name, "heap") == 0     ? "TABLE"
			 : sql_index_method(str_c(name)) ? "INDEX"
							 : NULL;

	if (!is)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "access method \"%s\" does not exist", name);
	if (strcmp(is, type) != 0)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "access method \"%s\" is not of type %s", name, type);
	return NULL;
}

struct err *
gw_check_index(
    struct arena *a, const struct sql_options *o, const char *tablespace)
{
	struct str list = STR_NONE;

	TRY(gw_check_tablespace(a, tablespace));
	return gw_index_options_set(a, STR_NONE, o, &list);
}
