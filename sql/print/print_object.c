#include "sql/print/print_object.h"

#include "cluster/catalog_kind.h"
#include "sql/bind/user_type.h"

const char *
sql_describe_object(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, const struct cl_object *o)
{
	const char *noun =
	    o->kind == CL_FOREIGN ? "constraint" : cl_object_noun(o);
	const struct cl_object *parent = cl_object_parent(c, o);
	struct str name = cl_kinds[o->kind].parent == CL_SCHEMA
			      ? str_c(sql_object_name(a, c, env, o))
			      : cl_object_label(o);

	if (parent && cl_kinds[parent->kind].is_relation)
		return arena_printf(a, "%s %.*s on %s", noun, STR_FMT(name),
		    sql_describe_object(a, c, env, parent));
	return arena_printf(a, "%s %.*s", noun, STR_FMT(name));
}
