#include "sql/access/member.h"

#include "expr/agg/agg.h"
#include "expr/extension/extension.h"

const char *
sql_built_in_name(uint32_t id)
{
	const struct ex_func *f = ex_func(id);

	return f ? f->name : ex_agg(id) ? ex_agg(id)->name : "";
}

struct cl_securable
sql_member_securable(struct arena *a, const struct cl_catalog *c,
    const struct cl_object *extension, uint32_t function)
{
	struct cl_securable s =
	    cl_extension_function(a, c, &extension->u.extension, function);

	s.name = str_c(ex_member_name(sql_built_in_name(function)));
	if (!ex_func(function))
		s.what = "aggregate";
	return s;
}

struct err *
sql_member_require(struct arena *a, const struct sql_env *env,
    const struct cl_object *extension, uint32_t function)
{
	struct cl_securable s =
	    sql_member_securable(a, env->catalog, extension, function);

	return !env->role || cl_securable_rights(&s, env->role) & CL_EXECUTE
		   ? NULL
		   : cl_denied(a, &s);
}
