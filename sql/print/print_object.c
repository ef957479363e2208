#include "sql/print/print_object.h"

#include "cluster/catalog_kind.h"
#include "cluster/publication.h"
#include "sql/bind/operator.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"

static const char *
describe_by_types(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *session, const struct cl_object *o)
{
	struct sql_env env = session ? *session : (struct sql_env){0};
	const struct cl_operator *op = &o->u.op;

	env.catalog = c;
	if (o->kind == CL_CAST)
		return arena_printf(a, "cast from %s to %s",
		    sql_type_name_in(a, &env, o->u.cast.source),
		    sql_type_name_in(a, &env, o->u.cast.target));
	return arena_printf(a, "operator %s",
	    sql_operator_name(a, &env,
		&(struct sql_operator){NULL, op, {op->args[0], op->args[1]}},
		true));
}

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

	if (o->kind == CL_OPERATOR || o->kind == CL_CAST)
		return describe_by_types(a, c, env, o);
	if (parent && parent->kind == CL_PUBLICATION &&
	    cl_publication_target(c, o))
		return arena_printf(a, "publication of %s in %s",
		    sql_describe_object(a, c, env, cl_publication_target(c, o)),
		    sql_describe_object(a, c, env, parent));
	if (parent && cl_kinds[parent->kind].is_relation)
		return arena_printf(a, "%s %.*s on %s", noun, STR_FMT(name),
		    sql_describe_object(a, c, env, parent));
	return arena_printf(a, "%s %.*s", noun, STR_FMT(name));
}
